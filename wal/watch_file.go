package wal

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"sync/atomic"
)

// expectedFile is what a name in a watched directory should lead to. The writer sets the atomic fields after each
// operation, so that they never say more than the file holds.
type expectedFile struct {
	inode    fs.FileInfo  // nil: the file was discarded
	size     atomic.Int64 // reserved
	modified atomic.Int64 // the modification time when the log closed or found it, in nanoseconds
	writing  atomic.Bool  // the log has it open
}

func newExpectedFile(info fs.FileInfo) *expectedFile {
	f := &expectedFile{inode: info}
	f.size.Store(info.Size())
	f.modified.Store(info.ModTime().UnixNano())
	return f
}

// fault says what was done to the file, or returns "" if nothing is known. It reads no content.
func (f *expectedFile) fault(root *os.Root, name string) string {
	size := f.size.Load()
	info, err := root.Lstat(name)
	if errors.Is(err, fs.ErrNotExist) {
		return "deleted or renamed"
	} else if err != nil {
		return "" // such as a lack of descriptors, which proves nothing
	}
	// FUSE, SMB and overlayfs may give a closed file another inode number, but not another modification time.
	closed := !f.writing.Load() && name != identityFile
	renumbered := closed && info.ModTime().UnixNano() == f.modified.Load()
	switch {
	case !info.Mode().IsRegular(), !os.SameFile(info, f.inode) && !renumbered:
		return "replaced"
	case info.Size() < size:
		return "truncated"
	}
	return ""
}

// watchedFile keeps an expectedFile up to date. It adds no system call and no lock to a write.
type watchedFile struct {
	*osFile
	expected *expectedFile
}

func watchFile(file *osFile, expected *expectedFile) *watchedFile {
	expected.writing.Store(true)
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

// discardedFile stands for a file that has no directory to be in. A log that is open never reads what it writes.
type discardedFile struct{}

func (discardedFile) WriteAt(data []byte, _ int64) (int, error) { return len(data), nil }
func (discardedFile) ReadAt([]byte, int64) (int, error)         { return 0, io.EOF }
func (discardedFile) Size() (int64, error)                      { return 0, nil }
func (discardedFile) Allocate(int64) error                      { return nil }
func (discardedFile) Uncache(int64, int64) error                { return nil }
func (discardedFile) Sync() error                               { return nil }
func (discardedFile) Close() error                              { return nil }
