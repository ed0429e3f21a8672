package protocol

import (
	"slices"
	"time"

	"lockd/raft"
)

// A change of the voters goes through a joint membership, which the leader leaves by itself. An added node is a learner
// until it has received all entries of a round in less time than an election may take (docs/raft.md, "Learners").

// change makes a change of the membership, or returns why the leader must refuse it.
func (c *Checker) change(change raft.Change) error {
	switch {
	case c.Commit < c.lead.first:
		return raft.ErrNoCommitYet
	case c.membership.Joint() || c.Since > c.Commit:
		return raft.ErrChanging
	}
	next, err := changed(c.membership, change)
	if err != nil {
		return err
	}
	if !isQuorum(&next, func(id raft.ID) bool { f := c.lead.follower(id); return id == c.self.ID || f.answered && c.isActive(f) }) {
		return raft.ErrQuiet
	}
	c.appendMembership(next)
	return nil
}

// changed returns the membership that a change leads to.
func changed(m raft.Membership, change raft.Change) (raft.Membership, error) {
	removed := func(node raft.Member) bool { return slices.Contains(change.Remove, node.ID) }
	var added []raft.Member
	for _, node := range change.Add {
		if all := m.All(); hasNode(all, node) && !slices.Contains(all, node) && !removed(node) {
			m = relocated(m, node)
		} else {
			added = append(added, node)
		}
	}
	if slices.ContainsFunc(change.Remove, func(id raft.ID) bool { return !hasID(m.All(), id) }) {
		return m, raft.ErrNotInside
	}
	voters, learners := slices.DeleteFunc(slices.Clone(m.Members), removed), slices.DeleteFunc(slices.Clone(m.Learners), removed)
	for _, id := range change.Promote {
		at := slices.IndexFunc(learners, func(node raft.Member) bool { return node.ID == id })
		if at < 0 {
			return m, raft.ErrNoLearner
		}
		voters = append(voters, learners[at])
		learners = slices.Delete(learners, at, at+1)
	}
	for _, node := range added {
		if hasID(m.All(), node.ID) || hasID(learners, node.ID) {
			return m, raft.ErrKnownMember
		}
		learners = append(learners, node)
	}
	return successor(m.Members, voters, learners)
}

func successor(former, voters, learners []raft.Member) (raft.Membership, error) {
	slices.SortFunc(voters, byID)
	slices.SortFunc(learners, byID)
	next := raft.Membership{Members: voters, Learners: learners}
	switch {
	case len(voters) == 0:
		return next, raft.ErrNobodyVotes
	case len(voters)+len(learners) > raft.MaxMembers:
		return next, raft.ErrTooMany
	case !slices.Equal(voters, former):
		next.Former = former
	}
	return next, nil
}

// relocated returns a membership that is not joint with a new address for one of its nodes.
func relocated(m raft.Membership, node raft.Member) raft.Membership {
	m.Members, m.Learners = slices.Clone(m.Members), slices.Clone(m.Learners)
	for _, list := range [...][]raft.Member{m.Members, m.Learners} {
		if at := slices.IndexFunc(list, func(old raft.Member) bool { return old.ID == node.ID }); at >= 0 {
			list[at] = node
		}
	}
	return m
}

func (c *Checker) appendMembership(m raft.Membership) {
	c.Last++
	c.membership, c.Since = m, c.Last
	c.updateFollowers()
}

// advanceChange leaves a joint membership that is committed. A leader that no longer votes hands over.
func (c *Checker) advanceChange() {
	switch {
	case c.Since > c.Commit:
	case c.membership.Joint():
		c.appendMembership(raft.Membership{Members: c.membership.Members, Learners: c.membership.Learners})
	case c.isRemoved() && c.Transfer == 0:
		c.startTransfer(c.bestTarget().ID)
	}
}

func (c *Checker) isRemoved() bool {
	return c.Since <= c.Commit && !hasNode(votersOf(c.membership), c.self)
}

// catchUp is the present round of a learner.
type catchUp struct {
	target     raft.Index
	began      time.Duration
	slowRounds int
}

// slow reports whether the leader has given up promoting the learner by itself.
func (s *catchUp) slow() bool {
	const maxSlowRounds = 10
	return s != nil && s.slowRounds >= maxSlowRounds
}

func (c *Checker) trackCatchUp(f *follower) {
	s := f.catchUp
	if s == nil || s.slow() || f.match < s.target {
		return
	}
	took := c.now - s.began
	s.target, s.began = c.Last, c.now
	if took >= c.measured.electionTime {
		s.slowRounds++
	} else if c.Transfer == 0 {
		_ = c.change(raft.Change{Promote: []raft.ID{f.ID}}) // if it is refused, the next answer tries again
	}
}
