package protocol

import (
	"slices"
	"time"

	"lockd/raft"
)

// election is a node's part in elections.
type election struct {
	heardAt  time.Duration    // when it last heard a leader
	attempt  uint64           // of its last pre-vote
	answers  map[raft.ID]bool // the first one of each voter, in its pre-vote or election
	transfer bool             // its leader has asked for the election
}

func (c *Checker) stepDown(term raft.Term) {
	if term > c.Term {
		c.Term, c.Vote, c.Leader, c.disk.hardState = term, 0, 0, true
	}
	if c.lead != nil {
		c.endLeadership()
	}
	c.Role = raft.Follower
	c.restartTimer()
}

// follow is the rule for any message by which a leader asserts itself.
func (c *Checker) follow(leader raft.ID) {
	if c.Role != raft.Follower {
		c.stepDown(c.Term)
	}
	c.Leader, c.election.heardAt = leader, c.now
	c.extendTimer()
	c.Removed, c.noCampaignUntil = 0, 0
}

func (c *Checker) protectsLeader() bool {
	return c.lead != nil || c.now < c.promise.end() || c.Leader != 0 && c.now < c.election.heardAt+c.measured.timeout
}

// supports reports whether a candidate's log is up to date. A damaged log counts as it was.
func (c *Checker) supports(index raft.Index, term raft.Term) bool {
	own := c.before.end()
	if c.damage != nil {
		own = c.damage.claim
	}
	return !raft.Position{Index: index, Term: term}.Before(own)
}

// electable reports whether the node votes in a membership that is in force or may come back.
func (c *Checker) electable() bool {
	return slices.ContainsFunc(c.before.possibleMemberships(), func(m raft.Membership) bool { return hasNode(votersOf(m), c.self) })
}

func (c *Checker) stalled() bool { return c.syncing() >= c.measured.electionTime/2 }

func (c *Checker) mayCampaign() bool {
	return c.now >= c.noCampaignUntil && c.damage == nil && c.electable() && !c.stalled()
}

func (c *Checker) startPreVote() {
	e, end := &c.election, c.before.end()
	c.Role, c.Leader = raft.PreCandidate, 0
	c.restartTimer()
	e.attempt, e.answers = e.attempt+1, map[raft.ID]bool{}
	c.sendToOthers(votersOf(c.membership), &raft.PreVote{Term: c.Term, LastIndex: end.Index, LastTerm: end.Term, Attempt: e.attempt})
	c.onPreVoteReply(c.self.ID, &raft.PreVoteReply{Attempt: e.attempt, Granted: true})
}

// onPreVote answers a pre-vote. Of two nodes that ask at once, the one with the lower ID gives way, if it has heard
// lately that the other one hears it.
func (c *Checker) onPreVote(from raft.ID, m *raft.PreVote) {
	granted := m.Term >= c.Term && !c.protectsLeader() && c.supports(m.LastIndex, m.LastTerm)
	if granted && c.Role == raft.PreCandidate && from > c.self.ID && c.measured.roundTrip > 0 && hasID(votersOf(c.membership), from) && c.linkTo(from) != nil {
		c.stepDown(c.Term)
	}
	c.sendWhenDurable(from, &raft.PreVoteReply{Term: c.Term, Attempt: m.Attempt, Granted: granted})
}

func (c *Checker) onPreVoteReply(from raft.ID, m *raft.PreVoteReply) {
	if c.Role != raft.PreCandidate || m.Attempt != c.election.attempt {
		return
	}
	if won, _ := c.count(from, m.Granted); won {
		c.campaign(false)
	}
}

// count adds an answer, and reports whether a quorum has granted its vote, and whether none can any more.
func (c *Checker) count(voter raft.ID, granted bool) (won, lost bool) {
	answers := c.election.answers
	if _, answered := answers[voter]; !answered {
		answers[voter] = granted
	}
	mayGrant := func(id raft.ID) bool { granted, answered := answers[id]; return granted || !answered }
	return isQuorum(&c.membership, func(id raft.ID) bool { return answers[id] }), !isQuorum(&c.membership, mayGrant)
}

// campaign begins an election. The node's own vote counts when it is durable.
func (c *Checker) campaign(transfer bool) {
	end := c.before.end()
	c.Role, c.Term, c.Vote, c.Leader, c.disk.hardState = raft.Candidate, c.Term+1, c.self.ID, 0, true
	c.restartTimer()
	c.election.answers, c.election.transfer = map[raft.ID]bool{}, transfer
	for _, voter := range votersOf(c.membership) {
		if voter.ID != c.self.ID {
			c.sendWhenDurable(voter.ID, &raft.Vote{Term: c.Term, LastIndex: end.Index, LastTerm: end.Term, Transfer: transfer})
		}
	}
	c.sendWhenDurable(c.self.ID, &raft.VoteReply{})
}

func (c *Checker) onVote(from raft.ID, m *raft.Vote) {
	granted := c.Role == raft.Follower && c.Leader == 0 && (c.Vote == 0 || c.Vote == from) && c.supports(m.LastIndex, m.LastTerm)
	if granted {
		c.Vote, c.disk.hardState = from, c.disk.hardState || c.Vote != from
		c.restartTimer()
	}
	c.sendWhenDurable(from, &raft.VoteReply{Term: c.Term, Granted: granted})
}

func (c *Checker) onVoteReply(from raft.ID, granted bool) {
	if c.Role != raft.Candidate {
		return
	}
	if won, lost := c.count(from, granted); won {
		c.becomeLeader()
	} else if lost {
		c.stepDown(c.Term)
	}
}
