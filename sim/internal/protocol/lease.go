package protocol

import (
	"cmp"
	"math"
	"time"

	"lockd/raft"
)

// docs/raft.md, "Leases".

const (
	unrecordedLease = 300 * time.Millisecond // the longest promise that needs no record
	leaseIdle       = 10                     // election timeouts for which a leader asks for promises after a read
	million         = 1_000_000
)

// promise is until when a node elects nobody.
type promise struct {
	given     time.Duration
	inherited time.Duration // what an earlier process may have promised
}

func (p promise) end() time.Duration { return max(p.given, p.inherited) }

func (c *Checker) startPromise(stored *raft.Stored) {
	if stored.Term > 1 || stored.Damage != nil && stored.Damage.Doubt {
		c.promise.inherited = c.now + max(stored.Lease, c.config.ElectionTimeout, unrecordedLease)
	}
}

// onLease makes a promise. A longer one than any before is recorded first, unless the disk is full: then it is cut.
func (c *Checker) onLease(from raft.ID, m *raft.Lease) {
	c.follow(from)
	d, length := &c.disk, m.Length
	switch recorded := max(d.lease, min(unrecordedLease, c.config.ElectionTimeout)); {
	case length == 0:
		length = c.config.ElectionTimeout
	case length > recorded && d.full:
		length = recorded
	case length > recorded:
		for d.lease, d.hardState = recorded, true; d.lease < length; {
			d.lease *= 2
		}
	}
	c.promise.given = max(c.promise.given, c.now+length)
	if d.hardStateDurable() {
		c.send(from, &raft.LeaseReply{Term: c.Term, Sent: m.Sent, Length: length})
	}
}

// leases are a leader's.
type leases struct {
	askUntil time.Duration
	end      time.Duration // of the last promise that it has asked for
	void     bool          // it has told a follower to campaign
}

// reliable returns for how much of a promise a leader may count on it.
func (c *Checker) reliable(length time.Duration) time.Duration {
	return length * time.Duration(million-c.config.Drift) / time.Duration(million+c.config.Drift)
}

func (c *Checker) askLease() {
	if l := &c.lead.leases; c.lead.heartbeats && !l.void && c.now < l.askUntil {
		l.end = max(l.end, c.now+c.reliable(c.measured.timeout))
		c.sendToOthers(votersOf(c.membership), &raft.Lease{Term: c.Term, Sent: c.now, Length: c.measured.timeout})
	}
}

func (c *Checker) onLeaseReply(from raft.ID, m *raft.LeaseReply) {
	f := c.lead.follower(from)
	f.promisedUntil = max(f.promisedUntil, m.Sent+c.reliable(cmp.Or(m.Length, c.config.ElectionTimeout)))
}

func (c *Checker) leased() bool {
	return !c.lead.leases.void && c.Commit >= c.lead.first &&
		c.now < reachedByQuorum(c, math.MaxInt64, func(f *follower) time.Duration { return f.promisedUntil })
}

// useLease reports whether a read may be served by lease, and keeps the lease up for the next one.
func (c *Checker) useLease() bool {
	c.lead.leases.askUntil = c.now + leaseIdle*c.measured.timeout
	return c.leased()
}
