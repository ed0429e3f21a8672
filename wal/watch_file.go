package wal

import (
	"io"
	"io/fs"
	"sync/atomic"
)

// expectedFile is what a name in a watched directory should lead to. The writer sets the atomic fields after each
// operation, so that they never say more than the file holds.
type expectedFile struct {
	inode    fs.FileInfo   // nil: the file was discarded
	segment  uint32        // its number; zero: it is no segment
	size     atomic.Int64  // reserved
	end      atomic.Int64  // of a segment's records, which never change
	last     atomic.Uint64 // the highest index in these records
	modified atomic.Int64  // the modification time when the log closed or found it, in nanoseconds
	writing  atomic.Bool   // the log has it open
	direct   atomic.Bool   // it is written past the page cache

	// The fields below are guarded by watchedDirectory.checkMutex.
	fault   fault // as last found
	checked int64 // the offset of a segment's last sector when it was found intact, or of a later, faulty one
}

func newExpectedFile(name string, info fs.FileInfo) *expectedFile {
	f := &expectedFile{inode: info}
	f.segment, _ = segmentNumber(name)
	f.size.Store(info.Size())
	f.modified.Store(info.ModTime().UnixNano())
	return f
}

func (f *expectedFile) noteRecords(s *segment) {
	f.end.Store(s.end)
	f.last.Store(uint64(s.last))
}

// watchedFile keeps an expectedFile up to date. It adds no system call and no lock to a write.
type watchedFile struct {
	*osFile
	expected *expectedFile
}

func watchFile(file *osFile, expected *expectedFile) *watchedFile {
	expected.writing.Store(true)
	expected.direct.Store(file.direct != nil && !file.noDirect)
	return &watchedFile{file, expected}
}

func (f *watchedFile) Allocate(size int64) error {
	err := f.osFile.Allocate(size)
	if err == nil {
		f.expected.size.Store(size)
	}
	return err
}

func (f *watchedFile) Close() error {
	if info, err := f.Stat(); err == nil {
		f.expected.modified.Store(info.ModTime().UnixNano())
	}
	f.expected.writing.Store(false)
	return f.osFile.Close()
}

// noteCommitted tells a segment's file, if it is watched, that all its records are durable.
func noteCommitted(s *segment) {
	if f, is := s.file.(*watchedFile); is {
		f.expected.direct.Store(!f.noDirect)
		f.expected.noteRecords(s)
	}
}

// discardedFile stands for a file that has no directory to be in. A log that is open never reads what it writes.
type discardedFile struct{}

func (discardedFile) WriteAt(data []byte, _ int64) (int, error) { return len(data), nil }
func (discardedFile) ReadAt([]byte, int64) (int, error)         { return 0, io.EOF }
func (discardedFile) Size() (int64, error)                      { return 0, nil }
func (discardedFile) Allocate(int64) error                      { return nil }
func (discardedFile) Uncache(int64, int64) error                { return nil }
func (discardedFile) Sync() error                               { return nil }
func (discardedFile) Close() error                              { return nil }
