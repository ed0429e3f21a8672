// Package raft implements the Raft consensus algorithm as a deterministic state machine: the caller tells a Node what
// has happened, and the Node returns what to do.
//
// A Node has no goroutine, lock, clock, file or socket. The caller passes it any number of inputs (messages, timeouts,
// completed disk writes), and then calls Drain once to collect all the resulting output:
//
//	node.Step(now, raft.Receive{Envelope: envelope})
//	node.Propose(now, command)
//	node.Drain(&output)
//
// The parts of an Output may be processed concurrently and in any order, except that the state machine must process
// Install first, then Commit, then Reads. A Record is one atomic write to the disk. The caller need not write
// Output.Record before it sends the messages in Output.Send: if a message depends on a record, the node itself holds
// the message back until the caller reports with Persisted that the record is durable. Node.Deadline returns the time
// at which the caller must pass the next Timeout. The same inputs produce the same outputs on every machine.
//
// # To build on it
//
// Package wal stores records and snapshots on disk, and at the next start returns the state that New needs.
// wal.Bootstrap creates the initial state of a new cluster on disk, and DefaultConfig returns a configuration to start
// from. This package's example is a complete replicated map with restarts and snapshots, and is meant to be copied. The
// manual is docs/internals/raft-library.md. If the caller misuses a node, the node panics with a message that names the
// mistake. Some mistakes, such as a wrong Config.Incarnation, cause no panic and only prevent the node from ever having
// a leader. In that case the next request, such as Node.Propose, returns an error that names the mistake.
//
// # What it promises
//
// The five properties of Raft figure 3 (election safety, leader append-only, log matching, leader completeness and
// state machine safety) hold as long as no node takes over a member's identity without that member's disk, which
// records its term, its vote and the entries that it has acknowledged. In addition, the term and the commit index never
// decrease, and a vote is never withdrawn. A leader commits by counting replicas only for entries of its own term
// (§5.4.2). The leader's own copy of an entry counts as a replica only once that copy is durable, like the copy of any
// follower. A node panics if its own invariants are violated. A node whose disk has lost a part of its log keeps
// running, and these guarantees still hold.
//
// # How soon
//
// The following time bounds will remain valid if the package's internal timing is tuned. In this list, the election
// timeout is the value of Node.ElectionTimeout. A round is the time that one member needs to make a record durable on
// its own disk and on another member's disk and to receive the acknowledgement, plus Config.RestDelay.
//
//   - A voter that does not hear from a leader campaigns after one to two election timeouts. If Closed reports that the
//     leader has closed its connection, the voter campaigns within one election timeout. A voter that has promised the
//     leader a lease does not campaign before the lease expires. After a restart, a voter's campaign may be delayed by
//     up to Stored.Lease or one second, whichever is longer.
//   - A leader that does not hear from a quorum steps down after one election timeout at the earliest, and after one
//     election timeout plus one heartbeat interval at the latest.
//   - A member answers a request from another member as soon as its own disk has nothing left to write. It answers a
//     heartbeat without waiting for entries that are still being written.
//   - A follower that lags receives further entries at least once every two rounds. While the leader probes for the
//     point where their logs match, or sends a snapshot in chunks, each step may take longer by one heartbeat interval
//     plus twice Config.ChunkPause. If a message is lost, the leader resumes replication within an election timeout.
//   - A leader with a working quorum serves a read within two rounds and a heartbeat interval. Any other member serves
//     or refuses a read within two election timeouts.
//   - A leadership transfer to a member that has caught up takes at most four rounds, plus one round for each entry
//     that is not yet committed or that this member has not yet acknowledged.
//   - A member reports its disk as stalled (Status.Stalled) when writing one record takes too long. The threshold is at
//     least one heartbeat interval and at most Node.ElectionTime. A leader transfers its leadership at the latest when
//     a write has lasted both Node.ElectionTime and ten times as long as its other writes, provided that all followers
//     have already stored the entries of that record.
//   - A member measures the round trips to the other members at intervals of at most twice Config.MeasureInterval. The
//     election timeout is at least the round-trip time to any voter, and Node.ElectionTime is at least that round-trip
//     time plus two fsyncs, except that neither value grows beyond Config.MaxElectionTimeout. Nor does either value
//     grow beyond ten times the sum of the longest round trip and the longest fsync. If a member answers late because
//     it was paused, and there is a quorum without that member, the delay does not count as a round-trip time.
//
// # How it works
//
// docs/internals/raft.md describes the rules that go beyond the paper, and explains why each rule is safe.
//
// Elections (election.go) begin with a pre-vote, which changes nothing (thesis §9.6), so that a member that was cut off
// does not disturb the others when it returns. Voters that hear from a leader ignore candidates (§4.2.3), and a leader
// that does not hear from a majority steps down (§6.2). None of these three mechanisms can be disabled, because each
// handles a failure that the other two miss. The election timeout adapts to the round-trip times that members measure.
// The time that an election may take also adapts to the fsync latency of the members' disks (measure.go). If the answer
// to a Ping is late, the Ping is repeated at once and only the second round trip is recorded, so that a pause is not
// mistaken for a slow link (measure_pause.go).
//
// Replication (leader.go, follower.go, peer.go) is pipelined: a leader sends new entries without waiting for replies. A
// window limits the unacknowledged data for each follower, and shrinks when that follower's replies are late (flow.go).
// After a mismatch or a lost message, the leader probes with one message at a time. The follower reports where its
// conflicting term begins, so one probe skips a whole term. The leader and the followers write to their disks in
// parallel. While the leader's disk is busy, new commands are batched into one record and one message. If the leader
// has a quorum without a certain follower, it may send the entries to that follower later, in larger batches
// (batch.go). A follower whose next entry has been compacted gets the snapshot in chunks (install.go, snapshot.go).
//
// A leader transfers leadership (transfer.go) if its disk hangs (transfer_stalled.go), or if it is clearly slower than
// another member (transfer_faster.go).
//
// Before a leader serves a read (read.go), it confirms that it still leads: a majority must answer a numbered round of
// heartbeats that began after the read arrived (§8, thesis §6.4). Followers serve reads too, and ask their leader to
// confirm them (follower_read.go). A read may skip the heartbeats and rely on the leader's lease instead, if the caller
// trusts that no member's clock runs fast or slow by more than Config.Drift (lease.go, thesis §6.4.1).
//
// Every entry has a timestamp, called cluster time (clock.go), which never decreases along the log. The state machine
// may use cluster time as a clock. Cluster time advances with the leader's monotonic clock, but by at most one
// heartbeat interval in each step of the node. So if the leader's process is paused, cluster time does not jump by the
// length of the pause.
//
// The membership (membership.go) is replicated in entries and snapshots, and is in force as soon as its entry is in the
// log. A change of any size is made in one step, by joint consensus (change.go, quorum.go, thesis §4.3). A node that is
// added is a learner until it has caught up (learner.go). A member that was removed is told so when it asks for votes
// (removal.go).
//
// A node is identified by its ID and its incarnation, which is a random number that identifies its data directory. A
// reply, such as a vote, counts only if both the ID and the incarnation of its sender are in the membership. A request
// is accepted from any node that the transport lets through, even from a node outside the membership, because the
// sender may know a newer membership than the receiver.
//
// If a node receives a message that no correct member can have sent, it drops the message before any state changes, and
// counts it in Status.Rejected (reject.go).
//
// If a member's disk has lost a part of the log, the member gets the missing entries from the other members
// (repair.go). If the member may also have lost its vote, it first asks the other members for their terms, and moves to
// a higher term (lost_vote.go). A member also takes both steps if the leader detects that the member was started from
// an old copy of its disk (rollback.go).
//
// A drained node can be cloned, encoded in a canonical form and described (clone.go, digest.go, describe.go), so that
// package explore can enumerate all states that a few nodes can reach.
//
// # What is left out
//
// The package has no witnesses, permanent learners or election priorities, and a node belongs to only one Raft group.
// The log since the last snapshot and the snapshot itself are kept in memory: the node never reads a disk.
package raft
