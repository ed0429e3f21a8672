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
	"lockd/raft"
)

// Check reports what has happened to the directory of a log from OpenWatched, and nothing for any other log. It may be
// called from any goroutine, and reads no file's content.
//
// It returns lost if the directory, the identity, the newest snapshot, the segment in use or one that this snapshot
// does not cover is gone, replaced or cut short. Otherwise it returns unusable if something else may make the next Open
// fail.
func (l *Log) Check() (lost, unusable error) {
	w, is := l.directory.(*watchedDirectory)
	if !is {
		return nil, nil
	}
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

// written returns the files that the log has finished or has in use.
func (w *watchedDirectory) written() map[string]*expectedFile {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	files := maps.Clone(w.expected)
	maps.DeleteFunc(files, func(name string, f *expectedFile) bool { return f == nil || strings.HasSuffix(name, newSuffix) })
	return files
}

// checkFiles returns the fault of one needed file. It prefers the identity, whose name stays while the log goes on.
func (w *watchedDirectory) checkFiles() error {
	files := w.written()
	names, newest := []string{identityFile}, raft.Index(0)
	for name := range files {
		if index, is := snapshotIndex(name); is {
			newest = max(newest, index)
		}
	}
	for _, name := range append(append(names, snapshotName(newest)), w.log.segmentsAfter(newest)...) {
		if f := files[name]; f != nil {
			// The log itself may have removed or replaced the file meanwhile.
			if fault := f.fault(w.root, name); fault != "" && w.written()[name] == f {
				return fmt.Errorf("the data file %s was %s", name, fault)
			}
		}
	}
	return nil
}

// segmentsAfter returns the names of the segments that Open needs beside a snapshot at that index.
func (l *Log) segmentsAfter(snapshot raft.Index) (names []string) {
	l.sealedMutex.Lock()
	defer l.sealedMutex.Unlock()
	for _, s := range l.sealed {
		if len(names) > 0 || s.number >= l.firstSegment && s.last > snapshot || s.number == l.tip.claim {
			names = append(names, s.name())
		}
	}
	return append(names, segmentName(l.tip.segment))
}

// dropLostReserve gives up the reserved segment if its file was deleted, replaced or cut short, so that it is reserved
// again and no record goes into it.
func (l *Log) dropLostReserve() error {
	w, is := l.directory.(*watchedDirectory)
	if !is || l.next == nil || w.written()[l.next.name()].fault(w.root, l.next.name()) == "" {
		return nil
	}
	lost := l.next
	l.next = nil
	return lost.file.Close()
}

// checkUsable returns what may make Open fail, though all files of the log are there.
func (w *watchedDirectory) checkUsable() error {
	for _, name := range append([]string{".", lockFile}, slices.Sorted(maps.Keys(w.written()))...) {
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
