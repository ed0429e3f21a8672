package wal

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"slices"
	"syscall"

	"lockd/raft"
)

// Scrub reads the sealed segments and the snapshots again, a piece at a time, to find corruption at rest while the
// member still has their content in memory. Without it nobody reads them before the next start, and by then the same
// entry may have been corrupted on other members too.
//
// A pass reads each file that was at rest when the pass began, except for those that are deleted meanwhile: snapshots
// replace segments, and newer snapshots older ones, at any time. The log remembers which files are damaged (Log.Cure),
// and they are not read again. Segments from before a damaged log was rewritten are not read: their damage is known,
// and no Open reads them.
//
// A Scrub is for one goroutine at a time, which may be another one than the log's. A log has at most one Scrub.
type Scrub struct {
	log      *Log
	files    []scrubFile // still to be read in this pass; the first may be read in part
	offset   int64       // in the first file, of the next piece
	previous header      // of a segment: the sector before the next piece
	checksum uint32      // of a snapshot: of everything before the next piece
	dataLeft uint64      // of a snapshot: bytes of data still to be read
	buffer   []byte
}

// ScrubPiece is how many bytes a step reads at most: a whole number of sectors, with room for a snapshot's chunk and
// its checksum.
const ScrubPiece = chunkSize + sectorSize

// scrubFile is a file that a pass reads.
type scrubFile struct {
	segment  *segment // nil: it is a snapshot
	snapshot raft.Index
	size     int64
}

func (f scrubFile) name() string {
	if f.segment != nil {
		return f.segment.name()
	}
	return snapshotName(f.snapshot)
}

// Scrub returns a new scrub of the log.
func (l *Log) Scrub() *Scrub { return &Scrub{log: l} }

// Left is how many bytes the pass has still to read; zero before the first step of a pass.
func (s *Scrub) Left() int64 {
	left := -s.offset
	for _, f := range s.files {
		left += f.size
	}
	return left
}

// Step reads the next piece, of 64 KiB or so at most, and begins a pass if none is under way. It reports whether the
// pass is over.
//
// A *DamageError is returned once for each damaged file. After any other error, of a file that can't be opened or read,
// this pass skips the file.
func (s *Scrub) Step() (over bool, err error) {
	if len(s.files) == 0 {
		if err := s.startPass(); err != nil {
			return true, err
		}
	}
	if len(s.files) > 0 {
		err = s.readNext(s.files[0])
	}
	return len(s.files) == 0, err
}

// startPass lists the files that a pass has to read.
func (s *Scrub) startPass() error {
	var errs []error
	for _, index := range s.log.snapshots.intact() {
		size, err := fileSize(s.log.directory, snapshotName(index))
		switch {
		case err == nil:
			s.files = append(s.files, scrubFile{snapshot: index, size: size})
		case s.log.snapshots.contains(index):
			errs = append(errs, err)
		}
	}
	for _, segment := range s.log.segmentsToScrub() {
		s.files = append(s.files, scrubFile{segment: segment, size: segment.size})
	}
	s.resetPosition()
	return errors.Join(errs...)
}

func fileSize(directory FS, name string) (int64, error) {
	file, err := directory.Open(name)
	if err != nil {
		return 0, err
	}
	size, err := file.Size()
	return size, errors.Join(err, file.Close())
}

func (s *Scrub) resetPosition() { s.offset, s.previous, s.checksum, s.dataLeft = 0, header{}, 0, 0 }

// nextFile moves on to the next file.
func (s *Scrub) nextFile() {
	s.files = s.files[1:]
	s.resetPosition()
}

// readNext reads the next piece of a file. Errors and damage of a file that was deleted meanwhile are ignored.
func (s *Scrub) readNext(f scrubFile) error {
	piece, err := s.readPiece(f)
	var reason string
	switch {
	case errors.Is(err, syscall.EIO):
		reason = "the device can't read it"
	case err != nil:
		s.nextFile()
		if errors.Is(err, fs.ErrNotExist) && !s.log.isInUse(f) {
			return nil
		}
		return fmt.Errorf("scrub: %w", err)
	case f.segment != nil:
		reason = s.checkSectors(f.segment, piece)
	default:
		reason = s.checkSnapshot(f, piece)
	}
	switch {
	case reason != "":
		damage := s.log.markDamaged(f, s.offset, reason)
		s.nextFile()
		if damage != nil {
			return damage
		}
	case s.offset >= f.size:
		s.nextFile()
	}
	return nil
}

// readPiece reads the next piece of a file, from the device as far as the system can be asked to. The piece is short if
// the file is.
func (s *Scrub) readPiece(f scrubFile) ([]byte, error) {
	file, err := s.log.directory.Open(f.name())
	if err != nil {
		return nil, err
	}
	size := int(min(ScrubPiece, f.size-s.offset))
	s.buffer = slices.Grow(s.buffer[:0], size)
	piece := s.buffer[:size]
	err = file.Uncache(s.offset, int64(len(piece)))
	if err == nil {
		var n int
		n, err = file.ReadAt(piece, s.offset)
		piece = piece[:n]
	}
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return piece, errors.Join(err, file.Close())
}

