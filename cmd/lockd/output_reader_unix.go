//go:build unix

package main

import (
	"io"
	"os"

	"golang.org/x/sys/unix"
)

// readerIsGone reports whether out is a pipe whose other end is closed, without writing to it. Linux calls that an
// error, and the BSDs call it a hangup.
func readerIsGone(out io.Writer) bool {
	file, is := out.(*os.File)
	if !is {
		return false
	}
	polled := []unix.PollFd{{Fd: int32(file.Fd()), Events: unix.POLLOUT}}
	_, err := unix.Poll(polled, 0)
	return err == nil && polled[0].Revents&(unix.POLLERR|unix.POLLHUP) != 0
}
