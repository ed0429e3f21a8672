package raft

import (
	"cmp"
	"math"
	"time"
)

// Reads by lease (thesis §6.4.1). A follower that takes a Lease promises for its length to vote for nobody else and not
// to campaign. While a majority has promised, no newer leader can have committed anything, and the leader serves reads
// without a round of heartbeats. Such reads trust clocks to within Config.Drift; all others trust none.
// docs/internals/raft.md says why this is safe, and what must not get around a promise.
//
// Without a lease that holds, a read by lease waits for a round, and begins the next lease.

// leaseIdle is for how many election timeouts after the last read by lease a leader goes on asking for promises, so
// that a client that reads once in a second finds a lease.
const leaseIdle = 10

// unrecordedLease is the longest promise that need not be on disk: a restarted member always waits for as long,
// whatever its election timeout is then. With the default timeouts nothing is ever written.
const unrecordedLease = 300 * time.Millisecond

// maxLease is the longest Lease that a correct leader sends. A longer one has a flipped bit.
const maxLease = time.Minute

// firstTerm is the term of the snapshot that bootstrapped the cluster. It has no leader.
const firstTerm = 1

// million is the unit of Config.Drift.
const million = 1_000_000

// useLease tells whether a read may be answered by lease, and keeps the lease up for the next one.
func (n *Node) useLease() bool {
	n.lead.askLeasesUntil = n.now + leaseIdle*n.ElectionTimeout()
	return n.Leased(n.now)
}

// Leased reports whether this node is the leader and has a valid lease at the time now, so that a ByLease read would be
// served immediately.
func (n *Node) Leased(now time.Duration) bool {
	l := n.lead
	if n.role != Leader || l.leasesVoid || n.commit < l.termStart {
		return false
	}
	return now < time.Duration(n.quorumValue((*Node).leaseUntilOf))
}

// leaseUntilOf is until when the leader may rely on a voter's promise. The leader itself elects nobody else as long as
// it leads.
func (n *Node) leaseUntilOf(id ID) uint64 {
	if id == n.id {
		return math.MaxInt64
	}
	return uint64(n.lead.peer(id).leaseUntil)
}

// leaseTime is for how long the leader may rely on a promise of this length, by its own clock. Both clocks may be off:
// the voter's may run too fast, and the leader's too slow.
func (n *Node) leaseTime(length time.Duration) time.Duration {
	drift := time.Duration(n.config.Drift)
	return length * (million - drift) / (million + drift)
}

// askLease asks the voters for promises with each heartbeat, while clients read by lease.
func (n *Node) askLease() {
	if l := n.lead; l.heartbeatPending && !l.leasesVoid && n.now < l.askLeasesUntil {
		length := n.ElectionTimeout()
		l.leaseAsked = n.now
		l.leaseEnds = max(l.leaseEnds, n.now+n.leaseTime(length))
		n.sendToVoters(&Lease{Term: n.term, Sent: n.now, Length: length})
	}
}

// reliesOnLeases tells whether a promise that this leader asked for may still count.
func (n *Node) reliesOnLeases() bool { return n.now < n.lead.leaseEnds }

// mayVoteFrom is when no promise to a leader binds this member any more.
func (n *Node) mayVoteFrom() time.Duration { return max(n.leasePromisedUntil, n.restartGraceUntil) }

// onLease makes the promise. The answer waits until the term is durable, because a restarted member knows by its term
// that it may have promised something. The leader asks again.
func (n *Node) onLease(from ID, m *Lease) {
	n.follow(from)
	length := n.config.ElectionTimeout // what a leader counts that names no length
	if m.Length > 0 {
		length = n.recordPromise(m.Length)
	}
	n.leasePromisedUntil = max(n.leasePromisedUntil, n.now+length)
	if n.hardStateDurable() {
		n.outbox = append(n.outbox, n.envelope(from, &LeaseReply{Term: n.term, Sent: m.Sent, Length: length}))
	}
}

// recordPromise writes a promise to disk that is longer than all before, and returns the length that may be promised.
// The recorded length doubles, so that few promises need a write. A full disk keeps its space for votes: then no more
// is promised than is recorded.
func (n *Node) recordPromise(length time.Duration) time.Duration {
	d := &n.disk
	known := max(d.longestLease, min(unrecordedLease, n.config.ElectionTimeout))
	if length <= known || d.full {
		return min(length, known)
	}
	for d.longestLease = known; d.longestLease < length; {
		d.longestLease *= 2
	}
	d.hardStateChanged = true
	return length
}

// longestPromise is for how long a promise from before a restart may bind this member.
func (n *Node) longestPromise() time.Duration {
	return max(n.disk.longestLease, n.config.ElectionTimeout, unrecordedLease)
}

func (n *Node) onLeaseReply(from ID, m *LeaseReply) {
	if n.role != Leader {
		return
	}
	if p := n.lead.peer(from); p != nil {
		p.leaseUntil = max(p.leaseUntil, m.Sent+n.leaseTime(cmp.Or(m.Length, n.config.ElectionTimeout)))
	}
}
