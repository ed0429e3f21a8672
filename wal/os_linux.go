package wal

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// syncData leaves out the file's timestamps, which nobody reads: of a file that was allocated and zeroed before, only
// the data has to reach the disk.
func syncData(file *os.File) error { return unix.Fdatasync(int(file.Fd())) }

// uncache drops the range from the page cache, except for pages that are still to be written.
func uncache(file *os.File, offset, length int64) error {
	return unix.Fadvise(int(file.Fd()), offset, length, unix.FADV_DONTNEED)
}

func allocate(file *os.File, before, size int64) error {
	err := unix.Fallocate(int(file.Fd()), 0, before, size-before)
	if errors.Is(err, unix.EOPNOTSUPP) {
		return writeZeros(file, before, size) // the file system has no reservations
	}
	return err
}

// The attributes that chattr(1) calls C and c, from linux/fs.h.
const (
	attributeNoCopyOnWrite = 0x00800000
	attributeCompressed    = 0x00000004
)

// disableCopyOnWrite asks btrfs to overwrite this file in place. Otherwise each record would take new space, though the
// segment's is reserved. The attribute must be set before the first byte is written, on a file that is not compressed,
// as files in some directories are. btrfs then keeps no checksums, but the sectors have their own. Other file systems
// overwrite in place anyway or have no such attribute: there a commit that finds no free space is repeated (doc.go).
func disableCopyOnWrite(file *os.File) {
	attributes, err := unix.IoctlGetUint32(int(file.Fd()), unix.FS_IOC_GETFLAGS)
	if err != nil {
		return
	}
	plain := attributes &^ attributeCompressed
	// btrfs takes no change from one attribute to the other, so both are cleared in between.
	for _, wanted := range []uint32{plain, plain | attributeNoCopyOnWrite} {
		if wanted != attributes {
			_ = unix.IoctlSetPointerInt(int(file.Fd()), unix.FS_IOC_SETFLAGS, int(wanted))
		}
	}
}
