//go:build stall

package wal

import (
	"os"
	"path/filepath"
	"time"
)

// stallFile makes the disk of its directory hang for as long as the file is there, in a binary that was built with the
// tag "stall". Cluster trials stall real nodes with it: to make a device hang takes privileges that they don't have.
const stallFile = "STALL"

// stall waits until the file's directory has no stallFile.
func stall(file *os.File) {
	for {
		if _, err := os.Stat(filepath.Join(filepath.Dir(file.Name()), stallFile)); err != nil {
			return
		}
		time.Sleep(time.Millisecond)
	}
}
