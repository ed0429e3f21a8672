package wal

import "golang.org/x/sys/unix"

// lacksSpace reports whether the file system is known to have fewer free bytes than needed.
func lacksSpace(path string, needed int64) bool {
	var system unix.Statfs_t
	return unix.Statfs(path, &system) == nil && system.Blocks > 0 && system.Bavail*uint64(system.Bsize) < uint64(needed)
}
