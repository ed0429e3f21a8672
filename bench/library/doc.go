// Package library runs Raft libraries for comparison. Each runs as a group of three in this process, over loopback TCP,
// and each member has its own log on a real disk, with fsyncs. All have the same state machine, a counter.
//
// Some libraries leave the event loop or the connections to their user. These are written here as the library's authors
// recommend, with all known optimizations: one fsync for many inputs, messages that the leader sends before its own
// fsync, and pipelining.
package library
