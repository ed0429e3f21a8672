package wal

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
)

// fault says what was done to a file.
type fault string

const (
	noFault        fault = ""
	wasDeleted     fault = "deleted or renamed"
	wasReplaced    fault = "replaced"
	wasTruncated   fault = "truncated"
	wasOverwritten fault = "overwritten or corrupted" // in a way that Open notices
)

// inspect returns the fault of a file, or an error if it can't tell. It reads only the edges of a file, which shows
// whether all of it was overwritten. Damage in between, or to a file that nobody has touched, is left to the scrub.
// Garbage after the last record goes unreported: it loses no entry, though it may cause a doubt at the next Open.
func (w *watchedDirectory) inspect(name string, f *expectedFile) (fault, error) {
	size := f.size.Load()
	info, err := w.root.Lstat(name)
	if errors.Is(err, fs.ErrNotExist) {
		return wasDeleted, nil
	} else if err != nil {
		return noFault, err
	}
	// A copy is as good as a closed file, and FUSE, SMB and overlayfs may give one another inode number.
	same, writing := os.SameFile(info, f.inode), f.writing.Load()
	touched := !same || info.ModTime().UnixNano() != f.modified.Load()
	switch {
	case writing && !same, !info.Mode().IsRegular():
		return wasReplaced, nil
	case info.Size() < size:
		return wasTruncated, nil
	case name == identityFile:
		return w.inspectIdentity(f, info.Size())
	case !touched && !writing && f.fault == noFault:
		return noFault, nil
	case f.segment != 0:
		return w.inspectSegment(name, f)
	}
	return w.inspectSnapshot(name, f, info.Size())
}

// inspectSegment reads the last sector with a record, the one that was last at the previous check, and the first. An
// old copy that is written over a busy segment leaves a hole before the newest records. The newest faulty sector is
// read again at the next check, or the next record would hide it.
func (w *watchedDirectory) inspectSegment(name string, f *expectedFile) (fault, error) {
	end, sector := f.end.Load(), growAligned(nil, 1)[:sectorSize]
	if end == 0 {
		return noFault, nil
	}
	for _, offset := range []int64{end - sectorSize, f.checked, 0} {
		if err := w.read(name, f, sector, offset); err != nil {
			return noFault, err
		}
		switch h, _, state := readSector(sector, f.segment, uint32(offset/sectorSize)); {
		case state == sectorCorrupt:
			f.checked = max(f.checked, offset)
			return wasOverwritten, nil
		case h.kind != kindRecord:
			f.checked = max(f.checked, offset)
			return wasReplaced, nil
		}
	}
	f.checked = end - sectorSize
	return noFault, nil
}

// inspectSnapshot checks the head of a snapshot, and the size and the index that it states.
func (w *watchedDirectory) inspectSnapshot(name string, f *expectedFile, size int64) (fault, error) {
	piece := make([]byte, min(size, ScrubPiece))
	if err := w.read(name, f, piece, 0); err != nil {
		return noFault, err
	}
	if new(Scrub).checkSnapshot(scrubFile{size: size}, piece) != "" {
		return wasOverwritten, nil
	}
	head, _, _ := readSnapshotHead(piece)
	if stated, _, _ := decodeSnapshotHead(head); snapshotName(stated.Index) != name {
		return wasReplaced, nil
	}
	return noFault, nil
}

// inspectIdentity checks the checksums, and compares the file with what the log has written.
func (w *watchedDirectory) inspectIdentity(f *expectedFile, size int64) (fault, error) {
	if w.log.changesIdentity.Load() {
		return f.fault, nil
	}
	content := make([]byte, min(size, identitySize+1))
	if err := w.read(identityFile, f, content, 0); err != nil {
		return noFault, err
	}
	stored, damage, err := decodeIdentity(content)
	if err != nil || damage != nil {
		return wasOverwritten, nil
	}
	if !bytes.Equal(encodeIdentity(stored), encodeIdentity(w.log.Identity())) { // the file may have an older format
		return wasReplaced, nil
	}
	return noFault, nil
}

// read fills an aligned buffer. It bypasses the page cache if writes do, since they would have to invalidate the pages.
func (w *watchedDirectory) read(name string, f *expectedFile, buffer []byte, offset int64) error {
	flag := os.O_RDONLY
	if f.direct.Load() {
		flag |= directFlag
	}
	file, err := w.root.OpenFile(name, flag, 0)
	if err != nil {
		return err
	}
	_, err = file.ReadAt(buffer, offset)
	return errors.Join(err, file.Close())
}
