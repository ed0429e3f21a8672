package wal

import (
	"errors"
	"io"
	"io/fs"
	"slices"
	"strings"
)

// newSuffix marks a file that is being written. Open deletes such files.
const newSuffix = ".new"

// readFile returns the whole content of a file.
func readFile(directory FS, name string) ([]byte, error) { return readFileInto(nil, directory, name) }

// readFileInto is readFile into memory that is no longer needed, if that is large enough.
func readFileInto(memory []byte, directory FS, name string) ([]byte, error) {
	file, err := directory.Open(name)
	if err != nil {
		return nil, err
	}
	content, err := readAllInto(memory, file)
	return content, errors.Join(err, file.Close())
}

func readAll(file File) ([]byte, error) { return readAllInto(nil, file) }

func readAllInto(memory []byte, file File) ([]byte, error) {
	size, err := file.Size()
	if err != nil {
		return nil, err
	}
	content := slices.Grow(memory[:0], int(size))[:size]
	if n, err := file.ReadAt(content, 0); n < len(content) {
		return nil, errors.Join(io.ErrUnexpectedEOF, err)
	}
	return content, nil
}

// replaceFile makes a file of that name and content durable. A crash leaves the old file or the new one: the content is
// fsynced before the rename, and the rename before replaceFile returns. ErrDiskFull: there is no free space, and the
// old file stays.
func replaceFile(directory FS, name string, size int64, write func(File) error) error {
	err := writeAndRename(directory, name, size, write)
	if errors.Is(err, fs.ErrNotExist) { // somebody has deleted the unfinished file
		return writeAndRename(directory, name, size, write)
	}
	return err
}

func writeAndRename(directory FS, name string, size int64, write func(File) error) error {
	file, err := recreate(directory, name+newSuffix)
	if err != nil {
		return err
	}
	err = file.Allocate(size)
	if err == nil {
		err = write(file)
	}
	if err == nil {
		err = file.Sync()
	}
	if errors.Is(err, ErrDiskFull) {
		return discardFile(directory, file, name+newSuffix, err)
	}
	if err := errors.Join(err, file.Close()); err != nil {
		return err
	}
	switch err := directory.Rename(name+newSuffix, name); {
	case errors.Is(err, ErrDiskFull):
		return removeUnused(directory, name+newSuffix, err)
	case err != nil:
		return err
	}
	return directory.SyncDir()
}

// recreate creates a file under a name that nobody uses. There may be a file of that name which found no free space,
// and could not be removed for the same reason.
func recreate(directory FS, name string) (File, error) {
	file, err := directory.Create(name)
	if !errors.Is(err, fs.ErrExist) {
		return file, err
	}
	if err := directory.Remove(name); err != nil {
		return nil, err
	}
	return directory.Create(name)
}

// discardFile closes and removes a file that found no free space, and returns the given reason. If that fails,
// something has changed after all, and the new error is returned.
func discardFile(directory FS, file File, name string, why error) error {
	if err := file.Close(); err != nil {
		return errors.Join(err, directory.Remove(name))
	}
	return removeUnused(directory, name, why)
}

// removeUnused removes a file that nobody needs, and returns the given reason.
func removeUnused(directory FS, name string, why error) error {
	if err := directory.Remove(name); err != nil {
		return err
	}
	return why
}

// directWriter is a File that may be able to write past the page cache. The files of the operating system and those of
// the simulated disk are such files, so the simulator runs both ways of commit.
type directWriter interface {
	// WriteDirect writes whole sectors and makes them durable, in one request. It makes nothing else durable: no
	// earlier write, and none of the file's length beyond the data. If done is false, the file does not support the
	// request: any part of the data may be written, and none of it counts as durable.
	WriteDirect(data []byte, offset int64) (done bool, err error)
}

// commit writes data and fsyncs it, in one request if the system has one. Earlier writes to the file need not be
// durable afterwards. After an error nothing is known about any of the data. If the error is ErrDiskFull, the same data
// may be committed to the same place again, and is durable if that succeeds (doc.go says why).
func commit(file File, data []byte, offset int64) error {
	if file, is := file.(directWriter); is {
		if done, err := file.WriteDirect(data, offset); done {
			return err
		}
	}
	if _, err := file.WriteAt(data, offset); err != nil {
		return err
	}
	return file.Sync()
}

// writeZeros writes zeros from one offset up to another.
func writeZeros(file io.WriterAt, from, to int64) error {
	for from < to {
		n := min(to-from, int64(len(zeros)))
		if _, err := file.WriteAt(zeros[:n], from); err != nil {
			return err
		}
		from += n
	}
	return nil
}

var zeros [256 << 10]byte

// removeDurably deletes a file and fsyncs the directory. Otherwise a crash could undo this removal and keep a later
// one: a gap between the segments.
func removeDurably(directory FS, name string) error {
	if err := directory.Remove(name); err != nil {
		return err
	}
	return directory.SyncDir()
}

// isLeftover reports whether the log has begun to write a file, and not finished. Other files whose names end in the
// same way are an operator's.
func isLeftover(name string) bool {
	final, unfinished := strings.CutSuffix(name, newSuffix)
	_, isSegment := segmentNumber(final)
	_, isSnapshot := snapshotIndex(final)
	return unfinished && (isSegment || isSnapshot || final == identityFile || final == successorFile || name == probeFile)
}
