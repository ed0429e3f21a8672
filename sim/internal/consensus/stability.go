package consensus

import (
	"time"

	"lockd/raft"
	"lockd/sim/internal/probe"
)

// A healthy leader keeps its post. Clients get no answers during an election, so each one needs a reason: there was
// trouble with the leader, its disk, its clock or its links to a majority. Or the leader hands over to a member that
// does better, because that member's disk is faster or its way to a majority is shorter. The judge checks this whenever
// a term begins.

// SettleTime is how long there must have been no trouble before a new term needs a reason. After a fault the members
// need some time to elect a leader, and to measure how fast they are.
const SettleTime = 20 * time.Second

// A Candidate is a member that might lead, with the members that could acknowledge its entries.
type Candidate struct {
	Place   int
	Reaches []bool // by place, including its own
}

// leadership is the newest term that has had a leader.
type leadership struct {
	leader Member // nil: it stopped leading, and had a reason
	term   raft.Term
}

// NoteDisturbance notes trouble that concerns no single member or link, after which a new term needs no reason.
func (j *Judge) NoteDisturbance() { j.disturbedAt = j.env.Now() }

// noteTerm checks that a member is the first to enter a term.
func (j *Judge) noteTerm(m Member, term raft.Term) {
	// Otherwise that leader was already checked when the last term began.
	leads := j.leadership.leader != nil && j.leadership.term == j.highestTerm
	j.highestTerm = term
	switch {
	case m.Node().Role() == raft.Follower:
		j.disturbedAt = j.env.Now() // the member has lost its vote, and leaps over all terms in which it may have voted
	case leads && j.Healthy(j.leadership.leader):
		j.CheckReplacement(m, term)
	}
}

// noteLeadershipEnd forgets a leader that had a reason to stop leading. If nobody can be elected for a while, that
// reason is long past when the next term begins.
func (j *Judge) noteLeadershipEnd(m Member) {
	if j.leadership.leader == m && !j.Healthy(m) {
		j.leadership.leader = nil
	}
}

// CheckReplacement checks a member that campaigns although the leader is healthy.
func (j *Judge) CheckReplacement(m Member, term raft.Term) {
	j.env.CountChecked(probe.Replacements)
	leader := j.leadership.leader
	switch told := j.view(m).toldToCampaign == j.leadership.term; {
	case !told && j.missedElection(m, leader):
		return
	case !told:
		j.fail(Stability, "server %d campaigns in term %d, and nothing was wrong with server %d, which led term %d, for %v",
			m.ID(), term, leader.ID(), j.leadership.term, SettleTime)
	case !j.doesBetter(m, leader):
		j.fail(Stability, "server %d hands over to server %d, which does no better, and nothing was wrong with it for %v", leader.ID(), m.ID(), SettleTime)
	}
	j.observer.Reached(BetterMemberLeads)
}

// missedElection reports whether a member has restarted lately, and the leader is so new that a majority may not have
// heard it yet. Such a member has measured no links, and does not wait as long as the others do.
func (j *Judge) missedElection(m, leader Member) bool {
	const longestRoundTrip = time.Second
	return j.stoppedLately(m) && j.env.Now() < j.view(leader).ledSince+longestRoundTrip
}

func (j *Judge) stoppedLately(m Member) bool {
	stopped := j.view(m).stoppedAt
	return stopped != 0 && !j.quietSince(stopped)
}

// doesBetter reports whether a member is a faster leader with the members that the leader may have counted on. One with
// mild trouble may still make another one faster, and the measurements of one that has just stopped are still in use.
// The leader's way to a majority may lead around links that have had trouble. The one between the two works for both,
// or for neither.
func (j *Judge) doesBetter(m, leader Member) bool {
	for _, counts := range [...]func(Member) bool{
		func(other Member) bool { return j.quietSince(other.LastTrouble(j.env.Now())) },
		func(other Member) bool { return other.Node() != nil },
		func(other Member) bool { return other.Node() != nil || j.stoppedLately(other) },
	} {
		for _, linked := range [...]bool{false, true} {
			successor, incumbent := Candidate{Place: place(m)}, Candidate{Place: place(leader)}
			for _, other := range j.members {
				successor.Reaches = append(successor.Reaches, counts(other) && (linked || other != leader || j.hasQuietLink(m, leader)))
				incumbent.Reaches = append(incumbent.Reaches, counts(other) && (linked && other == m || j.hasQuietLink(leader, other)))
			}
			if j.config.Better(successor, incumbent) {
				return true
			}
		}
	}
	return false
}

// Healthy reports whether there was no trouble lately with a leader, its links to a majority, and the members at their
// ends. A leader acts by the newest membership in its log, committed or not: each one that it may have there must have
// such a majority.
func (j *Judge) Healthy(leader Member) bool {
	if !j.quietSince(j.disturbedAt) || !j.quietSince(leader.LastTrouble(j.env.Now())) || !j.reaches(leader, j.memberships.last().membership) {
		return false
	}
	for _, p := range j.memberships.proposed {
		if !j.reaches(leader, p.membership) {
			return false
		}
	}
	return true
}

func (j *Judge) hasQuietLink(a, b Member) bool {
	return a == b || j.quietSince(max(j.env.Network.LastTrouble(place(a), place(b)), j.env.Network.LastTrouble(place(b), place(a))))
}

// quietSince reports whether the last trouble is so long ago that a new term needs a reason.
func (j *Judge) quietSince(trouble time.Duration) bool { return trouble+SettleTime <= j.env.Now() }

// reaches reports whether there was no trouble lately between a leader and a majority of a membership. While there are
// two majorities, there is always some.
func (j *Judge) reaches(leader Member, membership raft.Membership) bool {
	healthy := 0
	for _, voter := range membership.Members {
		other := j.members[voter.ID-1]
		if other == leader || j.quietSince(other.LastTrouble(j.env.Now())) && j.hasQuietLink(leader, other) {
			healthy++
		}
	}
	return len(membership.Former) == 0 && 2*healthy > len(membership.Members)
}
