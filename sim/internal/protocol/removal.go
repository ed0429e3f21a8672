package protocol

import (
	"slices"

	"lockd/raft"
)

// docs/raft.md, "Removed members": a node that belongs to no possible membership is told the committed one. It believes
// that unless its own log knows better, and then does not campaign for a while.

const removalRetry = 10 // election timeouts

// known returns the nodes of the committed membership, of all later ones, and of those after a hole.
func (c *Checker) known() (known []raft.Member) {
	for _, membership := range c.after.possibleMemberships() {
		for _, m := range membership.All() {
			if at := slices.IndexFunc(known, func(k raft.Member) bool { return sameNode(k, m) }); at >= 0 {
				known[at] = m
			} else {
				known = append(known, m)
			}
		}
	}
	for _, m := range c.membersAfterHole() {
		if !hasNode(known, m) {
			known = append(known, m)
		}
	}
	slices.SortStableFunc(known, byID)
	return known
}

func (c *Checker) membersAfterHole() (members []raft.Member) {
	if c.damage == nil {
		return nil
	}
	for _, r := range c.damage.runs {
		for _, membership := range membershipsIn(r.entries) {
			members = append(members, membership.All()...)
		}
	}
	return members
}

// checkKnown checks whom the node knows, and that it tells its caller when that changes, and only when it may have.
func (c *Checker) checkKnown(out *raft.Output) {
	b, a := &c.before, &c.after
	if !out.Membership && b.Commit == a.Commit && b.end() == a.end() && b.Hole == a.Hole && a.intact() {
		return
	}
	known, before := c.node.Known(), c.lastKnown
	c.lastKnown = known
	switch want := c.known(); {
	case !slices.Equal(known, want):
		c.fail("knows the nodes %v, and should know %v", known, want)
	case !out.Membership && b.intact() && !slices.Equal(known, before):
		c.fail("knows other nodes than before, and does not say so")
	case out.Membership && b.intact() && b.Since <= b.Commit && a.Since == b.Since && out.Install == nil && c.disk.written > 1:
		c.fail("says that the membership has changed, and it has not")
	}
}

func (c *Checker) tellRemoved(node raft.Member) {
	committed, since := c.before.snapshot.Membership, c.before.snapshot.Index
	for _, e := range c.before.slice(since+1, c.Commit) {
		if e.Kind == raft.KindMembers {
			committed, since = c.before.membershipAt(e.Index), e.Index
		}
	}
	if !hasNode(c.lastKnown, node) && len(committed.Members) > 0 {
		c.sendWhenDurable(node.ID, &raft.TermReply{Term: c.Term, Since: since, Settled: true, Membership: committed})
	}
}

func (c *Checker) onMembership(m *raft.TermReply) {
	without := m.Settled && len(m.Membership.Members) > 0 && !belongs(&m.Membership, c.self)
	if without && !c.protectsLeader() && hasNode(c.lastKnown, c.self) && !c.addedAfter(m) {
		if c.Role != raft.Follower {
			c.stepDown(c.Term)
		}
		c.Leader, c.Removed = 0, m.Since
		c.noCampaignUntil = c.now + removalRetry*c.measured.timeout
	}
}

// addedAfter reports whether the node's log goes on from the membership in a reply to one that has the node again.
func (c *Checker) addedAfter(m *raft.TermReply) bool {
	return belongs(&c.membership, c.self) &&
		(m.Since <= c.Commit || m.Since <= c.Last && slices.EqualFunc(c.before.membershipAt(m.Since).All(), m.Membership.All(), sameNode))
}

// askMembership is what a node does that hears no leader, can't campaign and has nothing else to ask for.
func (c *Checker) askMembership() {
	if hasNode(c.lastKnown, c.self) {
		c.sendToOthers(c.lastKnown, &raft.TermQuery{Term: c.Term})
	}
}
