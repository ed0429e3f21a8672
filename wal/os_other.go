//go:build !(darwin || linux)

package wal

import "os"

func syncData(file *os.File) error { return file.Sync() }

// uncache does nothing, so a scrub may read from memory.
func uncache(*os.File, int64, int64) error { return nil }

// allocate writes zeros: not every file system can reserve space.
func allocate(file *os.File, before, size int64) error { return writeZeros(file, before, size) }

// disableCopyOnWrite is for btrfs.
func disableCopyOnWrite(*os.File) {}
