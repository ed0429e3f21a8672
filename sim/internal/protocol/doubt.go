package protocol

import (
	"slices"

	"lockd/raft"
)

// docs/raft.md, "A lost vote": the node abstains until every other voter of the newest committed membership has told
// this very process its term.

type doubt struct {
	nonce   uint64 // zero: the node has not asked yet
	answers []termAnswer
}

type termAnswer struct {
	from raft.Member
	*raft.TermReply
}

// isNonce reports whether a TermQuery has the right nonce: none, unless the node abstains, and then always the same.
func (c *Checker) isNonce(nonce uint64) bool {
	if c.doubt == nil {
		return nonce == 0
	}
	if c.doubt.nonce == 0 {
		c.doubt.nonce = nonce
	}
	return nonce != 0 && nonce == c.doubt.nonce
}

// queryTerms asks all known nodes, and the voters of which only an answer has told.
func (c *Checker) queryTerms() {
	c.restartTimer()
	query, members := &raft.TermQuery{Term: c.Term}, c.membership.All()
	c.sendToOthers(c.lastKnown, query)
	for _, a := range c.doubt.answers {
		c.sendToOthers(slices.DeleteFunc(slices.Clone(votersOf(a.Membership)), func(m raft.Member) bool { return hasID(members, m.ID) }), query)
	}
}

func (c *Checker) receiveAbstaining(from raft.Member, message raft.Message) {
	switch m := message.(type) {
	case *raft.TermReply:
		if m.Nonce != 0 && m.Nonce == c.doubt.nonce {
			c.onTermReply(termAnswer{from, m})
		}
	case *raft.Fetch:
		c.onFetch(from.ID, m)
	case *raft.SnapshotRequest:
		c.onSnapshotRequest(from.ID, m)
	case *raft.Append, *raft.Chunk:
		if !hasID(c.membership.All(), from.ID) {
			c.send(from.ID, &raft.TermQuery{Term: c.Term})
		}
	}
}

func (c *Checker) onTermReply(answer termAnswer) {
	d := c.doubt
	d.answers = append(slices.DeleteFunc(d.answers, func(a termAnswer) bool { return a.from == answer.from }), answer)
	membership := d.newestCommitted()
	if membership == nil {
		return
	}
	asked := votersOf(*membership)
	if len(asked) == 1 && asked[0].ID == c.self.ID { // it alone may have known that a learner votes
		asked = membership.All()
	}
	if len(c.unanswered(asked)) > 0 {
		return
	}
	highest := c.Term
	for _, a := range d.answers {
		highest = max(highest, a.Term)
	}
	c.doubt, c.Doubt = nil, false
	c.stepDown(highest + raft.TermGap)
	c.damage.claim = raft.Position{Index: c.Last + 1, Term: c.Term}
}

// newestCommitted returns the newest membership that an answer calls committed. It is nil if there is none, or if one
// of its own voters tells of a newer one.
func (d *doubt) newestCommitted() *raft.Membership {
	var newest *raft.TermReply
	for _, a := range d.answers {
		if a.Settled && len(a.Membership.Members) > 0 && (newest == nil || a.Since > newest.Since) {
			newest = a.TermReply
		}
	}
	if newest == nil || slices.ContainsFunc(d.answers, func(a termAnswer) bool {
		return a.Since > newest.Since && hasNode(votersOf(newest.Membership), a.from)
	}) {
		return nil
	}
	return &newest.Membership
}

func (c *Checker) unanswered(members []raft.Member) (ids []raft.ID) {
	for _, m := range members {
		if m.ID != c.self.ID && !slices.ContainsFunc(c.doubt.answers, func(a termAnswer) bool { return sameNode(a.from, m) }) {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

func (c *Checker) awaitedVoters() []raft.ID {
	if c.doubt == nil {
		return nil
	}
	if membership := c.doubt.newestCommitted(); membership != nil {
		return c.unanswered(votersOf(*membership))
	}
	return c.unanswered(votersOf(c.membership))
}

// onRolledBack is the rule for a node that is told that its disk is an old copy. It takes back the answers that it has
// not sent yet.
func (c *Checker) onRolledBack() {
	c.Role, c.Leader, c.incoming = raft.Follower, 0, nil
	c.disk.held, c.disk.hardState, c.disk.marked = nil, true, true
	c.abstainAfterRollback()
	c.queryTerms()
}

func (c *Checker) abstainAfterRollback() {
	if c.damage == nil {
		c.damage = &damagedLog{claim: c.after.end()}
	}
	c.doubt, c.Doubt = &doubt{}, true
}
