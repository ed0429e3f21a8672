package raft

import "time"

// A member that is paused, or whose link stalls, answers late as well. If that were taken for distance, one machine
// that swaps would slow down the failover of all the healthy ones. The difference shows in the next round trip: a
// member that has just answered is running, so it answers a further Ping as fast as its link allows.

// measureTrip records the round trip of the Ping that was sent at the time sent. If a pause may have prolonged it, the
// Ping is repeated at once, and the repetition counts instead.
func (n *Node) measureTrip(l *measuredLink, sent time.Duration) {
	switch trip := n.now - sent; {
	case sent == l.repeated || l.roundTrips.count == 0 || !n.outlier(l.member, trip):
		l.roundTrips.add(trip)
	case sent > l.repeated: // earlier Pings have waited for the end of the same pause
		l.repeated = n.now
		n.sendPing(l.member)
	}
}

// outlier reports whether a round trip to a member would raise the election timeout, and is more than twice as long as
// those of a quorum without that member. If there is no such quorum, the cluster has to wait for the member, whatever
// delays it.
func (n *Node) outlier(member ID, trip time.Duration) bool {
	if tripsInTimeout*trip <= n.config.ElectionTimeout {
		return false
	}
	faster := ballot{granted: []ID{n.id}}
	for i := range n.measured.links {
		if l := &n.measured.links[i]; l.member != member && n.fresh(l) && 2*l.roundTrips.latest() < trip {
			faster.count(l.member, true)
		}
	}
	return faster.won(n.members())
}