// checkSectors applies the rules of recovery to a piece of a segment: up to the segment's end there are intact records
// with consecutive numbers, and after it no sector is corrupt. It returns what is wrong with the sector at the offset,
// if anything is.
func (s *Scrub) checkSectors(segment *segment, piece []byte) (reason string) {
	if len(piece) < sectorSize {
		return "the file was cut short"
	}
	for ; len(piece) >= sectorSize; piece = piece[sectorSize:] {
		h, _, state := readSector(piece[:sectorSize], segment.number, uint32(s.offset/sectorSize))
		switch {
		case state == sectorCorrupt:
			return "a sector is neither blank nor as it was written"
		case s.offset >= segment.end:
		case state == sectorBlank || !h.canFollow(s.previous, s.offset == 0):
			return "a record that was durable is not there"
		}
		s.previous = h
		s.offset += sectorSize
	}
	return ""
}

// canFollow reports whether the sector can stand after another one in a sealed segment.
func (h header) canFollow(before header, first bool) bool {
	switch {
	case h.kind != kindRecord:
		return false
	case first:
		return h.part == 0
	case before.part+1 < before.parts:
		return h.isPart(before, before.part+1)
	}
	return h.part == 0 && h.sequence == before.sequence+1 && h.epoch >= before.epoch
}

// checkSnapshot checks the head of a snapshot, or the next chunk of its data.
func (s *Scrub) checkSnapshot(f scrubFile, piece []byte) (reason string) {
	const changed = "the snapshot is not as it was written"
	if s.offset == 0 {
		head, data, check, ok := decodeSnapshotPrefix(piece)
		if !ok || f.size != snapshotSize(head, int(data)) {
			return changed
		}
		s.offset, s.dataLeft, s.checksum = int64(prefixSize+head), data, check
		return ""
	}
	length := int(min(chunkSize, s.dataLeft))
	if len(piece) < 4+length {
		return changed
	}
	s.checksum = crc32.Update(s.checksum, castagnoli, piece[4:4+length])
	if s.checksum != binary.LittleEndian.Uint32(piece) {
		return changed
	}
	s.offset += int64(4 + length)
	s.dataLeft -= uint64(length)
	return ""
}

// segmentsToScrub returns the segments that a scrub reads: sealed, part of the log as it is now, and not known to be
// damaged.
func (l *Log) segmentsToScrub() (segments []*segment) {
	l.sealedMutex.Lock()
	defer l.sealedMutex.Unlock()
	for _, s := range l.sealed {
		if s.number >= l.firstSegment && !s.damaged {
			segments = append(segments, s)
		}
	}
	return segments
}

// isInUse reports whether a file is still part of the log.
func (l *Log) isInUse(f scrubFile) bool {
	if f.segment == nil {
		return l.snapshots.contains(f.snapshot)
	}
	l.sealedMutex.Lock()
	defer l.sealedMutex.Unlock()
	return slices.Contains(l.sealed, f.segment)
}

// markDamaged notes that a file is damaged and has to be replaced. Nil: the file is no longer in use.
func (l *Log) markDamaged(f scrubFile, offset int64, reason string) *DamageError {
	damage := &DamageError{File: f.name(), Offset: offset, Reason: reason, First: 1, Last: f.snapshot}
	if f.segment == nil {
		if !l.snapshots.markDamaged(f.snapshot) {
			return nil
		}
		l.rot.found.Add(1)
		return damage
	}
	damage.First, damage.Last = min(l.snapshots.oldest()+1, f.segment.last), f.segment.last
	l.sealedMutex.Lock()
	defer l.sealedMutex.Unlock()
	if !slices.Contains(l.sealed, f.segment) {
		return nil
	}
	f.segment.damaged = true
	l.rot.found.Add(1)
	return damage
}

// Cure is the index that the next snapshot has to reach to replace all that scrubs have found damaged. Once it is
// saved, the damaged snapshots are deleted, and the damaged segments with the next Release. Zero: no file in use is
// known to be damaged.
func (l *Log) Cure() raft.Index {
	// Before the lock: this waits while a snapshot is being saved, and Append must not wait with it.
	index := l.snapshots.repairIndex()
	l.sealedMutex.Lock()
	defer l.sealedMutex.Unlock()
	highest := raft.Index(1) // segments go oldest first, and an older one may reach further
	for _, s := range l.sealed {
		if s.number >= l.firstSegment {
			highest = max(highest, s.last)
		}
		if s.damaged {
			index = max(index, highest)
		}
	}
	return index
}

// Rot counts the files in which scrubs have found corruption since the log was opened, and those of them that were
// replaced.
func (l *Log) Rot() (found, replaced uint64) { return l.rot.found.Load(), l.rot.replaced.Load() }
