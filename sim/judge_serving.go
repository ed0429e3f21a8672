package sim

import (
	"slices"
	"time"

	"lockd/internal/product/operation"
	"lockd/lockfsm"
	"lockd/raft"
	"lockd/server"
	"lockd/sim/internal/environment"
)

// serving is what the judge has seen of the calls at a member's process. Its times are on that process's clock.
type serving struct {
	acceptsAfter    server.CallID // later calls have found it leading, and it has not begun to hand over since
	sameLeaderAfter server.CallID // later calls have found the leader that it knows now
	leader          raft.ID       // after the last step
	term            raft.Term
	leaderLostAt    time.Duration
	holdsUntil      time.Duration // commands must wait for a leader until then

	hungUp    []server.CallID // since the last drain
	abandoned int             // queries whose callers have hung up, and which may still count as in flight
	// furtherItems counts the items of its batches beyond the first of each. hungUpItems of them belong to calls that
	// were hung up since the last drain.
	furtherItems, hungUpItems int
	load                      int        // at least as many calls were in flight since the drain before the last one
	unsettled                 raft.Index // entries from here on may have waited for a commit or the disk since then

	// Of its present leadership.
	electedAt         time.Duration
	firstEntry        raft.Index
	upgradesCheckedTo raft.Index
	orphansDue        time.Duration
	retriesAt         time.Duration // a proposal of its own may have been refused, and it waits until then
	resumed           []lockfsm.Place
	leaseReadAt       time.Duration // in true time: when a query last wanted its lease
	handedOver        bool          // it has tried to
	transfers         bool          // at the last drain
	idle              bool          // it had applied its whole log at the last drain

	since      raft.Index // of its membership at the last drain
	revision   uint64     // of its machine at the last drain
	restoredAt raft.Index // of the last snapshot that it has started from or received
	counted    counters
	handovers  handovers
	stamping   stamping
	led        bool // since its calls were last checked
	timedOut   bool // its last input was a Timeout
}

// arrival is how things stood when a call arrived.
type arrival struct {
	traits     operation.Traits
	at         moment
	committed  raft.Index      // by any member
	ownCommit  raft.Index      // as this member knew
	version    lockfsm.Version // in force, as this member knew
	lag        int             // entries and calls that were ahead of it
	mustWait   time.Duration   // it must not be refused for want of a leader before then
	idleAt     time.Duration   // when the member was first idle afterwards; zero: not yet
	stopping   bool
	crowdedOut bool // there was no room for it
	sameLeader bool // the member has known one leader until its answer
	// A query at a leader must begin promptRound at once; zero: it need not. It waits for round at most.
	promptRound, round  uint64
	rivalled            bool // a waiting batch has had a ticket in common with another one
	peakLoad, peakBytes int  // while it was in flight; only in runs with batches
	firstResume         bool // of its wait at this leader
	watched             watchedCall
}

func (m *member) noteArrival(c *call) {
	w, s := m.world, &m.serving
	c.arrival = arrival{
		traits: operation.Of(c.request), at: moment{w.Now(), m.Now()}, committed: w.consensus.LastCommitted(), lag: m.inFlight() + c.weight() - 1 + s.abandoned,
		ownCommit: m.Status().Commit, mustWait: s.holdsUntil, stopping: m.stopping, crowdedOut: m.isCrowdedOut(c.request),
		version: m.server.Machine().Version(),
	}
	if _, opens := c.request.(lockfsm.Open); opens && w.knobs.hasRules() {
		c.traits.Since = lockfsm.AccessVersion // it waits for that version as if it needed it
	}
	if s.leader != 0 {
		leader := w.members[s.leader-1].Status()
		c.lag += int(max(leader.Last, m.Status().Last) - min(leader.Commit, m.Status().Applied))
	}
	if resume, is := c.request.(server.Resume); is {
		c.place, c.firstResume = resume.Place, !slices.Contains(s.resumed, resume.Place)
		s.resumed = append(s.resumed, resume.Place)
	}
	if traits := c.traits; traits.Path == operation.Read && s.leader == m.id && c.refused == nil {
		m.noteQuery(c, traits)
	}
	if batch, is := c.request.(server.HoldBatch); is {
		m.noteBatch(c, batch)
	}
	if _, is := c.request.(server.Transfer); is {
		s.handovers.asked = true
	}
	s.counted.Calls++
	w.judge.checkCommandEncoding(m, c.request)
}

// noteQuery notes a query at a leader.
func (m *member) noteQuery(c *call, traits operation.Traits) {
	const fewRounds = 4
	sent, confirmed := m.world.monitor.Rounds(m)
	if sent < confirmed+fewRounds && !m.world.monitor.SkipsRounds(m) &&
		!traits.ByLease && !m.stepped && m.serving.idle && len(m.Status().Membership.Members) > 1 {
		c.promptRound = sent + 1
	}
	if traits.ByLease && !traits.Page && !m.world.knobs.hasTinyLimits() {
		m.serving.leaseReadAt = m.world.Now()
	}
}

