package protocol

import (
	"slices"
	"time"

	"lockd/raft"
)

// docs/raft.md, "Reads".

// maxRounds is how many rounds may be unconfirmed before further reads wait for the next heartbeat.
const maxRounds = 8

// leaderRead is a read of the leader, or a follower's request, that waits for a round and for a commit.
type leaderRead struct {
	id, round uint64
	index     raft.Index
}

func (c *Checker) newLeaderRead(id uint64) leaderRead {
	c.lead.wantsRound = true
	return leaderRead{id, c.lead.round + 1, max(c.Commit, c.lead.first)}
}

func (c *Checker) onReadIndex(from raft.ID, m *raft.ReadIndex) {
	switch f := c.lead.follower(from); {
	case f == nil:
	case m.Lease && c.useLease():
		c.answerRead(from, m.Ask, c.Commit)
	case len(f.reads) < c.config.MaxInflight:
		f.reads = append(f.reads, c.newLeaderRead(m.Ask))
	}
}

func (c *Checker) answerRead(to raft.ID, ask uint64, index raft.Index) {
	c.send(to, &raft.ReadIndexReply{Term: c.Term, Ask: ask, Index: index, Leased: c.now < c.lead.leases.end, Last: c.Last})
}

func (c *Checker) confirmedRound() uint64 {
	return reachedByQuorum(c, c.lead.round, func(f *follower) uint64 { return f.round })
}

// startRound begins one round for all reads that have come since the last one.
func (c *Checker) startRound() {
	if l := c.lead; l.wantsRound && (l.heartbeats || l.round < c.confirmedRound()+maxRounds) {
		l.wantsRound, l.heartbeats = false, true
		l.round++
		c.releaseReads()
	}
}

func (c *Checker) releaseReads() {
	l := c.lead
	ready := func(reads []leaderRead) bool {
		return len(reads) > 0 && reads[0].round <= c.confirmedRound() && reads[0].index <= c.Commit
	}
	for ; ready(l.reads); l.reads = l.reads[1:] {
		c.expected.reads = append(c.expected.reads, raft.Read{ID: l.reads[0].id, Index: l.reads[0].index})
	}
	for _, f := range l.followers {
		for ; ready(f.reads); f.reads = f.reads[1:] {
			c.answerRead(f.ID, f.reads[0].id, f.reads[0].index)
		}
	}
}

// followerReads are the reads at a follower. Its requests count from 1 here, and from a drawn number at the node.
type followerReads struct {
	waiting  []followerRead
	requests uint64
	offset   uint64 // of the node's numbers
	term     raft.Term
	due      time.Duration // when the last request is taken for lost
}

type followerRead struct {
	id, request uint64 // the first request that can confirm it
	by          raft.Confirmation
	since       time.Duration
	index       raft.Index // zero: it is not confirmed
}

// isNumber reports whether a request has the right number. The first one may have any.
func (q *followerReads) isNumber(count, number uint64) bool {
	if count == 1 {
		q.offset = number - 1
	}
	return number == q.offset+count && q.offset != 0
}

func (q *followerReads) unconfirmed() bool {
	return slices.ContainsFunc(q.waiting, func(r followerRead) bool { return r.index == 0 })
}

func (c *Checker) onReadIndexReply(m *raft.ReadIndexReply) {
	q := &c.reads
	if m.Ask <= q.offset || m.Ask > q.offset+q.requests {
		return // it answers an earlier process
	}
	if !m.Leased {
		c.promise.inherited = 0
	}
	c.limitClaim(m.Last)
	index := m.Index
	for i := range q.waiting {
		r := &q.waiting[i]
		if index = max(index, r.index); r.index == 0 && q.offset+r.request <= m.Ask {
			r.index = index
		}
	}
}

// serveFollowerReads serves the reads that are confirmed and committed, refuses those that have no leader or have
// waited for an election timeout, and asks for the others.
func (c *Checker) serveFollowerReads() {
	q, follows := &c.reads, c.Role == raft.Follower && c.Leader != 0
	for ; len(q.waiting) > 0 && q.waiting[0].index != 0 && q.waiting[0].index <= c.Commit; q.waiting = q.waiting[1:] {
		c.expected.reads = append(c.expected.reads, raft.Read{ID: q.waiting[0].id, Index: q.waiting[0].index})
	}
	for ; len(q.waiting) > 0 && (!follows || c.now >= q.waiting[0].since+c.measured.timeout); q.waiting = q.waiting[1:] {
		c.expected.refused = append(c.expected.refused, q.waiting[0].id)
	}
	// A restarted node also asks whether its promises still bind it, and a damaged one where the log ends.
	wants := q.unconfirmed() || c.now < c.promise.inherited || c.damage != nil
	unasked := slices.ContainsFunc(q.waiting, func(r followerRead) bool { return r.request > q.requests })
	if follows && wants && (unasked || q.term != c.Term || c.now >= q.due) {
		q.requests, q.term, q.due = q.requests+1, c.Term, c.now+c.config.Heartbeat+c.measured.roundTrip
		needsRound := slices.ContainsFunc(q.waiting, func(r followerRead) bool { return r.index == 0 && r.by == raft.ByRound })
		c.send(c.Leader, &raft.ReadIndex{Term: c.Term, Ask: q.requests, Lease: q.unconfirmed() && !needsRound})
	}
	if len(q.waiting) > 0 && c.after.deadline > q.waiting[0].since+c.after.ElectionTimeout || q.unconfirmed() && c.after.deadline > q.due {
		c.fail("would let a read wait for %v, and neither ask for it again nor refuse it", c.after.deadline-c.now)
	}
}
