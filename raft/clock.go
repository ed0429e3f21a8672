package raft

import "time"

// advance moves the node's own clock to now. At a leader it also advances cluster time, by at most one heartbeat
// interval. Otherwise a leader that was stopped for a minute would count that minute, and expire every session whose
// renewals wait unread in its sockets.
func (n *Node) advance(now time.Duration) {
	if now < n.now {
		fail("the clock falls from %v to %v", n.now, now)
	}
	if n.role == Leader {
		n.lead.clock += min(now-n.now, n.config.Heartbeat)
	}
	n.now = now
}

// Clock returns the cluster time. On a leader this is the time that a new entry would get now; on any other member it
// is the time of the last entry in its log.
func (n *Node) Clock() time.Duration {
	if n.role == Leader {
		return n.lead.clock
	}
	return n.log.time(n.log.last())
}
