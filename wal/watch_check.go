package wal

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"
	"syscall"

	"lockd/internal/product/safefile"
)

// incompleteFile is empty. While it is there, Open refuses the directory.
const incompleteFile = "log.incomplete"

func incompleteError() *DamageError {
	const reason = "its end was deleted or replaced while the member ran, as the file " + incompleteFile + " says"
	return &DamageError{File: "the log", Reason: reason}
}

// check is preflight.CheckLog.
func (l *Log) check() (lost, unusable error) {
	w := l.directory.(*watchedDirectory)
	switch lost, displaced := w.checkFiles(), w.isDisplaced(); {
	case displaced && lost != nil:
		return errors.New("the data directory was deleted or replaced"), nil
	case displaced:
		return errors.New("the data directory was moved or hidden"), nil
	case lost != nil:
		return lost, nil
	}
	return nil, w.checkUsable()
}

// isDisplaced reports whether the path is known to lead to another directory, or to none.
func (w *watchedDirectory) isDisplaced() bool {
	found, err := os.Stat(w.name)
	if err != nil {
		return errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR)
	}
	own, err := w.handle.Stat()
	return err == nil && !os.SameFile(own, found)
}

// needed returns the files that the next Open relies on.
func (w *watchedDirectory) needed() map[string]*expectedFile {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	files := maps.Clone(w.expected)
	maps.DeleteFunc(files, func(name string, f *expectedFile) bool { return f == nil || strings.HasSuffix(name, newSuffix) })
	return files
}

// checkFiles returns the fault of one file, and keeps incompleteFile up to date.
func (w *watchedDirectory) checkFiles() error {
	w.checkMutex.Lock()
	defer w.checkMutex.Unlock()
	if !w.closed {
		_ = w.inspectAll() // the next check tries again, and so does Close
	}
	return w.lost
}

// checkAtClose finds what was lost or put back since the last check.
func (w *watchedDirectory) checkAtClose() error {
	w.checkMutex.Lock()
	defer w.checkMutex.Unlock()
	if w.closed {
		return nil
	}
	w.closed = true
	return w.inspectAll()
}

// inspectAll sets w.lost and incompleteFile. It prefers to name the identity, whose name stays while the log goes on.
func (w *watchedDirectory) inspectAll() error {
	files, incomplete := w.needed(), false
	w.lost = nil
	for name, f := range files {
		if found, err := w.inspect(name, f); err == nil { // an error, such as a lack of descriptors, proves nothing
			f.fault = found
		}
	}
	current := w.needed() // the log may have removed or replaced files meanwhile
	for _, name := range slices.Sorted(maps.Keys(files)) {
		if f := files[name]; f.fault != noFault && f == current[name] && !w.staysEmpty(f) {
			incomplete = incomplete || f.fault != wasOverwritten && w.endsLog(f, files)
			if w.lost == nil || name == identityFile {
				w.lost = fmt.Errorf("the data file %s was %s", name, f.fault)
			}
		}
	}
	if !incomplete && w.lost != nil {
		return nil
	}
	return w.setIncomplete(w.lost != nil)
}

// endsLog reports whether a file may be the only one that says where the log ends: it is being written, it may hold a
// claim, or no higher index follows. Without it and the older segments, Open would take them all for released. This
// errs on the safe side: the claim may have ended, and Open notices some of these losses by itself.
func (w *watchedDirectory) endsLog(f *expectedFile, files map[string]*expectedFile) bool {
	if f.writing.Load() || f.segment != 0 && f.segment == w.log.firstSegment {
		return true
	}
	for _, later := range files {
		if later.segment > f.segment && later.last.Load() > f.last.Load() {
			return false
		}
	}
	return f.last.Load() > 0
}

// staysEmpty reports whether a file is a segment without records, which can't get any. The log is whole without it.
func (w *watchedDirectory) staysEmpty(f *expectedFile) bool {
	return w.closed && f.segment != 0 && f.end.Load() == 0
}

func (w *watchedDirectory) setIncomplete(incomplete bool) error {
	if _, err := w.root.Lstat(incompleteFile); incomplete == (err == nil) {
		return nil
	}
	return w.change(func() error {
		if incomplete {
			return replaceFile(w.osDirectory, incompleteFile, 0, func(File) error { return nil })
		}
		return removeDurably(w.osDirectory, incompleteFile)
	})
}

// checkUsable returns what may make Open fail, though all files of the log are there.
func (w *watchedDirectory) checkUsable() error {
	for _, name := range append([]string{".", lockFile}, slices.Sorted(maps.Keys(w.needed()))...) {
		if err := safefile.Writable(w.path(name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("%w: correct the owner, the permissions or the mount", err)
		}
	}
	entries, _ := os.ReadDir(w.name) // it is readable, so an error says nothing about the next Open
	for _, entry := range entries {
		if entry.Name() == successorFile {
			return fmt.Errorf("%s says that the cluster was recovered as another one: if so, stop the old members", w.path(successorFile))
		}
		if w.isStray(entry) {
			return fmt.Errorf("%s would be taken for a part of the log: move that away", w.path(entry.Name()))
		}
	}
	if w.log.Full() || lacksSpace(w.name, w.log.segmentSize) {
		return errors.New("the disk has no space for another segment of the log: free some")
	}
	if found, replaced := w.log.Rot(); found > replaced {
		return errors.New("a file of the log is corrupt: wait until a new snapshot has replaced it")
	}
	return nil
}

// isStray reports whether somebody else has created something under a name that the log uses.
func (w *watchedDirectory) isStray(entry fs.DirEntry) bool {
	name := entry.Name()
	_, isSegment := segmentNumber(name)
	_, isSnapshot := snapshotIndex(name)
	if !isSegment && !isSnapshot {
		return entry.IsDir() && (name == lockFile || isLeftover(name))
	}
	w.mutex.Lock()
	defer w.mutex.Unlock()
	if _, own := w.expected[name]; own {
		return false
	}
	_, err := w.root.Lstat(name) // the log may have removed it since it was listed
	return err == nil
}
