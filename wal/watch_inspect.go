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

// How many pieces of a modified file one check reads. The segment in use is modified all the time.
const (
	piecesInUse  = 8
	piecesAtRest = 512
)

// pass reads a file whose modification time has changed, over as many checks as that takes. Only the content tells a
// write from a touch(1).
type pass struct {
	Scrub
	inUse    bool
	modified int64
	length   int64
}

// inspect returns the fault of a file, or an error if it can't tell.
func (w *watchedDirectory) inspect(name string, f *expectedFile) (fault, error) {
	found, info, err := w.locate(name, f)
	switch {
	case found != noFault || err != nil:
		return found, err
	case name == identityFile:
		return w.inspectIdentity(f, info)
	}
	// An old copy that is written over a busy segment leaves a hole before the newest records.
	if found, err := w.inspectEnd(name, f, f.checkedEnd); found != noFault || err != nil {
		return found, err
	}
	if f.writing.Load() {
		f.checkedEnd = f.end.Load()
	}
	if err := w.continuePass(name, f, info); err != nil || !f.overwritten {
		return noFault, err
	}
	return wasOverwritten, nil
}

// locate checks that a name leads to the file, and that the file still has its end. It changes nothing.
func (w *watchedDirectory) locate(name string, f *expectedFile) (fault, fs.FileInfo, error) {
	size := f.size.Load()
	info, err := w.root.Lstat(name)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return wasDeleted, nil, nil
	case err != nil:
		return noFault, nil, err
	case !os.SameFile(info, f.inode):
		return wasReplaced, nil, nil
	case info.Size() < size:
		return wasTruncated, nil, nil
	}
	found, err := w.inspectEnd(name, f, f.end.Load())
	return found, info, err
}

// inspectEnd finds out whether the segment in use was set back to a time before its records reached an offset.
func (w *watchedDirectory) inspectEnd(name string, f *expectedFile, end int64) (fault, error) {
	if end == 0 || !f.writing.Load() {
		return noFault, nil
	}
	sector := growAligned(nil, 1)[:sectorSize]
	if err := w.read(name, f, sector, end-sectorSize); err != nil {
		return noFault, err
	}
	if h, _, state := readSector(sector, f.segment, uint32(end/sectorSize-1)); state != sectorCorrupt && h.kind != kindRecord {
		return wasReplaced, nil
	}
	return noFault, nil
}

// inspectIdentity compares a modified identity with the log's, and checks the checksums of any.
func (w *watchedDirectory) inspectIdentity(f *expectedFile, info fs.FileInfo) (fault, error) {
	content := make([]byte, min(info.Size(), identitySize+1))
	if err := w.read(identityFile, f, content, 0); err != nil {
		return noFault, err
	}
	_, damage, err := decodeIdentity(content)
	modified := info.ModTime().UnixNano() != f.modified.Load()
	if err != nil || damage != nil || modified && !bytes.HasPrefix(encodeIdentity(w.log.Identity()), content) {
		return wasOverwritten, nil
	}
	return noFault, nil
}

// planPass begins a pass if the file was modified, or seems to be back. It leaves a segment that was sealed during its
// pass to the scrub, or a busy member would read again all that it writes.
func (f *expectedFile) planPass(info fs.FileInfo) {
	inUse, modified := f.writing.Load(), info.ModTime().UnixNano()
	if f.pass != nil && f.pass.inUse == inUse {
		return
	}
	f.pass = nil
	if isBack := f.fault != noFault && f.fault != wasOverwritten; isBack || modified != f.modified.Load() {
		f.pass = &pass{inUse: inUse, modified: modified, length: info.Size()}
		if f.segment != 0 {
			f.pass.length = f.end.Load()
		}
	}
}

// continuePass reads on in a modified segment or snapshot, and sets f.overwritten at the end of the pass.
func (w *watchedDirectory) continuePass(name string, f *expectedFile, info fs.FileInfo) error {
	if f.planPass(info); f.pass == nil {
		return nil
	}
	p, reason, buffer := f.pass, "", growAligned(nil, ScrubPiece/sectorSize)
	for pieces := 0; reason == "" && p.offset < p.length; pieces++ {
		if pieces == piecesAtRest || pieces == piecesInUse && p.inUse {
			return nil
		}
		piece := buffer[:min(ScrubPiece, p.length-p.offset)]
		if err := w.read(name, f, piece, p.offset); err != nil {
			f.pass = nil
			return err
		}
		if f.segment != 0 {
			reason = p.checkSectors(&segment{number: f.segment, end: p.length}, piece)
		} else {
			reason = p.checkSnapshot(scrubFile{size: p.length}, piece)
		}
	}
	f.pass, f.overwritten = nil, reason != ""
	f.modified.Store(p.modified)
	return nil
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
