// Package preflight has what packages wal and daemon share with `lockd serve --check`, outside their APIs. They set the
// variables when they are initialized. They import this package, so their types appear as any.
package preflight

import "lockd/raft"

var (
	// PeekLog returns a wal.Recovered with only the identity and the index of the newest snapshot, or the error with
	// which wal.Open would refuse that identity. It takes no lock and writes nothing.
	PeekLog func(directory string, member raft.ID) (recovered any, err error)
	// Check returns the error of daemon.Start for a daemon.Config, as far as that is known without changing anything.
	// It does not read the access rules. running is the *daemon.Daemon that would restart, or nil.
	Check func(config, running any) error
)
