// Package daemon is a running node: the goroutines, the data directory and the sockets around package server. Programs
// may embed it.
//
//	node, err := daemon.Start(daemon.Config{Member: 1, Directory: "/var/lib/lockd", Members: ..., ...})
//	...
//	err = node.Stop(ctx)
//
// # Goroutines
//
// One goroutine, the loop (loop.go), owns the server. In each turn it takes all events from the inbox (inbox.go), steps
// the server with each of them, drains the server once, and hands out the effects. None of them blocks the loop:
//
//   - Records go to the queue of the disk (disk.go).
//   - Messages go to the links of package transport, which drop what they can't queue.
//   - Answers go to their callers, which take them without blocking.
//   - Snapshots go to the saver (saver.go), one at a time.
//
// Other goroutines may wait for the loop: sockets are not read while the inbox is full. Since the loop waits for no
// goroutine, there is no deadlock.
//
// # What is written when
//
// The disk's goroutine takes all queued records and appends them to the log, which keeps them in memory. One sync then
// writes all of them and makes them durable. After it the loop is told the number of the newest durable record, and the
// server lets go of the messages that were waiting for that. Two parts of a record have files of their own, and are
// durable before the record is appended: a snapshot from another member, and the longest lease that this member has
// promised. When the log has been idle for a moment, it gets a mark (package wal), for which nothing waits.
//
// The saver encodes a snapshot and makes it durable while the loop goes on. Only then is the log that the snapshot
// covers deleted.
//
// The scrubber (scrubber.go) reads the files at rest, a piece at a time, evenly over Config.ScrubInterval. When a file
// is damaged, the node takes a snapshot to replace it. The node keeps serving meanwhile, and needs no other member.
//
// # Founding and joining a cluster
//
// A data directory gets an incarnation, a random number, when it is first used. The founding members of a cluster tell
// each other theirs. Each then promises, for ever, to found no other cluster than that of these directories. When a
// member knows that all have promised the same, it forms the cluster. founding.go explains why two clusters never share
// a directory, above.go how founders agree to begin above the tokens of an earlier cluster, and random_start.go how
// they agree on the first index of the log.
//
// The membership contains the incarnation of each member, and the cluster's ID is a hash of the membership. So a member
// is identified by its data directory. A node that comes back under its old number with an empty directory is refused:
// it does not know what it has promised, and its vote could elect a leader that lacks acknowledged entries.
//
// A node may also join an existing cluster (Config.Join). It dials nobody, and waits for a member whose cluster counts
// this very directory as a member. Then the directory belongs to the cluster, with an empty log, and the leader sends
// what is missing.
//
// From then on the log says who belongs to the cluster, and the node dials those members (peer_addresses.go). A member
// that has moved tells the others its new address, and they have the log record it (dial.go).
//
// # Stopping and failing
//
// Stop hands leadership over, answers all open calls, and closes. A failed write or sync ends the node at once (Done,
// Err), because nobody knows what the disk holds after that. What was acknowledged before is durable.
//
// A full disk is no failure: the node refuses commands until there is room. While the disk hangs, the node is not
// ready, and if it is stopped, it ends without the disk.
//
// A broken invariant panics. The panic is not recovered, and the process ends with the stack on standard error. Only
// panics in the handlers of HTTP requests are recovered, by net/http, and end a single connection. No decision is made
// in a handler.
//
// # A damaged log
//
// A node whose log is damaged starts all the same, and gets the missing entries from the other members (package raft).
// Until it has them, it is not ready, and its log, its readiness and its metrics say which ones are missing. If the
// last record is lost, the node may have forgotten a vote: it abstains until all other voters have told it their terms.
// The node refuses to start only if its identity is damaged, or if a file holds what no program could have written.
//
// # After the loss of a majority
//
// A cluster that has lost a majority for good can't go on, because the members that are left can't know what the others
// had agreed on. What they can do is begin a new cluster that can't be mistaken for the old one (recover.go). Offline,
// a data directory or a saved snapshot is examined (salvage.go), and a data directory is written for each new member.
//
// The new cluster has another ID and new incarnations, so that members of the old cluster are refused. It also has a
// new epoch, so that no token, session or place in a queue occurs twice. The old data directory gets a mark. The mark
// keeps the old member from being started, and tells the next recovery from that directory which epoch is taken.
// Recoveries from different directories or snapshots know nothing of each other: the operator names the first to the
// second (Recovery.Above).
//
// # What is left out
//
// Flags and configuration files, which are the command's. More than one cluster on one set of ports.
package daemon
