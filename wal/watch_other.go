//go:build !linux

package wal

// lacksSpace leaves it to the log to find the disk full.
func lacksSpace(string, int64) bool { return false }
