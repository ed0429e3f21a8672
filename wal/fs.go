package wal

import (
	"errors"
	"io"
)

// ErrDiskFull says that there is no free space, or none within a quota. The same call may be made again once there is
// some: it repeats whatever it did in part.
var ErrDiskFull = errors.New("disk full")

// ErrInUse says that another process has the directory.
var ErrInUse = errors.New("directory in use by another process")

// FS is one flat directory of files, with as much of a file system as the log needs. Names have no slashes. The package
// documentation says what a crash leaves of each operation.
type FS interface {
	// Lock takes the directory for this process alone, until the result is closed or the process exits. The error for a
	// directory that is taken wraps ErrInUse and names the directory.
	Lock() (io.Closer, error)
	// List returns the names of all files, sorted.
	List() ([]string, error)
	// Create makes an empty file and opens it; fs.ErrExist if the name is taken. ErrDiskFull: there is no free space.
	Create(name string) (File, error)
	// Open opens a file for reading and writing; fs.ErrNotExist if there is none.
	Open(name string) (File, error)
	// Rename gives a file a new name, and replaces any file that has it.
	Rename(from, to string) error
	// Remove deletes a file; fs.ErrNotExist if there is none. ErrDiskFull: the file is still there, since on some file
	// systems it takes space to remove one.
	Remove(name string) error
	// SyncDir makes every Create, Rename and Remove before it durable.
	SyncDir() error
}

// File is an open file. WriteAt beyond the end makes the file longer. Where the file system copies on write, WriteAt
// may return ErrDiskFull even for space that was reserved; any part of the data may be written then.
type File interface {
	io.ReaderAt
	io.WriterAt
	io.Closer
	// Size returns the length in bytes.
	Size() (int64, error)
	// Allocate makes the file at least size bytes long, new bytes reading as zero, and reserves the space: no later
	// WriteAt within it finds the disk full, unless the file system copies on write. ErrDiskFull: there is no free
	// space, and the length is as before.
	Allocate(size int64) error
	// Uncache asks that the next read of a range come from the device: what the system has in memory proves nothing
	// about the disk. It does nothing where the system has no such request. What was not fsynced yet stays as it was
	// written.
	Uncache(offset, length int64) error
	// Sync makes everything written to the file before it durable. After an error nothing is known about those writes:
	// what is read back may never have reached the disk. That holds for ErrDiskFull too. A second Sync alone would
	// prove nothing: everything since the last successful Sync has to be written again before it.
	Sync() error
}
