package raft

import (
	"math"
	"time"
)

// With two members in one region and a third far away, each commit takes a long round trip while the far one leads, and
// it leads after every third failover. So a leader hands over if entries would take clearly less time with another
// leader. It waits before it does, because a link may be slow for a moment. The new leader does not do the same for
// a while, so that leadership does not wander. Elections don't know of this: no vote is refused or delayed for it.

const (
	slowFor     = time.Minute           // how long another member must have been the faster leader
	settledFor  = 5 * time.Minute       // how long after a transfer leadership is not handed to a faster member
	clearlyLess = 10 * time.Millisecond // by how much an entry must take less, and also less than half
)

// transferToFaster hands leadership over when another member would have been clearly faster for long enough.
func (n *Node) transferToFaster() {
	l := n.lead
	own := n.commitTime(n.id)
	best, fastest := ID(0), own
	for i := range l.peers {
		p := &l.peers[i]
		if t := n.commitTime(p.id); t < fastest && n.canTakeOver(p) {
			best, fastest = p.id, t
		}
	}
	switch clearly := own < math.MaxInt64 && own-fastest > clearlyLess && own > 2*fastest; {
	case !clearly:
		l.slowerSince = 0
	case l.slowerSince == 0:
		l.slowerSince = n.now
	case n.now >= l.slowerSince+slowFor && n.now >= l.settledUntil && l.transfer == nil:
		l.slowerSince = 0
		// If this member does not take over, another one is next: its disk may hang while it answers.
		l.peer(best).transferBackoffUntil = n.now + 2*slowFor
		n.startTransfer(best, reasonFaster)
	}
}

// canTakeOver tells whether a follower can become leader now.
func (n *Node) canTakeOver(p *peer) bool {
	return position(n.members().Members, p.id) >= 0 && !n.members().joint() && n.recentlyActive(p) && !n.inTransferBackoff(p) && !p.diskFull
}

// commitTime is how long an entry takes to reach a quorum with this leader. The leader's disk, the links and the
// followers' disks work at the same time. If something is not known, it is as long as can be.
func (n *Node) commitTime(leader ID) time.Duration {
	return math.MaxInt64 - time.Duration(n.quorumValue(func(n *Node, id ID) uint64 {
		trip, known := n.roundTripOf(leader, id)
		if !known {
			return 0
		}
		return uint64(math.MaxInt64 - trip - n.syncOf(id))
	}))
}

// roundTripOf is the round trip between two members.
func (n *Node) roundTripOf(a, b ID) (trip time.Duration, known bool) {
	if b == n.id {
		a, b = b, a
	}
	if a == b {
		return 0, true
	}
	if a == n.id {
		if l := n.linkTo(b); l != nil {
			return l.roundTrips.median(), true
		}
	} else if l := n.linkTo(a); l != nil {
		for _, r := range l.reportedTrips {
			if r.Member == b {
				return r.Time, true
			}
		}
	}
	return 0, false
}

// syncOf is how long a record usually takes on a member's disk. Zero: not known.
func (n *Node) syncOf(id ID) time.Duration {
	if id == n.id {
		return n.measured.syncs.median()
	}
	if l := n.linkTo(id); l != nil {
		return l.sync
	}
	return 0
}
