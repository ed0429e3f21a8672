package raft

import (
	"math/rand/v2"
	"slices"
	"time"
)

// followerReads are the reads that a follower serves itself (thesis §6.4). It asks its leader up to where the log was
// committed when they began, the leader confirms that it still leads, and the follower serves them when it has applied
// as far.
//
// Each request has a number. The answer confirms the reads that began before that request was sent, and no later ones:
// a delayed answer says nothing about what was committed since.
//
// Invariants: the request numbers of the reads never fall; answered reads come first, and their indexes never fall.
type followerReads struct {
	reads        []followerRead
	firstRequest uint64        // number of the first request; zero: there was none
	lastRequest  uint64        // number of the last request
	term         Term          // of the last request: another leader must be asked again
	due          time.Duration // when the last request is taken for lost
}

// followerRead waits for an answer to its request or a later one, and then until index is committed here.
type followerRead struct {
	id      uint64
	request uint64
	by      Confirmation
	index   Index         // zero: not answered
	since   time.Duration // when it began
}

// drawFirstRequest draws the number of the first request. Otherwise a member that was restarted within a term could
// take an answer to its earlier process for its own, and serve an outdated state.
func (q *followerReads) drawFirstRequest(random rand.Source) {
	if q.firstRequest == 0 {
		q.firstRequest = 1 + random.Uint64()>>1
		q.lastRequest = q.firstRequest - 1
	}
}

// addFollowerRead queues a read for the next request.
func (n *Node) addFollowerRead(id uint64, by Confirmation) {
	q := &n.followerReads
	q.drawFirstRequest(n.config.Random)
	q.reads = append(q.reads, followerRead{id: id, request: q.lastRequest + 1, by: by, since: n.now})
}

// onReadIndexReply takes the leader's answer, if it is to a request of this process.
func (n *Node) onReadIndexReply(m *ReadIndexReply) {
	q := &n.followerReads
	if m.Ask < q.firstRequest || m.Ask > q.lastRequest {
		return
	}
	if !m.Leased {
		n.restartGraceUntil = 0
	}
	n.limitClaim(m.Last)
	if n.logIntact() && n.log.matches(m.Index, m.Term) {
		n.commitTo(m.Index) // after an answer by the lease, the next Append may be a heartbeat away
	}
	// An older request that reached the leader late is answered with a later index. Reads are served in order, so those
	// behind it wait as well.
	index := m.Index
	for i := range q.reads {
		if r := &q.reads[i]; r.index != 0 {
			index = max(index, r.index)
		} else if r.request <= m.Ask {
			r.index = index
		}
	}
}

// serveFollowerReads serves the reads whose index is committed, refuses those that waited too long, and sends a request
// for the others.
func (n *Node) serveFollowerReads() {
	q := &n.followerReads
	for len(q.reads) > 0 && q.reads[0].index != 0 && q.reads[0].index <= n.commit {
		n.reads = append(n.reads, Read{ID: q.reads[0].id, Index: q.reads[0].index})
		q.reads = q.reads[1:]
	}
	lost := n.role != Follower || n.leader == 0
	for len(q.reads) > 0 && (lost || n.now >= q.reads[0].since+n.ElectionTimeout()) {
		n.refused = append(n.refused, q.reads[0].id)
		q.reads = q.reads[1:]
	}
	if !lost && n.mustAskLeader() {
		q.drawFirstRequest(n.config.Random)
		q.lastRequest, q.term, q.due = q.lastRequest+1, n.term, n.now+n.config.Heartbeat+n.measured.roundTrip
		n.outbox = append(n.outbox, n.envelope(n.leader, &ReadIndex{Term: n.term, Ask: q.lastRequest, Lease: q.byLease()}))
	}
}

// mustAskLeader tells whether a request is due. One serves all reads that wait. A member that was restarted also asks
// whether it may have promised anything, and one with a damaged log how far its log can have reached.
func (n *Node) mustAskLeader() bool {
	q := &n.followerReads
	waits := q.unanswered()
	switch {
	case !waits && n.now >= n.restartGraceUntil && n.logIntact():
		return false
	case waits && q.reads[len(q.reads)-1].request > q.lastRequest:
		return true
	}
	return n.term != q.term || n.now >= q.due
}

// unanswered tells whether a read waits for an answer.
func (q *followerReads) unanswered() bool {
	return len(q.reads) > 0 && q.reads[len(q.reads)-1].index == 0
}

// byLease tells whether a lease is enough for all reads that wait for an answer.
func (q *followerReads) byLease() bool {
	return q.unanswered() && !slices.ContainsFunc(q.reads, func(r followerRead) bool { return r.index == 0 && r.by == ByRound })
}

// followerReadDeadline is when a request is repeated or a read is refused. There must be reads.
func (n *Node) followerReadDeadline() time.Duration {
	q := &n.followerReads
	due := q.reads[0].since + n.ElectionTimeout()
	if q.unanswered() {
		due = min(due, q.due)
	}
	return due
}

func (n *Node) checkFollowerReads() {
	reads := n.followerReads.reads
	for i := 1; i < len(reads); i++ {
		before, r := reads[i-1], reads[i]
		assert(before.request <= r.request && before.since <= r.since, "read %d overtakes read %d on its way to the leader", r.id, before.id)
		assert(r.index == 0 || before.index != 0 && before.index <= r.index, "read %d is answered before read %d", r.id, before.id)
	}
}