func (m *member) noteHangup(id server.CallID, c *call) {
	m.serving.hungUp = append(m.serving.hungUp, id)
	m.serving.hungUpItems += c.weight() - 1
	if _, resumes := c.request.(server.Resume); resumes || c.traits.Path == operation.Read {
		m.serving.abandoned++
	}
}

// noteStep notes the role and the leader of a member after each step.
func (m *member) noteStep() {
	s, node := &m.serving, m.server.Node()
	if node.Leader() == s.leader && node.Term() == s.term {
		if s.leader != m.id {
			s.acceptsAfter = m.lastCall
		}
		return
	}
	s.holdsUntil = 0
	if s.leader != 0 {
		s.leaderLostAt = m.Now()
	}
	if node.Leader() == 0 && s.leader != 0 && s.leader != m.id && m.world.knobs.leaderWait > 0 {
		s.holdsUntil = m.Now() + max(m.world.knobs.leaderWait, node.ElectionTimeout())
	}
	if node.Term() != s.term {
		s.counted.Terms++
	}
	s.leader, s.term, s.acceptsAfter, s.sameLeaderAfter = node.Leader(), node.Term(), m.lastCall, m.lastCall
	if s.leader == m.id {
		s.electedAt, s.firstEntry, s.orphansDue, s.resumed, s.idle = m.Now(), node.Status().Last, environment.Never, nil, false
		s.leaseReadAt, s.handedOver, s.upgradesCheckedTo = 0, false, 0
		s.counted.Elected++
	}
}

// noteLoad notes, before the replies of a drain are checked, what may have been a reason to refuse a call.
func (m *member) noteLoad() {
	s := &m.serving
	s.load = m.inFlight() + len(s.hungUp) + s.abandoned
	if m.world.knobs.batches {
		m.notePeaks()
	}
	transferred := s.transfers // calls since the last drain may have come before its end
	if s.transfers = m.Status().Transfer != 0; s.transfers || transferred || m.stopping {
		s.acceptsAfter, s.sameLeaderAfter, s.handedOver = m.lastCall, m.lastCall, true
		m.world.judge.settledAt = m.world.Now() + m.world.monitor.Slowest(settledTime)
	}
	if s.leader == m.id && s.orphansDue == environment.Never && m.server.Machine().Revision() >= uint64(s.firstEntry) {
		s.orphansDue = m.Now() + resumeElections*max(m.Status().ElectionTime, m.world.knobs.longest) + 2*m.world.knobs.heartbeat
	}
}

// checkServer checks a member's server when the replies of a drain have left.
func (j *judge) checkServer(m *member) {
	s, status, revision := &m.serving, m.Status(), m.server.Machine().Revision()
	s.idle = status.Role == raft.Leader && revision == uint64(status.Last)
	if status.Transfer != 0 || !s.idle && j.world.knobs.uncommittedBytes < defaultUncommitted {
		s.retriesAt = m.Now() + j.world.knobs.heartbeat
	}
	if j.world.knobs.Scrutiny {
		j.scrutinizeServer(m)
	}
	if status.Since != s.since && s.since != 0 && !m.output.Membership {
		j.fail(Status, "server %d has another membership, and does not tell its shell", m.id)
	}
	s.since = status.Since
	if m.server.Depths().Reading == 0 {
		s.abandoned = 0
	}
	s.furtherItems, s.hungUpItems = s.furtherItems-s.hungUpItems, 0
	s.hungUp, s.revision, s.unsettled = s.hungUp[:0], revision, min(raft.Index(revision), status.Stable)+1
}

// scrutinizeServer checks what a server reports, and that it leaves nothing undone before its next Timeout. The checks
// that look at every call and session are spread out where there are many.
func (j *judge) scrutinizeServer(m *member) {
	j.checkCounters(m)
	j.checkTransferEnds(m)
	j.checkFullLeader(m)
	j.checkSnapshotTaken(m)
	if m.drains++; m.drains%16 == 0 {
		j.checkBehind(m)
	}
	leads := m.serving.leader == m.id
	m.serving.led = m.serving.led || leads
	due := m.serving.led && !leads || m.drains%uint64(1+len(m.calls)/16+len(j.model.Sessions)/16) == 0
	if !due || m.Deadline() <= m.Now() {
		return
	}
	m.serving.led = leads
	j.checkCallsWait(m)
	j.checkCallLimits(m)
	j.checkUnsettled(m)
	j.checkRoomForRenewals(m)
	if m.serving.idle && m.server.Machine().Revision() == j.model.Revision && m.Status().Transfer == 0 && m.isCalmFor(2*j.world.knobs.heartbeat) {
		j.checkNothingOverdue(m)
		j.checkOrphans(m)
		if m.drains%8 == 0 {
			j.checkLeaderDuties(m)
		}
	}
}

// isCalmFor reports whether no fault has touched the member for a time on its clock.
func (m *member) isCalmFor(d time.Duration) bool {
	now := m.world.Now()
	return m.LastFault(now)+m.world.monitor.Slowest(d) < now
}

// calmSince reports whether no fault has touched the member since a call arrived.
func (m *member) calmSince(c *call) bool { return m.LastFault(m.world.Now()) < c.at.world }
