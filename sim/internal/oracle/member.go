package oracle

import (
	"slices"
	"time"

	"lockd/internal/api"
	"lockd/internal/server"
	"lockd/lockfsm"
	"lockd/raft"
	"lockd/sim/promise"
)

// process is the observed state of a member. Times are on the member's clock unless noted otherwise.
type process struct {
	Member
	id    raft.ID
	clock leaderClock
	// supportedUntil[v] is the true time at which a process that supported version v last exited.
	supportedUntil [lockfsm.Newest + 1]time.Duration

	stepped          bool          // it has had an input since the last drain
	inputs           int           // number of inputs in this or the last drain
	firstInputAt     time.Duration // true time of the first of these inputs
	clusterAheadThen time.Duration // Judge.clusterAhead at that time
	drains           uint64
	lastCall         server.CallID
	serving
}

// serving is the part of a member's observed state that is reset when its process exits.
type serving struct {
	server *server.Server
	output *server.Output // the output of the last drain
	calls  map[server.CallID]*call

	acceptsAfter    server.CallID // later calls arrived while it led, with no transfer under way
	sameLeaderAfter server.CallID // the last call before its known leader last changed
	busyThrough     server.CallID // calls up to this one may have met a limit
	loadedThrough   server.CallID // calls up to this one may have waited for log capacity
	leader          raft.ID       // the leader that it knew after the last step
	formerLeaders   []raft.ID     // the leaders that it has lost since the last drain
	term            raft.Term
	leaderLostAt    time.Duration
	writesPausedAt  time.Duration // when it was last in a transfer, or knew no leader
	holdsUntil      time.Duration // until then, it must keep commands waiting for a new leader
	led             bool          // it has led at some time since the last drain
	stopping        bool

	hungUp      []server.CallID // calls cancelled since the last drain
	abandoned   int             // cancelled queries that may still count as in flight
	unsent      int             // cancelled commands that may still wait for log capacity
	weight      int             // what calls and hungUp count against MaxCalls
	hungUpItems int             // the part of weight that belongs to hungUp
	unsettled   raft.Index      // the first entry not applied and durable at the last drain

	since      raft.Index // index of its membership entry at the last drain
	revision   uint64     // its lock machine's revision at the last drain
	restoredAt raft.Index // index of the last snapshot that it started from or received
	leadership
	counted  counters
	stamping stamping
}

// leadership is the state that is reset when a member is elected.
type leadership struct {
	electedAt         time.Duration
	firstEntry        raft.Index
	upgradesCheckedTo raft.Index
	resumed           []lockfsm.Place
	waiterHungUpAt    time.Duration // when a waiter without a sequence number last hung up
	retriesAt         time.Duration // by when it must retry an internal proposal that may have been refused
	idleFrom          time.Duration // when it first had its whole log applied
	idle              bool          // it had applied its whole log at the last drain
	handover          handover
}

// call is a call in flight, and the member's state when it arrived.
type call struct {
	Call
	id        server.CallID
	traits    api.Traits
	at        moment
	committed raft.Index    // the highest commit index of any member
	ownCommit raft.Index    // this member's commit index
	behind    uint64        // how many entries it knew to be committed, and had not applied
	applied   uint64        // the last entry that this member had applied
	lag       int           // number of entries and calls that were ahead of it
	mustWait  time.Duration // until then, it must not be refused for lack of a leader
	stopping  bool

	lastEntry   raft.Index    // the member's last log index when a Hold arrived
	asked       *raft.Entry   // the Acquire that a Hold appended immediately, or nil
	place       lockfsm.Place // its place in the lock's queue, once the server reports it
	harmful     string        // why this Transfer must be refused, or ""
	installing  bool          // the target of a Transfer was being sent a snapshot
	firstResume bool          // the first Resume of its wait at this leader
	rivalled    bool          // another blocking batch has shared a ticket with this one
	idleAt      time.Duration // when the leader first had its whole log applied after that, or 0
	dueAt       time.Duration // when it was first seen without a reason to wait, or zero
	lookedTo    uint64        // hasNews has searched the entries before this one
}

// moment is an instant in true time (world) and on a member's or client's clock (own).
type moment struct{ world, own time.Duration }

func (j *Judge) process(m Member) *process { return j.members[m.ID()-1] }

// Started resets the observed state for a member's new process. It checks that the binary can read stored, and that the
// restored lock machine is correct.
func (j *Judge) Started(member Member, stored *raft.Stored) {
	m, first := j.process(member), stored.Snapshot.Index
	m.serving = serving{
		server: m.Server(), calls: map[server.CallID]*call{}, acceptsAfter: m.lastCall, sameLeaderAfter: m.lastCall,
		term: stored.Term, revision: m.Server().Machine().Revision(), unsettled: first + 1, restoredAt: first,
		counted: counters{snapshotAt: first},
	}
	m.clock.begin(j.env.Now(), m.Now())
	j.CheckReadable(m, &stored.Snapshot, stored.Entries)
	j.CheckMachine(m)
}

