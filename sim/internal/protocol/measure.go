package protocol

import (
	"slices"
	"time"

	"lockd/raft"
)

// measurements are what the rules need to know of links and disks, beside Status.Links.
type measurements struct {
	timeout, electionTime time.Duration // in force for the present input
	roundTrip             time.Duration // the longest between two voters
	pingedAt              time.Duration
	reported              map[raft.ID][]raft.RoundTrip // by each member, of its own links
}

func (c *Checker) onPong(from raft.Member, m *raft.Pong) {
	const measuredFor = 10 // intervals
	if !belongs(&c.membership, from) || m.Sent > c.now || c.now-m.Sent >= measuredFor*c.config.MeasureInterval {
		return
	}
	c.measured.reported[from.ID] = m.RoundTrips
	c.measured.timeout, c.measured.electionTime = c.after.ElectionTimeout, c.after.ElectionTime
	c.updateRoundTrip()
	if c.lead != nil {
		c.transferToFaster()
	}
}

// notePing notes when the node measures its links, because it also forgets old answers then.
func (c *Checker) notePing() {
	const leaderlessHeartbeats = 4
	interval := c.config.MeasureInterval
	if c.Leader == 0 {
		interval = min(interval, leaderlessHeartbeats*c.config.Heartbeat)
	}
	if interval > 0 && c.now >= c.measured.pingedAt+interval {
		c.measured.pingedAt = c.now
		c.updateRoundTrip()
	}
}

func (c *Checker) updateRoundTrip() {
	var longest time.Duration
	voters := votersOf(c.membership)
	for _, l := range c.after.Links {
		for _, other := range c.measured.reported[l.Member] {
			if hasID(voters, l.Member) && hasID(voters, other.Member) {
				longest = max(longest, other.Time)
			}
		}
		if hasID(voters, l.Member) {
			longest = max(longest, l.RoundTrip)
		}
	}
	c.measured.roundTrip = min(longest, c.after.ElectionTimeout)
}

// linkTo returns the link to a member, or nil if that has not answered lately.
func (c *Checker) linkTo(id raft.ID) *raft.LinkStatus {
	if at := slices.IndexFunc(c.after.Links, func(l raft.LinkStatus) bool { return l.Member == id }); at >= 0 {
		return &c.after.Links[at]
	}
	return nil
}

// syncOf returns how long a member's disk usually takes, or zero if that is not known.
func (c *Checker) syncOf(id raft.ID) time.Duration {
	if id == c.self.ID {
		return c.after.Sync
	}
	if l := c.linkTo(id); l != nil {
		return l.Sync
	}
	return 0
}

// roundTrip returns the round trip from a member to another one.
func (c *Checker) roundTrip(from, to raft.ID) (trip time.Duration, known bool) {
	if to == c.self.ID {
		from, to = to, from
	}
	switch l := c.linkTo(to); {
	case from == to:
		return 0, true
	case from == c.self.ID && l != nil:
		return l.RoundTrip, true
	case c.linkTo(from) == nil:
		return 0, false
	}
	for _, r := range c.measured.reported[from] {
		if r.Member == to {
			return r.Time, true
		}
	}
	return 0, false
}
