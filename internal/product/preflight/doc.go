// Package preflight has what packages wal and daemon offer, outside their APIs, to find out whether a member would
// start. They set the variables when they are initialized. They import this package, so their types appear as any.
package preflight

var (
	// Check returns the error of daemon.Start for a daemon.Config, as far as that is known without changing anything.
	// It does not read the access rules. running is the *daemon.Daemon that would restart, or nil.
	Check func(config, running any) error
)
