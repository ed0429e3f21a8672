package protocol

import (
	"cmp"
	"math"
	"time"

	"lockd/raft"
)

// docs/raft.md, "Handing over".

const (
	passedOverFor = 10                    // election timeouts, after a follower was told to campaign and did not win
	slowFor       = time.Minute           // for how long another leader must have been faster
	settledFor    = 5 * time.Minute       // for how long a leader by transfer does not look for a faster one
	clearlyLess   = 10 * time.Millisecond // by how much another leader must be faster, and also twice as fast
)

// transfers are a leader's. The target of the present one is Checker.Transfer.
type transfers struct {
	givenUpAt                 time.Duration
	ordered                   bool // the target was told to campaign
	slowerSince, settledUntil time.Duration
}

func (c *Checker) startTransfer(to raft.ID) {
	c.Transfer, c.lead.transfers.givenUpAt, c.lead.transfers.ordered = to, c.now+c.measured.electionTime, false
}

// bestTarget returns the first of the best voters that stay, or nil. It matters most that a voter answers, then that it
// has not failed to take over lately, then that its disk has free space, and last how much of the log it has.
func (c *Checker) bestTarget() (best *follower) {
	rank := func(f *follower) (rank int) {
		for _, good := range [...]bool{c.isActive(f), c.now >= f.passedOver, !f.full} {
			if rank *= 2; good {
				rank++
			}
		}
		return rank
	}
	for _, f := range c.lead.followers {
		if hasID(c.membership.Members, f.ID) && (best == nil || cmp.Or(cmp.Compare(rank(f), rank(best)), cmp.Compare(f.match, best.match)) > 0) {
			best = f
		}
	}
	return best
}

// orderCampaign tells the target when it has the whole log and all is committed, and again with each heartbeat.
func (c *Checker) orderCampaign() {
	l := c.lead
	if c.Transfer != 0 && c.Commit == c.Last && l.follower(c.Transfer).match == c.Last && (!l.transfers.ordered || l.heartbeats) {
		l.transfers.ordered, l.leases.void = true, true
		c.send(c.Transfer, &raft.TimeoutNow{Term: c.Term})
	}
}

// expireTransfer gives up a transfer that has taken as long as an election may. A removed leader steps down then.
func (c *Checker) expireTransfer() {
	if c.Transfer == 0 || c.now < c.lead.transfers.givenUpAt {
		return
	}
	if f := c.lead.follower(c.Transfer); c.lead.transfers.ordered {
		f.passedOver = max(f.passedOver, c.now+passedOverFor*c.measured.timeout)
	}
	if c.Transfer = 0; c.isRemoved() {
		c.stepDown(c.Term)
	}
}

func (c *Checker) transferFromStalledDisk() {
	syncing, to := c.syncing(), c.bestTarget()
	if c.Transfer == 0 && syncing >= c.config.ElectionTimeout/2 && to != nil && c.isActive(to) && c.now >= to.passedOver &&
		to.match > c.disk.stable && syncing >= 3*cmp.Or(c.syncOf(to.ID), c.syncOf(c.self.ID)) {
		c.startTransfer(to.ID)
	}
}

func (c *Checker) transferToFaster() {
	t, own := &c.lead.transfers, c.commitTime(c.self.ID)
	var best *follower
	fastest := own
	for _, f := range c.lead.followers {
		able := hasID(c.membership.Members, f.ID) && !c.membership.Joint() && c.isActive(f) && c.now >= f.passedOver && !f.full
		if takes := c.commitTime(f.ID); able && takes < fastest {
			best, fastest = f, takes
		}
	}
	switch {
	case own == math.MaxInt64 || own-fastest <= max(clearlyLess, fastest):
		t.slowerSince = 0
	case t.slowerSince == 0:
		t.slowerSince = c.now
	case c.now >= max(t.slowerSince+slowFor, t.settledUntil) && c.Transfer == 0:
		t.slowerSince, best.passedOver = 0, c.now+2*slowFor
		c.startTransfer(best.ID)
	}
}

// commitTime returns how long an entry would take to be durable at a quorum under a leader.
func (c *Checker) commitTime(leader raft.ID) time.Duration {
	return -reached(&c.membership, func(id raft.ID) time.Duration {
		if trip, known := c.roundTrip(leader, id); known {
			return -trip - c.syncOf(id)
		}
		return -math.MaxInt64
	})
}