// Exited notes the end of a process that had a server.
func (j *Judge) Exited(member Member) {
	m := j.process(member)
	for version := range m.Supports() + 1 {
		m.supportedUntil[version] = j.env.Now()
	}
	m.stepped, m.serving = false, serving{}
}

// BeforeInput records an input that a member's server is about to handle.
func (j *Judge) BeforeInput(member Member, input any) {
	m := j.process(member)
	if !m.stepped {
		m.stepped, m.inputs, m.firstInputAt, m.clusterAheadThen = true, 0, j.env.Now(), j.clusterAhead
	}
	m.inputs++
	switch input.(type) {
	case server.Stop:
		m.stopping = true
		m.handover.required = m.Node().Role() == raft.Leader && len(m.Node().Status().Membership.Members) > 1
	case server.Rot:
		m.counted.replacesFiles = true
	}
}

// AfterInput records the member's leader, term and clocks after its server has handled input.
func (j *Judge) AfterInput(member Member, input any) {
	m := j.process(member)
	j.noteLeader(m)
	if arrived, is := input.(server.Call); is {
		m.noteAsked(m.calls[arrived.ID])
	}
	m.led = m.led || m.leader == m.id
	j.longestElection = max(j.longestElection, m.Node().ElectionTime())
	j.noteTimeOfDay(m, input)
	led, _ := j.Consensus.LastLed(member)
	leads, config := m.leader == m.id && led == m.term, &j.settings.Server.Raft
	j.clusterAhead += m.clock.step(j.env.Now(), m.Now(), config.Heartbeat, config.Drift, leads)
}

func (j *Judge) noteLeader(m *process) {
	node := m.server.Node()
	if node.Leader() == m.leader && node.Term() == m.term {
		if m.leader != m.id {
			m.acceptsAfter = m.lastCall
		}
		return
	}
	m.holdsUntil = 0
	if m.leader != 0 {
		m.leaderLostAt, m.formerLeaders = m.Now(), append(m.formerLeaders, m.leader)
	}
	if node.Leader() == 0 && m.leader != 0 && m.leader != m.id {
		m.holdsUntil = m.Now() + j.settings.Server.LeaderWait
	}
	if node.Term() != m.term {
		m.counted.terms++
	}
	m.leader, m.term, m.acceptsAfter, m.sameLeaderAfter = node.Leader(), node.Term(), m.lastCall, m.lastCall
	if m.leader == m.id {
		m.leadership = leadership{electedAt: m.Now(), firstEntry: node.Status().Last}
		m.counted.elected++
	}
}

// Arrives records a call and the member's state, just before the member's server gets the call.
func (j *Judge) Arrives(member Member, id server.CallID, arrived Call) {
	m := j.process(member)
	if m.lastCall = id; !j.settings.ExpensiveChecks {
		return
	}
	c := &call{
		Call: arrived, id: id, traits: api.TraitsOf(arrived.Request), at: moment{j.env.Now(), m.Now()},
		committed: j.Consensus.LastCommitted(), ownCommit: m.Status().Commit,
		mustWait: m.holdsUntil, stopping: m.stopping, applied: m.server.Machine().Revision(), behind: m.server.Behind(),
	}
	m.calls[id] = c
	m.weight += c.weight()
	m.counted.calls++
	c.lag = m.inFlight()
	if m.leader != 0 {
		leader := j.members[m.leader-1].Status()
		c.lag += int(max(leader.Last, m.Status().Last) - min(leader.Commit, m.Status().Applied))
	}
	j.noteRequest(m, c)
	j.checkCommandEncoding(m, c.Request)
}

func (j *Judge) noteRequest(m *process, c *call) {
	switch r := c.Request.(type) {
	case api.Resume:
		c.place, c.firstResume = r.Place, !slices.Contains(m.resumed, r.Place)
		m.resumed = append(m.resumed, r.Place)
	case api.Hold:
		c.lastEntry = m.Node().Status().Last
		if len(r.Value) >= j.settings.Server.Raft.MaxUncommittedBytes { // this one value fills MaxUncommittedBytes
			m.busyThrough = c.id
		}
	case api.HoldBatch:
		m.noteRivals(c, r)
	case api.Transfer:
		m.noteTransferCall(c, r)
	}
}

// HangsUp records that the caller of call id has disconnected, just before the member's server is told.
func (j *Judge) HangsUp(member Member, id server.CallID) {
	m := j.process(member)
	c := m.calls[id]
	if c == nil {
		return
	}
	delete(m.calls, id)
	j.noteHangup(m, c)
	m.hungUp, m.hungUpItems = append(m.hungUp, id), m.hungUpItems+c.weight()
	if is[api.Resume](c.Request) || c.traits.Path == api.ReadPath {
		m.abandoned++
	} else if c.id <= m.loadedThrough {
		m.unsent++
	}
	if acquire, acquires := c.Request.(lockfsm.Acquire); acquires && acquire.Sequence == 0 || is[api.Resume](c.Request) {
		m.waiterHungUpAt = m.Now()
	}
}

