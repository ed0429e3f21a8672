package wal

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"syscall"
)

// OpenWatched is Open for an existing directory of the operating system. The log keeps working if the directory or its
// files are deleted, moved or replaced, though its records may then not be durable. So call [Log.Check] every few
// seconds.
func OpenWatched(directory string, options Options) (*Log, Recovered, error) {
	w, err := holdDirectory(directory)
	if err != nil {
		return nil, Recovered{}, fmt.Errorf("open log: %w", err)
	}
	if err := w.copyLinkedIdentity(); err != nil {
		w.release()
		return nil, Recovered{}, fmt.Errorf("open log: %w", err)
	}
	l, recovered, err := Open(w.osDirectory, options)
	if err != nil {
		w.release()
		return nil, Recovered{}, err
	}
	if err := w.adopt(l); err != nil {
		return nil, Recovered{}, errors.Join(fmt.Errorf("open log: %w", err), l.Close())
	}
	return l, recovered, nil
}

// watchedDirectory is an FS that remembers what the log has put into it, and does not fail because any of that is gone.
type watchedDirectory struct {
	osDirectory
	root   *os.Root
	handle *os.File // of the directory, locked
	log    *Log

	mutex    sync.Mutex
	expected map[string]*expectedFile // nil for a name that the log is creating, renaming or removing
}

// holdDirectory locks the directory itself, which keeps a second process out after lockFile was deleted. Not every file
// system can lock a directory.
func holdDirectory(path string) (*watchedDirectory, error) {
	path, err := filepath.Abs(path)
	if err != nil {
		return nil, err
	}
	root, err := os.OpenRoot(path)
	if err != nil {
		return nil, err
	}
	w := &watchedDirectory{osDirectory: osDirectory{path, root}, root: root, expected: map[string]*expectedFile{}}
	if w.handle, err = root.Open("."); err != nil {
		return nil, errors.Join(err, root.Close())
	}
	if errors.Is(lockExclusively(w.handle), syscall.EWOULDBLOCK) {
		w.release()
		return nil, fmt.Errorf("%s: %w", path, ErrInUse)
	}
	return w, nil
}

// copyLinkedIdentity replaces a symbolic link by its content. Earlier releases have followed such a link, and an
// os.Root follows none that leaves it.
func (w *watchedDirectory) copyLinkedIdentity() error {
	if info, err := w.root.Lstat(identityFile); err != nil || info.Mode()&fs.ModeSymlink == 0 {
		return nil
	}
	lock, err := w.Lock()
	if err != nil {
		return err
	}
	content, err := os.ReadFile(w.path(identityFile))
	if err == nil {
		err = replaceFile(w.osDirectory, identityFile, int64(len(content)), func(file File) error {
			_, err := file.WriteAt(content, 0)
			return err
		})
	}
	return errors.Join(err, lock.Close())
}

// release closes the handles, through which nothing was written.
func (w *watchedDirectory) release() { _, _ = w.handle.Close(), w.root.Close() }

// adopt becomes the directory of a log that was just opened.
func (w *watchedDirectory) adopt(l *Log) error {
	w.log, l.directory, l.snapshots.directory = l, w, w
	names := []string{identityFile}
	for _, index := range l.snapshots.indexes {
		names = append(names, snapshotName(index))
	}
	for _, s := range append([]*segment{l.tail}, l.sealed...) {
		if s != nil {
			names = append(names, s.name())
		}
	}
	for _, name := range names {
		info, err := w.root.Stat(name)
		if err != nil {
			return err
		}
		w.expected[name] = newExpectedFile(info)
	}
	if l.tail != nil {
		l.tail.file = watchFile(l.tail.file.(*osFile), w.expected[l.tail.name()])
	}
	return nil
}

// expect sets what a name should lead to, and returns the previous value.
func (w *watchedDirectory) expect(name string, file *expectedFile) (previous *expectedFile) {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	previous, w.expected[name] = w.expected[name], file
	return previous
}

func (w *watchedDirectory) forget(name string) {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	delete(w.expected, name)
}

// change runs an operation, unless another node's data was put into the directory. It ignores fs.ErrNotExist
// only if the identity is gone too: a member that could restart must not discard anything.
func (w *watchedDirectory) change(operation func() error) error {
	identity, _, found, err := readIdentity(w.osDirectory)
	if err == nil && found && identity.Incarnation != w.log.Identity().Incarnation {
		return nil
	}
	if err = operation(); errors.Is(err, fs.ErrNotExist) {
		if _, err := w.root.Lstat(identityFile); errors.Is(err, fs.ErrNotExist) {
			return nil
		}
	}
	return err
}

func (w *watchedDirectory) Create(name string) (File, error) {
	w.expect(name, nil)
	var created File
	if err := w.change(func() (err error) { created, err = w.osDirectory.Create(name); return err }); err != nil {
		return nil, err
	}
	if created == nil {
		w.expect(name, &expectedFile{})
		return discardedFile{}, nil
	}
	file := created.(*osFile)
	info, err := file.Stat()
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	watched := watchFile(file, newExpectedFile(info))
	w.expect(name, watched.expected)
	return watched, nil
}

func (w *watchedDirectory) Rename(from, to string) error {
	replaced := w.expect(to, nil)
	if err := w.change(func() error { return w.osDirectory.Rename(from, to) }); err != nil {
		w.expect(to, replaced)
		return err
	}
	w.expect(to, w.expect(from, nil))
	w.forget(from)
	return nil
}

func (w *watchedDirectory) Remove(name string) error {
	removed := w.expect(name, nil)
	if err := w.change(func() error { return w.osDirectory.Remove(name) }); err != nil && !errors.Is(err, fs.ErrNotExist) {
		w.expect(name, removed)
		return err
	}
	w.forget(name)
	return nil
}
