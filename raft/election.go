package raft

import (
	"math/rand/v2"
	"slices"
	"time"
)

// resetElectionTimer begins to wait for a leader, for a time that is drawn anew. With a fixed time, two members that
// drew the same one could split the vote for ever (§5.2).
func (n *Node) resetElectionTimer() {
	least, drawn := n.ElectionTimeout(), n.config.Random.Uint64()
	if n.leader == 0 {
		least = n.ElectionTime() // an election may be under way
	}
	if failed := n.term - n.log.lastTerm(); failed > 3 && failed < TermGap {
		// The last terms had no leader. Perhaps all members seed their random numbers alike, and campaign at the same
		// moment each time. From now on their IDs count as well.
		drawn = rand.NewPCG(drawn, uint64(n.id)).Uint64()
	}
	n.randomizedTimeout = least + time.Duration(drawn%uint64(least))
	n.timerStart = n.now
}

// electionDeadline is when a member that has heard no leader acts. It campaigns only when no promise binds it, but a
// member that needs help from the others asks for it at once.
func (n *Node) electionDeadline() time.Duration {
	ends := n.timerStart + n.randomizedTimeout
	if n.lostVote == nil && n.logIntact() {
		ends = max(ends, n.mayVoteFrom())
	}
	return ends
}

// leaderConnectionClosed shortens the wait when the leader closed its connection: it is probably gone. All followers
// may notice at once, so the new wait is random as well: short enough to replace the leader quickly, and long enough
// that two followers rarely campaign before one has heard of the other.
func (n *Node) leaderConnectionClosed(member ID) {
	if n.role != Follower || n.leader != member || member == 0 {
		return
	}
	n.leader, n.reason = 0, reasonClosed
	n.timerStart = max(n.now, n.mayVoteFrom())
	n.randomizedTimeout = time.Duration(n.config.Random.Uint64() % uint64(max(2*n.config.Heartbeat, n.measured.roundTrip)))
}

// stepDown makes the member a follower in its own term or a higher one.
func (n *Node) stepDown(term Term) {
	assert(term >= n.term, "the term falls from %d to %d", n.term, term)
	if term > n.term {
		n.term, n.vote, n.leader = term, 0, 0
		n.disk.hardStateChanged = true
	}
	if n.role == Leader {
		n.clearLeaderState()
	}
	n.role = Follower
	n.resetElectionTimer()
}

// protectsLeader tells whether this member refuses to help a candidate, because it heard from its leader within the
// last election timeout (§4.2.3), or has promised that leader to elect nobody else.
func (n *Node) protectsLeader() bool {
	return n.role == Leader || n.now < n.mayVoteFrom() || n.leader != 0 && n.now < n.leaderHeard+n.ElectionTimeout()
}

// upToDate tells whether a log that ends at this entry is at least as up to date as this member's (§5.4.1).
func (n *Node) upToDate(lastIndex Index, lastTerm Term) bool {
	return !Position{lastIndex, lastTerm}.Before(n.claimedEnd())
}

// mayCampaign tells whether this member can become a leader that others need: it is a voter and was not told of its
// removal, its log is intact, and its disk does not hang. Promises to a leader are a matter of time: see mayVoteFrom.
func (n *Node) mayCampaign() bool {
	return n.now >= n.removal.noCampaignUntil && n.logIntact() && n.electable() && !n.stalled()
}

// startPreVote asks who would vote for this member, before it raises its term (thesis §9.6).
func (n *Node) startPreVote() {
	assert(n.now >= n.mayVoteFrom(), "a member campaigns against its promise to a leader")
	n.role = PreCandidate
	n.leader = 0
	n.attempt++
	n.ballot = ballot{}
	n.resetElectionTimer()
	n.sendToVoters(n.preVote())
	n.ballot.count(n.id, true)
	n.countPreVotes()
}

func (n *Node) preVote() *PreVote {
	return &PreVote{Term: n.term, LastIndex: n.log.last(), LastTerm: n.log.lastTerm(), Attempt: n.attempt}
}

