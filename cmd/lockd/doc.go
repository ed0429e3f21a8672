// Command lockd is the lock service and its tools. It runs a member (serve) or a local cluster (dev), runs a command
// under a lock (lock), sends requests for users and operators (acquire, release, status, member and others), and
// bootstraps a new cluster after the old one is lost (recover, snapshot restore).
//
// It has only flags, messages and exit codes. Package daemon implements the member, and package client the client.
//
// # Settings
//
// Every setting has one name and three sources (settings.go): the flag --peer-listen, the variable LOCKD_PEER_LISTEN
// and the key peer-listen of the YAML file that --config or LOCKD_CONFIG names. A flag overrides a variable, a
// variable overrides the file, and the file overrides the default. The commands share one file and one environment, so
// a setting of another command is not an error. A key that no command knows is an error, because a misspelled setting
// would silently keep its default. An unknown variable only causes a warning, since another program may use it
// (settings_environment.go). An empty variable is treated as unset.
//
// # Exit codes
//
// They are the same for all commands and are listed in one table (exit.go), which `lockd help exit-codes` prints.
// An error is one line on standard error.
//
// # Running a command under a lock
//
// `lockd lock NAME -- COMMAND` takes the lock, and package cmd/lockd/internal/supervise runs the command: no process of
// the command is alive when another holder is granted the lock. The lock is released when all of them have exited.
package main

//go:generate go test -run ^TestReference -update
