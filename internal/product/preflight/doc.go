// Package preflight has what packages wal and daemon offer, outside their APIs, to find out whether a member would
// start. They set the variables when they are initialized. They import this package, so their types appear as any.
package preflight

import "lockd/raft"

var (
	// PeekLog returns a wal.Recovered with only the identity and the index of the newest snapshot, or the error with
	// which wal.Open would refuse that identity. It takes no lock and writes nothing.
	PeekLog func(directory string, member raft.ID) (recovered any, err error)
	// OpenWatchedLog is wal.Open with a path in place of the wal.FS. Its log goes on when its files are taken away.
	OpenWatchedLog any
	// CheckLog takes a *wal.Log from OpenWatchedLog, in any goroutine. It returns lost if the path no longer leads to
	// what the log has written, and otherwise unusable if something else may make the next wal.Open fail.
	CheckLog func(log any) (lost, unusable error)
	// Check returns the error of daemon.Start for a daemon.Config, as far as that is known without changing anything.
	// It does not read the access rules. running is the *daemon.Daemon that would restart, or nil.
	Check func(config, running any) error
)