// Drained checks a server's output, before any of it is written or sent. out must stay valid until the next drain.
func (j *Judge) Drained(member Member, out *server.Output) {
	const checkMachineEvery = 512 // in drains; the invariants are expensive to check
	m := j.process(member)
	m.stepped, m.output = false, out
	if received := out.Record.Snapshot; received != nil {
		m.restoredAt = max(m.restoredAt, received.Index)
	}
	j.checkUpgradeProposed(m)
	j.checkStamps(m)
	if j.drains++; j.drains%checkMachineEvery == 0 {
		j.CheckInvariants(m)
	}
}

// Replies is called before the replies of a drain are sent. It records the load and any leadership transfer, which may
// justify refusals among them.
func (j *Judge) Replies(member Member) {
	m := j.process(member)
	if !j.settings.ExpensiveChecks {
		return
	}
	j.noteLoad(m)
	// A transfer that has just ended may still have been under way when the calls since the last drain arrived.
	if m.Status().Transfer != 0 || m.handover.to != 0 || m.stopping {
		m.acceptsAfter, m.sameLeaderAfter = m.lastCall, m.lastCall
		j.settledAt = j.env.Now() + j.Monitor.Slowest(settledTime)
	}
	for _, queued := range m.output.Queued {
		if c := m.calls[queued.Call]; c != nil {
			c.place = queued.Place
		}
	}
}

// Answers checks a reply as it leaves its server, and that no call is answered twice.
func (j *Judge) Answers(member Member, reply server.Reply) {
	m := j.process(member)
	if c := m.calls[reply.Call]; c != nil {
		j.checkAnswer(m, c, reply.Answer)
		m.weight -= c.weight()
		delete(m.calls, reply.Call)
	} else if j.settings.ExpensiveChecks && !slices.Contains(m.hungUp, reply.Call) {
		j.fail(promise.Reply, "server %d answers call %d twice, or after its caller has hung up: %s", m.id, reply.Call, j.describe(reply.Answer))
	}
}

// Replied runs the checks that end a drain, after its replies are sent: of the member's statistics, limits and
// deadlines.
func (j *Judge) Replied(member Member) {
	m := j.process(member)
	status, revision := m.Status(), m.server.Machine().Revision()
	m.idle = status.Role == raft.Leader && revision == uint64(status.Last)
	if m.idle && m.idleFrom == 0 {
		m.idleFrom = m.Now()
	}
	if j.settings.ExpensiveChecks {
		j.checkReportsAndDuties(m)
	}
	j.checkStopping(m)
	m.formerLeaders = m.formerLeaders[:0]
	if status.Since != m.since && m.since != 0 && !m.output.Membership {
		j.fail(promise.Status, "server %d has another membership, and does not tell its shell", m.id)
	}
	if m.server.Depths().Reading == 0 {
		m.abandoned = 0
	}
	if m.idle || status.Role != raft.Leader {
		m.unsent = 0
	}
	m.led = m.leader == m.id
	m.weight, m.hungUpItems, m.hungUp = m.weight-m.hungUpItems, 0, m.hungUp[:0]
	m.since, m.revision, m.unsettled = status.Since, revision, min(raft.Index(revision), status.Stable)+1
}

// checkReportsAndDuties checks a server's statistics, and that nothing falls due before its next Timeout. Checks that
// scan all calls and sessions run less often when there are many.
func (j *Judge) checkReportsAndDuties(m *process) {
	j.checkCounters(m)
	j.checkSnapshotTaken(m)
	j.checkTransferEnds(m)
	j.checkFullLeader(m)
	if m.Status().Transfer != 0 || !m.idle && j.settings.TinyLimits {
		m.retriesAt = m.Now() + j.settings.Server.Raft.Heartbeat
	}
	if m.drains++; m.drains%16 == 0 {
		j.checkBehind(m)
	}
	if m.drains%uint64(1+len(m.calls)/16+len(j.model.Sessions)/16) != 0 || m.Deadline() <= m.Now() {
		return
	}
	j.checkCallsWait(m)
	j.checkCallLimit(m)
	j.checkUncommitted(m)
	if m.idle && m.server.Machine().Revision() == j.model.Revision && m.Status().Transfer == 0 &&
		j.isCalmFor(m, 2*j.settings.Server.Raft.Heartbeat+promptly) {
		j.checkIdleLeader(m)
	}
}

func (j *Judge) checkIdleLeader(m *process) {
	j.checkNothingOverdue(m)
	j.checkOrphans(m)
	j.checkReturns(m)
	if m.drains%8 == 0 {
		j.checkLeaderDuties(m)
	}
}

// isCalmFor reports whether no fault has affected m for duration d on its clock.
func (j *Judge) isCalmFor(m *process, d time.Duration) bool {
	return m.LastFault(j.env.Now())+j.Monitor.Slowest(d) < j.env.Now()
}

// calmSince reports whether no fault has touched a member since a call arrived.
func (j *Judge) calmSince(m *process, c *call) bool { return m.LastFault(j.env.Now()) < c.at.world }

// weight returns how many calls c may count as against MaxCalls.
func (c *call) weight() int {
	if batch, is := c.Request.(api.HoldBatch); is {
		return max(len(batch.Items), 1)
	}
	return 1
}

func (c *call) mayWaitForLock() bool { return is[api.Resume](c.Request) || c.traits.MayWait }
