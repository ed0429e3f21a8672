package wal

import (
	"errors"
	"io/fs"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

// A node outlives ErrDiskFull, and ends after any other error of its disk.
func TestAnExceededQuotaIsAFullDisk(t *testing.T) {
	for cause, full := range map[syscall.Errno]bool{syscall.ENOSPC: true, syscall.EDQUOT: true, syscall.EIO: false} {
		err := asDiskFull(&fs.PathError{Op: "write", Path: "segment", Err: cause})
		require.ErrorIs(t, err, cause)
		require.Equal(t, full, errors.Is(err, ErrDiskFull), cause.Error())
	}
}
