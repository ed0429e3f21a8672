// Command lockd is the lock service and its tools: one node (serve), three nodes in one process to try it out (dev), a
// command run under a lock (lock), and what people and scripts ask the servers for (acquire, release, renew, check,
// show, list, sessions, status, transfer-leader, snapshot save), and what begins a new cluster where an old one is lost
// (recover, snapshot restore).
//
// It is thin. What a node does is package daemon's, what a client does is package client's; here are flags, messages
// and exit codes.
//
// # Settings
//
// Every setting has one name and three sources (settings.go): the flag --peer-listen, the variable LOCKD_PEER_LISTEN
// and the key peer-listen of the YAML file that --config or LOCKD_CONFIG names. A flag is stronger than a variable, a
// variable stronger than the file, the file stronger than the default. The commands share one file and one environment,
// so a setting of another command is no error. A key that no command knows is one, because the misspelled setting would
// silently have its default. An unknown variable is a warning only: another program may use it
// (settings_environment.go). An empty variable counts as none.
//
// # Exit codes
//
// They are the same for all commands and stand in one table (exit.go), which `lockd help exit-codes` prints.
// An error is one line on standard error.
//
// # Running a command under a lock
//
// `lockd lock NAME -- COMMAND` takes the lock, and package internal/product/supervise runs the command: no process of
// the command is alive when another holder is granted the lock. The lock is given back when all of them have ended.
package main