func (n *Node) onPreVote(from ID, m *PreVote) {
	granted := m.Term >= n.term && !n.protectsLeader() && n.upToDate(m.LastIndex, m.LastTerm)
	if !granted && m.Term == n.term && n.config.RestDelay > 0 {
		n.campaignSooner(from)
	}
	if granted && n.yields(from) {
		n.stepDown(n.term)
	}
	n.sendWhenDurable(from, &PreVoteReply{Term: n.term, Attempt: m.Attempt, Granted: granted})
}

// campaignSooner is called when this member refuses a pre-vote. If it has lost its leader too, the sender was probably
// a resting follower, whose log is too short to win, and the election would have to wait for this member's timer. A
// part of that random wait stays, because other members may do the same.
func (n *Node) campaignSooner(sender ID) {
	leaderClosed, left := n.randomizedTimeout < n.config.ElectionTimeout, n.timerStart+n.randomizedTimeout-n.now
	switch refusal := slices.Index(n.ballot.refused, sender); {
	case n.protectsLeader():
	case n.role == Follower && (n.leader != 0 || leaderClosed) && left > n.config.Heartbeat/2:
		n.randomizedTimeout -= left / 4 * 3
	case n.role == PreCandidate && refusal >= 0: // the sender still had its leader when it was asked
		n.ballot.refused = slices.Delete(n.ballot.refused, refusal, refusal+1)
		n.sendWhenDurable(sender, n.preVote())
	}
}

// yields tells whether this member gives up its own pre-vote for that of another one. Over long links two members often
// campaign before one has heard of the other, and each would vote for itself. So the higher ID goes on. Where no link
// is measured, as in explorations, all members are alike. The other one must have answered a ping lately: a member that
// hears nobody asks again and again, and would interrupt every pre-vote that takes longer than its timeout.
func (n *Node) yields(to ID) bool {
	return n.role == PreCandidate && to > n.id && n.measured.roundTrip > 0 && n.members().voter(to) && n.linkTo(to) != nil
}

func (n *Node) onPreVoteReply(from ID, m *PreVoteReply) {
	if n.role != PreCandidate || m.Attempt != n.attempt {
		return
	}
	n.ballot.count(from, m.Granted)
	n.countPreVotes()
}

func (n *Node) countPreVotes() {
	if n.ballot.won(n.members()) {
		n.campaign(false)
	}
}

// campaign begins an election (§5.2). The requests leave, and the candidate's own vote counts, when that vote is
// durable.
func (n *Node) campaign(transfer bool) {
	n.role = Candidate
	n.term++
	n.vote = n.id
	n.leader = 0
	n.disk.hardStateChanged = true
	n.ballot = ballot{transfer: transfer}
	n.resetElectionTimer()
	request := &Vote{Term: n.term, LastIndex: n.log.last(), LastTerm: n.log.lastTerm(), Transfer: transfer}
	for _, m := range n.members().voters() {
		if m.ID != n.id {
			n.sendWhenDurable(m.ID, request)
		}
	}
	n.sendWhenDurable(n.id, &VoteReply{Term: n.term, Granted: true})
}

func (n *Node) onVote(from ID, m *Vote) {
	free := n.vote == 0 || n.vote == from
	granted := n.role == Follower && n.leader == 0 && free && n.upToDate(m.LastIndex, m.LastTerm)
	if granted {
		n.disk.hardStateChanged = n.disk.hardStateChanged || n.vote != from
		n.vote = from
		n.resetElectionTimer()
	}
	n.sendWhenDurable(from, &VoteReply{Term: n.term, Granted: granted})
}

func (n *Node) onVoteReply(from ID, m *VoteReply) {
	if n.role != Candidate {
		return
	}
	n.ballot.count(from, m.Granted)
	switch {
	case n.ballot.won(n.members()):
		n.becomeLeader()
	case n.ballot.lost(n.members()):
		n.stepDown(n.term)
	}
}

// onTimeoutNow begins an election without a pre-vote, because the leader asked for it (§3.10). The others still hear
// that leader, and would refuse a pre-vote.
func (n *Node) onTimeoutNow(from ID) {
	if n.role == Follower && n.leader == from && n.mayCampaign() {
		n.reason = reasonHandedOver
		n.campaign(true)
	}
}

func (n *Node) sendToVoters(message Message) {
	for _, m := range n.members().voters() {
		if m.ID != n.id {
			n.outbox = append(n.outbox, n.envelope(m.ID, message))
		}
	}
}
