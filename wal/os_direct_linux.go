package wal

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// directFile is a second descriptor of a file, for direct and synchronous writes. One call hands a write to the disk,
// and no thread of this process waits for it. With a separate write and fsync, Go wakes its monitor thread for each,
// which then looks every 20 µs whether the call is over. That costs more than the calls, and delays whoever waits for
// the fsync.
//
// Direct writes are not available on disks with sectors of 4 KiB, to which less can't be written directly, nor on file
// systems that are not known to fsync them: 9p accepts O_DSYNC and ignores it, and so did btrfs before Linux 6.1. There
// a file is written and fsynced in two steps.
type directFile struct {
	file    *os.File
	eventfd *os.File // signalled by the kernel when a write is over, and polled by Go
	wait    syscall.RawConn
	queue   queue
	data    []byte // being written: the reference keeps the memory alive
	result  int    // of the latest write: bytes written, or the negated error
	poll    func(uintptr) bool
}

// queue is where the kernel finds a write, and leaves its result. There is one write at a time.
type queue interface {
	submit(file *os.File, data []byte, offset int64) error
	outcome() (result int, over bool)
	close() error
}

// errNotDone says that a write was not done, or only in part, because the kernel does not support it. It says nothing
// about the disk.
var errNotDone = errors.New("not done")

// syncsWrites are the file systems that are known to honour O_DSYNC for direct writes.
var syncsWrites = []int64{unix.EXT4_SUPER_MAGIC, unix.XFS_SUPER_MAGIC}

// newDirect opens a file a second time. Any error means that direct writes are not available.
func newDirect(file *os.File) (*directFile, error) {
	var system unix.Statfs_t
	if err := unix.Fstatfs(int(file.Fd()), &system); err != nil || !slices.Contains(syncsWrites, int64(system.Type)) {
		return nil, errors.Join(err, errors.ErrUnsupported)
	}
	d := &directFile{}
	if err := d.open(file); err != nil {
		return nil, errors.Join(err, d.close())
	}
	d.poll = func(uintptr) (over bool) { // made once, so that no commit allocates it
		d.result, over = d.queue.outcome()
		return over
	}
	return d, nil
}

func (d *directFile) open(file *os.File) (err error) {
	name := fmt.Sprintf("/proc/self/fd/%d", file.Fd()) // right after a rename too
	if d.file, err = os.OpenFile(name, os.O_WRONLY|unix.O_DIRECT|unix.O_DSYNC, 0); err != nil {
		return err
	}
	// Pages in the cache would have to be invalidated before each write to them, by a thread of the kernel.
	if err = uncache(file, 0, 0); err != nil {
		return err
	}
	bell, err := unix.Eventfd(0, unix.EFD_NONBLOCK|unix.EFD_CLOEXEC)
	if err != nil {
		return os.NewSyscallError("eventfd", err)
	}
	d.eventfd = os.NewFile(uintptr(bell), "eventfd")
	if err := d.eventfd.SetReadDeadline(time.Time{}); err != nil { // fails unless Go polls the file
		return err
	}
	if d.wait, err = d.eventfd.SyscallConn(); err != nil {
		return err
	}
	if d.queue, err = newUringQueue(bell); err != nil {
		d.queue, err = newAIOQueue(bell)
	}
	return err
}

func (d *directFile) close() error {
	var errs []error
	if d.queue != nil {
		errs = append(errs, d.queue.close())
	}
	for _, file := range []*os.File{d.eventfd, d.file} {
		if file != nil {
			errs = append(errs, file.Close())
		}
	}
	return errors.Join(errs...)
}

// commit writes data and fsyncs it. Its address, length and offset must be multiples of a sector.
func (d *directFile) commit(data []byte, offset int64) error {
	d.data = data
	if err := d.queue.submit(d.file, data, offset); err != nil {
		return errors.Join(errNotDone, err)
	}
	err := d.wait.Read(d.poll)
	d.data = nil
	if err != nil {
		return err
	}
	return resultError(d.result, len(data))
}

// resultError returns the error that a result means for a write of that length.
func resultError(result, length int) error {
	switch failed := syscall.Errno(-result); {
	case result == length:
		return nil
	case result >= 0:
		return errNotDone
	case slices.Contains([]syscall.Errno{unix.EINVAL, unix.EOPNOTSUPP, unix.EAGAIN, unix.ECANCELED, unix.EINTR}, failed):
		return errors.Join(errNotDone, failed)
	default:
		return failed
	}
}
