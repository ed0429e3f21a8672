// Package raft is the Raft consensus algorithm as a value: a Node is told what happened, and says what to do.
//
// A Node has no goroutine, lock, clock, file or socket. Its caller steps it with any number of inputs (messages,
// timeouts, completions of the disk), and then drains it once for everything that they led to:
//
//	node.Step(now, raft.Receive{Envelope: envelope})
//	node.Propose(now, command)
//	node.Drain(&output)
//
// The parts of an Output may be carried out at once and in any order, except that the state machine takes Install
// first, then Commit, then Reads. There is no rule like "save before you send" to get wrong. The node itself holds back
// each message that rests on a record until Persisted reports the record durable. Node.Deadline says when to step a
// Timeout. Equal inputs give equal outputs on every machine.
//
// # To build on it
//
// Package wal keeps records and snapshots on disk, and returns at the next start what New wants. Its Bootstrap founds a
// cluster, and DefaultConfig configures a node. This package's example is a whole replicated map with restarts and
// snapshots: begin with a copy of it. docs/raft-library.md is the manual. A node that is driven wrongly panics and
// names the mistake. If the mistake only keeps it from ever having a leader, the error of the next request names it.
//
// # What it promises
//
// The five properties of Raft figure 3 hold as long as a member that answers is the member that promised: election
// safety, leader append-only, log matching, leader completeness and state machine safety. Also, term, vote and commit
// index never fall; an entry is committed by counting only in its leader's own term (§5.4.2); and a member's own disk
// counts like any other, when the entry is durable there. A node whose own invariants are broken panics. One whose disk
// has lost a part of its log goes on, and keeps these promises.
//
// # How it works
//
// docs/raft.md has the rules that go beyond the paper, and why each is safe.
//
// Elections (election.go) begin with a pre-vote, which changes nothing (thesis §9.6), so that a member that was cut off
// does not disturb the others when it returns. Voters that hear from a leader ignore candidates (§4.2.3), and a leader
// that does not hear from a majority steps down (§6.2). None of these is an option, because each closes a hole that
// another one leaves. The election timeout follows the round trips that members measure. The time that an election may
// take also follows the syncs of their disks (measure.go).
//
// Replication (leader.go, follower.go, peer.go) streams: a leader sends new entries without waiting for answers, within
// bounds for each follower, which are lower where answers come late (flow.go). After a mismatch or a loss it probes
// with one message at a time. The follower says where its conflicting term begins, so that a probe skips a whole term.
// The leader's disk and the followers' write at the same time. While the leader's disk is busy, new commands gather for
// one record and one message (batch.go). A follower whose next entry is gone gets the snapshot in chunks (install.go,
// snapshot.go).
//
// Leadership is handed over (transfer.go) by a leader whose disk hangs (transfer_stalled.go), and by one that is
// clearly slower than another member (transfer_faster.go).
//
// Reads (read.go) are confirmed by a numbered round of heartbeats that began after the read (§8, thesis §6.4).
// Followers serve reads too, and ask their leader to confirm them (follower_read.go). A read may also rest on the
// leader's lease, if its caller trusts all clocks to within Config.Drift (lease.go, thesis §6.4.1).
//
// Cluster time (clock.go) is in every entry, and never falls along the log. The state machine may use it as a clock. It
// advances by the leader's monotonic clock, and by at most one heartbeat interval in each step, so that a leader which
// was stopped does not count its own pause.
//
// The membership (membership.go) is replicated in entries and snapshots, and is in force as soon as its entry is in the
// log. A change of any size is one step, by joint consensus (change.go, quorum.go, thesis §4.3). A node that is added
// is a learner until it has caught up (learner.go). A member that was removed is told so when it asks for votes
// (removal.go).
//
// A node is identified by its ID and its incarnation, which belongs to its disk. Answers count only for the incarnation
// that gave them. Requests are accepted from any node that the transport lets in, because the sender may know a newer
// membership.
//
// A message that no correct member can have sent is dropped before it changes anything, and counted (reject.go,
// Status.Rejected).
//
// A member whose disk lost a part of its log repairs it with the help of the others (repair.go), and one that may have
// lost its vote first asks them for their terms (lost_vote.go). So does one whose leader finds that it runs on an old
// copy of its disk (rollback.go).
//
// A drained node can be cloned, encoded in a canonical form and described (clone.go, digest.go, describe.go), so that
// package explore can try everything that may happen to a few nodes.
//
// # What is left out
//
// Witnesses, learners that never vote, priorities between members, and more than one group in a node. The log since the
// last snapshot and the snapshot itself are kept in memory: the node never reads a disk.
package raft
