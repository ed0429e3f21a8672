// Package raft implements the Raft consensus algorithm as a deterministic state machine: the caller tells a Node what
// has happened, and the Node returns what to do.
//
// A Node has no goroutine, lock, clock, file or socket. Its caller steps it with any number of inputs (messages,
// timeouts, completed disk writes), and then drains it once for all the resulting output:
//
//	node.Step(now, raft.Receive{Envelope: envelope})
//	node.Propose(now, command)
//	node.Drain(&output)
//
// The parts of an Output may be processed concurrently and in any order, except that the state machine must take
// Install first, then Commit, then Reads. The caller need not persist before it sends: the node itself holds back each
// message that depends on a record until Persisted reports that the record is durable. Node.Deadline returns when the
// next Timeout is due. The same inputs produce the same outputs on every machine.
//
// # To build on it
//
// Package wal stores records and snapshots on disk, and at the next start returns the state that New needs.
// wal.Bootstrap bootstraps a cluster, and DefaultConfig configures a node. This package's example is a complete
// replicated map with restarts and snapshots, and is meant to be copied. The manual is docs/internals/raft-library.md.
// If the caller misuses a node, the node panics with a message that names the mistake. If the mistake only prevents the
// node from ever having a leader, the error of the next request names it.
//
// # What it promises
//
// The five properties of Raft figure 3 (election safety, leader append-only, log matching, leader completeness and
// state machine safety) hold as long as the member that answers is the same member that made the earlier promises. In
// addition, the term, the vote and the commit index never go back; a leader commits by counting replicas only for
// entries of its own term (§5.4.2); and a member counts its own copy of an entry like any other, once it is durable. A
// node panics if its own invariants are violated. A node whose disk has lost a part of its log keeps running, and these
// guarantees still hold.
//
// # How soon
//
// These bounds stay when the package is tuned. The election timeout is Node.ElectionTimeout, and a round is the time
// until a record is durable at two members and the first one knows it, plus Config.RestDelay.
//
//   - A voter that hears no leader campaigns after one to two election timeouts, or within one after Closed. A promise
//     of a lease delays that until its end. A restart delays it by Stored.Lease, or by up to a second if that is
//     longer.
//   - A leader that hears no quorum steps down after an election timeout, and at most a heartbeat interval later.
//   - A request is answered as soon as the disk is idle. A heartbeat does not wait for entries that are being written.
//   - A follower that lacks entries gets more every two rounds. A probe or a chunk may take a heartbeat interval and
//     twice Config.ChunkPause longer. After a loss, the leader resumes within an election timeout.
//   - A leader with a working quorum serves a read within two rounds and a heartbeat interval. Any other member serves
//     or refuses it within two election timeouts.
//   - A transfer to a member that has caught up takes four rounds, and one more for each entry that is on its way.
//   - A member does not take its disk for stalled before a record has taken a heartbeat interval, and does when one has
//     taken Node.ElectionTime. If that is also ten times as long as records take, and all followers have the record's
//     entries, a leader hands over.
//   - Links are measured at least once in two Config.MeasureInterval. Up to Config.MaxElectionTimeout, the election
//     timeout is at least the round trip to any voter, and Node.ElectionTime two fsyncs more. Neither grows beyond ten
//     times the longest round trip and fsync. A pause of a member that the quorum does not need is no round trip.
//
// # How it works
//
// docs/internals/raft.md has the rules that go beyond the paper, and why each is safe.
//
// Elections (election.go) begin with a pre-vote, which changes nothing (thesis §9.6), so that a member that was cut off
// does not disturb the others when it returns. Voters that hear from a leader ignore candidates (§4.2.3), and a leader
// that does not hear from a majority steps down (§6.2). None of these can be disabled, because each covers a case that
// another leaves open. The election timeout adapts to the round-trip times that members measure. The time that an
// election may take also adapts to the fsync latency of their disks (measure.go). A late answer counts only if the next
// one is late too (measure_pause.go).
//
// Replication (leader.go, follower.go, peer.go) is pipelined: a leader sends new entries without waiting for replies,
// within a window for each follower that shrinks when replies are late (flow.go). After a mismatch or a lost message,
// the leader probes with one message at a time. The follower reports where its conflicting term begins, so one probe
// skips a whole term. The leader and the followers write to their disks in parallel. While the leader's disk is busy,
// new commands are batched into one record and one message, and a follower that commits do not need may get them
// later (batch.go). A follower whose next entry has been compacted gets the snapshot in chunks (install.go,
// snapshot.go).
//
// A leader transfers leadership (transfer.go) if its disk hangs (transfer_stalled.go), or if it is clearly slower than
// another member (transfer_faster.go).
//
// Reads (read.go) are confirmed by a numbered round of heartbeats that began after the read (§8, thesis §6.4).
// Followers serve reads too, and ask their leader to confirm them (follower_read.go). A read may also rely on the
// leader's lease, if its caller trusts all clocks to within Config.Drift (lease.go, thesis §6.4.1).
//
// Cluster time (clock.go) is in every entry, and never decreases along the log. The state machine may use it as a
// clock. It advances by the leader's monotonic clock, and by at most one heartbeat interval in each step, so that a
// leader which was stopped does not count its own pause.
//
// The membership (membership.go) is replicated in entries and snapshots, and is in force as soon as its entry is in the
// log. A change of any size is made in one step, by joint consensus (change.go, quorum.go, thesis §4.3). A node that is
// added is a learner until it has caught up (learner.go). A member that was removed is told so when it asks for votes
// (removal.go).
//
// A node is identified by its ID and its incarnation, which belongs to its disk. Answers count only for the incarnation
// that gave them. Requests are accepted from any node that the transport admits, because the sender may know a newer
// membership.
//
// A message that no correct member can have sent is dropped before it changes anything, and counted (reject.go,
// Status.Rejected).
//
// A member whose disk lost a part of its log repairs it with the help of the others (repair.go), and one that may have
// lost its vote first asks them for their terms (lost_vote.go). A member does the same if its leader detects that it
// runs on an old copy of its disk (rollback.go).
//
// A drained node can be cloned, encoded in a canonical form and described (clone.go, digest.go, describe.go), so that
// package explore can enumerate all states that a few nodes can reach.
//
// # What is left out
//
// The package has no witnesses, permanent learners or election priorities, and a node belongs to only one Raft group.
// The log since the last snapshot and the snapshot itself are kept in memory: the node never reads a disk.
package raft
