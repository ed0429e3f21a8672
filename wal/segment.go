package wal

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"lockd/raft"
)

const segmentSuffix = ".segment"

// segment is one file of the log.
type segment struct {
	number  uint32
	file    File  // nil once the segment is sealed
	size    int64 // in bytes, reserved
	zeroed  int64 // bytes known to be zeros on the disk; of a segment not yet in use
	end     int64 // where the next record begins
	started bool  // its first sector is not blank; set by recovery
	// last is the highest index that any of its records mentions. Once a durable snapshot covers that index, nobody
	// needs the segment.
	last raft.Index
	// lastAfterGap is the same for the records that recovery has read after a gap, which may be an unfinished tail.
	lastAfterGap raft.Index
	// damaged: a scrub has found damage. Guarded by Log.sealedMutex.
	damaged bool
}

func (s *segment) name() string { return segmentName(s.number) }

func segmentName(number uint32) string { return fmt.Sprintf("%016x%s", number, segmentSuffix) }

func segmentNumber(name string) (uint32, bool) {
	number, ok := strings.CutSuffix(name, segmentSuffix)
	if !ok {
		return 0, false
	}
	n, ok := hexNumber(number)
	return uint32(n), ok && n == uint64(uint32(n))
}

// hexNumber reads what %016x wrote, and nothing else.
func hexNumber(text string) (uint64, bool) {
	n, err := strconv.ParseUint(text, 16, 64)
	return n, err == nil && len(text) == 16
}

// Reserve reserves the next segment, so that Full becomes false again. ErrDiskFull: there is still no free space.
// Prepare does the same in passing while there is free space; once the disk was full, call Reserve now and then.
func (l *Log) Reserve() error {
	if err := l.usable(); err != nil {
		return err
	}
	if l.copiesOnWrite {
		if err := l.probeRoom(l.segmentSize); err != nil {
			return l.noteFailure(err)
		}
		l.copiesOnWrite = false
	}
	return l.noteFailure(l.reserve(0))
}

// reserve finds free space for the next segment, of at least that size.
func (l *Log) reserve(size int64) error {
	err := l.allocateNext(max(size, l.segmentSize))
	if err == nil || errors.Is(err, ErrDiskFull) {
		l.full.Store(err != nil || l.copiesOnWrite)
	}
	return err
}

// noteDiskFull notes that a write to reserved space has found none. Such a file system copies on write, and a
// reservation proves nothing: the log counts as full until there is as much free space again.
func (l *Log) noteDiskFull(err error) error {
	if errors.Is(err, ErrDiskFull) {
		l.copiesOnWrite = true
		l.full.Store(true)
	}
	return err
}

// probeRoom finds out whether the disk has that many bytes beside those that the log has reserved.
func (l *Log) probeRoom(size int64) error {
	file, err := recreate(l.directory, probeFile)
	if err != nil {
		return err
	}
	return discardFile(l.directory, file, probeFile, file.Allocate(size))
}

const probeFile = "room" + newSuffix

func (l *Log) allocateNext(size int64) error {
	if l.next != nil && l.next.size >= size {
		return nil
	}
	if l.next != nil {
		err := l.next.file.Allocate(size)
		if err == nil {
			l.next.size = size
		}
		return err
	}
	next := &segment{number: 1, size: size}
	if l.tail != nil {
		next.number = l.tail.number + 1
	}
	var err error
	if next.file, err = recreate(l.directory, next.name()); err != nil {
		return err
	}
	if err := next.file.Allocate(size); err != nil {
		return discardFile(l.directory, next.file, next.name(), err)
	}
	if err := l.directory.SyncDir(); err != nil {
		return errors.Join(err, next.file.Close())
	}
	l.next = next
	return nil
}

// prepare brings the next segment one step nearer to use: it reserves the segment, or writes as many of its zeros as
// the current one has taken records since. Writing zeros ahead of need would keep the disk busy for a tenth of a
// second, in which commands take four times as long.
func (l *Log) prepare() error {
	switch {
	case len(l.sealed) > 0 && l.isObsolete(l.sealed[0]):
		return l.release()
	case l.full.Load(): // the current segment may have to last until Reserve finds free space
		return nil
	case l.next == nil:
		return l.reserve(0)
	case l.next.zeroed > l.tail.end:
		return nil
	}
	return l.noteDiskFull(l.next.zero(min(l.next.size, l.tail.end+int64(len(zeros)))))
}

// zero writes real zeros up to an offset. Reserved space reads as zero without them, but then each first write to a
// block makes the file system flush metadata of its own too.
func (s *segment) zero(to int64) error {
	if s.zeroed >= to {
		return nil
	}
	if err := writeZeros(s.file, s.zeroed, to); err != nil {
		return err
	}
	if err := s.file.Sync(); err != nil {
		return err
	}
	s.zeroed = to
	return nil
}

// roll seals the current segment and begins the next, which has free space for a record of that size. A sealed segment
// is fsynced: only the last segment can hold an unfinished record.
func (l *Log) roll(size int64) error {
	if err := l.dropLostReserve(); err != nil {
		return err
	}
	if err := l.reserve(size); err != nil {
		return err
	}
	if err := l.next.zero(l.next.size); err != nil {
		return l.noteDiskFull(err)
	}
	if l.tail != nil {
		if err := l.flush(); err != nil {
			return err
		}
		if err := l.tail.file.Close(); err != nil {
			return err
		}
		l.tail.file = nil
		l.seal(l.tail)
	}
	l.tail, l.next = l.next, nil
	return nil
}
