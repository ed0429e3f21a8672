package sim

import (
	"time"

	"lockd/lockfsm"
	"lockd/raft"
)

// A healthy leader keeps its post. Clients get no answers during an election, so each one needs a reason: there was
// trouble with the leader, its disk, its clock or its links to a majority. Or the leader hands over to a member that
// does better, because that member's disk is faster or its way to a majority is shorter. The judge checks this whenever
// a term begins.

// settleTime is how long there must have been no trouble before a new term needs a reason. After a fault the members
// need some time to elect a leader, and to measure how fast they are.
const settleTime = 20 * second

// leadership is the newest term that has had a leader.
type leadership struct {
	leader *member // nil: it stopped leading, and had a reason
	term   raft.Term
}

// noteTerm judges that a member is the first to enter a term.
func (j *judge) noteTerm(m *member, term raft.Term) {
	// Otherwise that leader was already judged when the last term began.
	leads := j.leadership.leader != nil && j.leadership.term == j.highestTerm
	j.highestTerm = term
	switch {
	case m.server.Node().Role() == raft.Follower:
		j.disturbedAt = j.world.Now() // the member has lost its vote, and leaps over all terms in which it may have voted
	case leads && j.healthy(j.leadership.leader):
		j.checkReplacement(m, term)
	}
}

// noteLeadershipEnd forgets a leader that had a reason to stop leading. If nobody can be elected for a while, that
// reason is long past when the next term begins.
func (j *judge) noteLeadershipEnd(m *member) {
	if j.leadership.leader == m && !j.healthy(m) {
		j.leadership.leader = nil
	}
}

// checkReplacement judges a member that campaigns although the leader is healthy.
func (j *judge) checkReplacement(m *member, term raft.Term) {
	leader := j.leadership.leader
	switch told := j.view(m).toldToCampaign == j.leadership.term; {
	case !told:
		j.fail(Stability, "server %d campaigns in term %d, and nothing was wrong with server %d, which led term %d, for %v",
			m.id, term, leader.id, j.leadership.term, settleTime)
	case !j.world.knobs.better(m.place, leader.place, j.world.working()):
		j.fail(Stability, "server %d hands over to server %d, which does no better, and nothing was wrong with it for %v", leader.id, m.id, settleTime)
	}
	j.world.hit(betterMemberLeads)
}

// better reports whether an entry is synced or committed at least a fifth sooner while one member leads than while
// another one does.
func (g *topology) better(one, than int, counts []bool) bool {
	clearly := func(sooner, later time.Duration) bool { return sooner <= later/5*4 }
	return clearly(g.flush[one], g.flush[than]) && g.flush[than] > 0 || clearly(g.commits(one, counts), g.commits(than, counts))
}

// working reports for each member whether it has had no trouble lately.
func (w *world) working() []bool {
	working := make([]bool, len(w.members))
	for i, m := range w.members {
		working[i] = w.quietSince(m.lastTrouble(w.Now()))
	}
	return working
}

// healthy reports whether there was no trouble lately with a leader, its links to a majority, and the members at their
// ends. A leader acts by the newest membership in its log, committed or not: each one that it may have there must have
// such a majority.
func (j *judge) healthy(leader *member) bool {
	w := j.world
	if !w.quietSince(j.disturbedAt) || !w.quietSince(leader.lastTrouble(w.Now())) || !j.reaches(leader, j.memberships.last().membership) {
		return false
	}
	for _, p := range j.memberships.proposed {
		if !j.reaches(leader, p.membership) {
			return false
		}
	}
	return true
}

// quietSince reports whether the last trouble is so long ago that a new term needs a reason.
func (w *world) quietSince(trouble time.Duration) bool { return trouble+settleTime <= w.Now() }

// reaches reports whether there was no trouble lately between a leader and a majority of a membership. While there are
// two majorities, there is always some.
func (j *judge) reaches(leader *member, membership raft.Membership) bool {
	w, healthy := j.world, 0
	for _, voter := range membership.Members {
		other := w.members[voter.ID-1]
		there, back := w.Network.LastTrouble(leader.place, other.place), w.Network.LastTrouble(other.place, leader.place)
		if other == leader || w.quietSince(max(other.lastTrouble(w.Now()), there, back)) {
			healthy++
		}
	}
	return len(membership.Former) == 0 && 2*healthy > len(membership.Members)
}

// lastTrouble returns when something was last wrong with a member. The time may lie in the future if a fault is known
// to last. A member with an old program counts as troubled, because old programs measure no delays.
func (m *member) lastTrouble(now time.Duration) time.Duration {
	if !m.up() || m.paused || m.full || m.supports < lockfsm.Newest {
		return now
	}
	return max(m.troubledAt, m.slowDiskUntil, m.slowUntil, m.clock.LastTrouble(now))
}
