package protocol

import (
	"time"

	"lockd/raft"
)

// timer is the wait of a node that does not lead. The node draws its length, so the rules know only a range, until the
// node's deadline shows the value.
type timer struct {
	start             time.Duration
	shortest, longest time.Duration
}

// restartTimer begins a wait of one to two election timeouts. Without a leader an election may be under way, which
// needs the disks as well.
func (c *Checker) restartTimer() {
	before, after := c.before.ElectionTimeout, c.after.ElectionTimeout // this input may change it
	if c.Leader == 0 {
		before, after = c.before.ElectionTime, c.after.ElectionTime
	}
	c.timer = timer{c.now, min(before, after), 2*max(before, after) - 1}
}

// startTimer begins the first wait. If a promise of an earlier process outlasted it, all members that start together
// would campaign together.
func (c *Checker) startTimer() {
	if c.restartTimer(); c.now < c.promise.end() && c.damage == nil {
		c.timer.start += max(0, unrecordedLease-c.config.ElectionTimeout)
	}
}

// extendTimer is the rule for a message of the leader. The node keeps the length of its wait, if that still fits.
func (c *Checker) extendTimer() {
	if t, least := c.timer, c.measured.timeout; t.shortest < least || t.longest >= 2*least {
		c.restartTimer()
	}
	c.timer.start = c.now
}

// hurryTimer is the rule for a leader that has closed its connection, and is probably gone.
func (c *Checker) hurryTimer() {
	c.timer = timer{max(c.now, c.promise.end()), 0, max(2*c.config.Heartbeat, c.measured.roundTrip) - 1}
}

// checkTimer checks the node's deadline. A promise delays a campaign, but no request for help. A read that waits may
// have an earlier deadline.
func (c *Checker) checkTimer() {
	if c.Role == raft.Leader {
		return
	}
	t, deadline, bound := &c.timer, c.after.deadline, time.Duration(0)
	if c.damage == nil {
		bound = c.promise.end()
	}
	earliest, latest := max(t.start+t.shortest, bound), max(t.start+t.longest, bound)
	switch readsWait := len(c.reads.waiting) > 0; {
	case deadline > latest || deadline < earliest && !readsWait:
		c.fail("would wait %v for a leader, and should wait from %v to %v", deadline-c.now, earliest-c.now, latest-c.now)
	case deadline > bound && !readsWait:
		t.shortest, t.longest = deadline-t.start, deadline-t.start
	}
}
