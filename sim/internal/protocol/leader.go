package protocol

import (
	"cmp"
	"slices"
	"time"

	"lockd/raft"
)

// leadership is what a node keeps while it leads.
type leadership struct {
	first        raft.Index // of its term
	followers    []*follower
	heartbeatDue time.Duration
	heartbeats   bool // leave with the present drain
	round        uint64
	wantsRound   bool
	reads        []leaderRead
	leases       leases
	transfers    transfers
}

// follower is what a leader knows of another member.
type follower struct {
	raft.Member
	heardAt       time.Duration // its last answer, or when the leader began to count
	answered      bool
	round         uint64
	full          bool
	version       uint8
	versionRound  uint64
	promisedUntil time.Duration
	passedOver    time.Duration // until then it is no target of a transfer
	reads         []leaderRead
	catchUp       *catchUp // nil: it votes
	stream
	acknowledgements
}

func (l *leadership) follower(id raft.ID) *follower {
	if at := slices.IndexFunc(l.followers, func(f *follower) bool { return f.ID == id }); at >= 0 {
		return l.followers[at]
	}
	return nil
}

// reachedByQuorum returns the highest value that a quorum has reached, given the leader's own.
func reachedByQuorum[T cmp.Ordered](c *Checker, own T, value func(*follower) T) T {
	return reached(&c.membership, func(id raft.ID) T {
		if id == c.self.ID {
			return own
		}
		return value(c.lead.follower(id))
	})
}

func (c *Checker) becomeLeader() {
	c.Role, c.Leader, c.lead = raft.Leader, c.self.ID, &leadership{first: c.Last + 1, heartbeatDue: c.now}
	if c.election.transfer {
		c.lead.transfers.settledUntil = c.now + settledFor
	}
	c.updateFollowers()
	c.Last++
	c.heartbeat()
}

// endLeadership refuses the reads that wait. A leader that was removed knows that by itself.
func (c *Checker) endLeadership() {
	for _, r := range c.lead.reads {
		c.expected.refused = append(c.expected.refused, r.id)
	}
	if c.Since <= c.Commit && !belongs(&c.membership, c.self) {
		c.Removed = c.Since
	}
	c.rememberAcknowledgements()
	c.lead, c.Leader, c.Transfer = nil, 0, 0
}

// updateFollowers makes the followers those of the membership in force. Those that stay keep their progress.
func (c *Checker) updateFollowers() {
	var followers []*follower
	for _, m := range c.membership.All() {
		if m.Address = ""; m.ID == c.self.ID {
			continue
		}
		f := c.lead.follower(m.ID)
		if f == nil || f.Member != m {
			f = &follower{Member: m, heardAt: c.now, stream: stream{next: c.Last + 1, window: newWindow(&c.config)}}
			f.acknowledged = c.acknowledged[m]
		}
		if !hasNode(c.membership.Learners, m) {
			f.catchUp = nil
		} else if f.catchUp == nil {
			f.catchUp = &catchUp{target: c.Last, began: c.now}
		}
		followers = append(followers, f)
	}
	if c.lead.followers = followers; c.lead.follower(c.Transfer) == nil {
		c.Transfer = 0
	}
}

// heartbeat is the rule for a Timeout at a leader, which steps down if no quorum has answered for an election timeout.
func (c *Checker) heartbeat() {
	l := c.lead
	if c.now < l.heartbeatDue {
		return
	}
	l.heartbeatDue, l.heartbeats = c.now+c.config.Heartbeat, true
	if c.expireTransfer(); c.lead == nil {
		return
	}
	c.transferFromStalledDisk()
	if c.now-reachedByQuorum(c, c.now, func(f *follower) time.Duration { return f.heardAt }) >= c.measured.timeout {
		c.stepDown(c.Term)
	}
}

func (c *Checker) isActive(f *follower) bool { return c.now-f.heardAt < c.measured.timeout }

func (c *Checker) noteAnswer(from raft.ID, round uint64) *follower {
	f := c.lead.follower(from)
	f.heardAt, f.answered, f.round = c.now, true, max(f.round, round)
	return f
}

// advanceCommit commits what is durable at a quorum, if that ends with an entry of the leader's own term.
func (c *Checker) advanceCommit() {
	index := reachedByQuorum(c, c.disk.stable, func(f *follower) raft.Index { return f.match })
	if index > c.Commit && index >= c.lead.first {
		c.commitTo(index)
		c.advanceChange()
		c.releaseReads()
	}
}

// replicate is what a leader sends with each drain.
func (c *Checker) replicate(holdsBatch bool) {
	l, sendable := c.lead, c.Last
	if holdsBatch {
		sendable = c.disk.unsaved - 1
	}
	c.startRound()
	for _, f := range l.followers {
		c.replicateTo(f, sendable)
	}
	c.orderCampaign()
	c.askLease()
	l.heartbeats = false
}

// checkFollowers checks what a leader reports, and when it wants its next Timeout.
func (c *Checker) checkFollowers() {
	due := c.lead.heartbeatDue
	var want []raft.FollowerStatus
	for _, f := range c.lead.followers {
		want = append(want, raft.FollowerStatus{
			ID: f.ID, Match: f.match, Active: c.now-f.heardAt < c.after.ElectionTimeout, Full: f.full, Installing: f.install != nil,
			Learner: f.catchUp != nil, Slow: f.catchUp.slow(), Version: f.version, Told: f.versionRound, RolledBack: f.forgotten,
		})
		if at, some := f.chunkDue(); some {
			due = min(due, at)
		}
	}
	switch got := c.node.Followers(); {
	case !slices.Equal(got, want):
		c.fail("reports its followers as %+v, and they are %+v", got, want)
	case c.after.deadline != due:
		c.fail("leads, and wants its next Timeout in %v instead of %v", c.after.deadline-c.now, due-c.now)
	case c.node.Leased(c.now) != c.leased():
		c.fail("has a lease: %v, and should have: %v", !c.leased(), c.leased())
	}
}
