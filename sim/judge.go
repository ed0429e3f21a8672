package sim

import (
	"time"

	"lockd/lockfsm"
	"lockd/raft"
	"lockd/sim/draw"
	"lockd/sim/internal/environment"
)

// The costly invariants are checked once in so many drains.
const (
	checkLogEvery     = 64
	checkMachineEvery = 512
)

// judge observes consensus from outside: it knows what every member did, and what all of them together may do. The lock
// model tells it what the entries mean.
type judge struct {
	world       *world
	views       []memberView
	leaders     map[raft.Term]raft.Member
	memberships memberships
	highestLed  raft.Term // the highest term that had a leader
	highestTerm raft.Term // that any member has entered
	leadership  leadership
	// disturbedAt is the time of the last trouble that concerns no single member or link, such as a change of the
	// membership.
	disturbedAt       time.Duration
	base              raft.Index       // of the entry before the first one in any log
	committed         []committedEntry // the entries that some member has applied, from base on
	proposals         map[proposalID]proposalTime
	wallClockGrants   map[string]time.Duration // when each lock was last granted, by the holder's wall clock
	releasedElsewhere map[lockfsm.Token]uint64 // grants that somebody else released, and the entry that did
	tickets           tickets
	clusterAhead      time.Duration // cluster time that leaders counted too much (judge_clock_bounds.go)
	model             *lockJudge
	highestTold       lockfsm.Token // the highest token that any client was told
	goal              raft.Index    // the entry that every member must apply after the healing
	drains            uint64
}

// memberView is what the judge knows about one member.
type memberView struct {
	term             raft.Term // of the present process
	commit           raft.Index
	applied          raft.Index
	end              raft.Index // of its log at the last drain
	role             raft.Role
	ledTerm          raft.Term     // the last term that it led
	ledSince         time.Duration // when that began
	commitAtElection raft.Index    // its commit index then; zero: it has committed an entry since
	durable          shadow        // what its disk must hold
	leaderClock      leaderClock
	pending          []raft.Record
	rollback         *rollback                            // nil: its disk lacks nothing because of one
	acknowledged     [environment.MaxMembers]acknowledged // by each member
	damagedLog       *damagedLog                          // what its disk held, and has lost; nil: nothing
	voteRequests     map[raft.ID]candidateLog             // the candidates that asked for its vote
	stickiness       stickiness
	promiseEnds      time.Duration // in true time: the lease that its previous process had promised
	recordedLease    time.Duration // the longest lease that any of its records has had
	toldToCampaign   raft.Term     // the last term whose leader told it to campaign
	lacksSnapshot    bool          // it has lost its snapshot, and got no other one yet
	removed          raft.Index    // the entry as of which it believes it was removed
	// snapshotsSent is how much of a snapshot it has sent to each other member.
	snapshotsSent map[raft.ID]snapshotOffset
}

// snapshotOffset is a position in a snapshot.
type snapshotOffset struct {
	index raft.Index
	term  raft.Term // of the leader that sends it
	end   uint64
}

// committedEntry is an entry that was committed.
type committedEntry struct {
	term    raft.Term
	content draw.Digest
	state   uint64          // the machine's digest after it
	version lockfsm.Version // in force after it
}

// proposalTime bounds when an entry was proposed.
type proposalTime struct {
	at, ahead time.Duration
	drained   time.Duration // the latest time of the proposal
}

// proposalID names a proposal by its place in the log and its term.
type proposalID struct {
	index raft.Index
	term  raft.Term
}

func newJudge(w *world) *judge {
	model := newLockJudge(w)
	return &judge{
		world: w, views: make([]memberView, w.config.Members), leaders: map[raft.Term]raft.Member{}, base: w.firstSnapshot().Index - 1,
		committed: []committedEntry{{}, {term: 1, state: model.replica.Digest(), version: model.Version}},
		proposals: map[proposalID]proposalTime{}, releasedElsewhere: map[lockfsm.Token]uint64{},
		tickets:         tickets{map[lockfsm.SessionID]bool{}, map[lockfsm.SessionID]lockfsm.Token{}},
		wallClockGrants: map[string]time.Duration{}, model: model,
	}
}

// last returns the index of the last entry that is known to be committed.
func (j *judge) last() raft.Index { return j.base + raft.Index(len(j.committed)-1) }

func (j *judge) at(index raft.Index) committedEntry { return j.committed[index-j.base] }

func (j *judge) view(m *member) *memberView { return &j.views[m.place] }

// afterStep checks a member after each step.
func (j *judge) afterStep(m *member) {
	node, v := m.server.Node(), j.view(m)
	term := node.Term()
	leads := node.Role() == raft.Leader && v.ledTerm == term
	j.clusterAhead += v.leaderClock.step(j.world.Now(), m.now(), j.world.knobs.heartbeat, j.world.knobs.drift, leads)
	if term < v.term {
		j.fail(Monotonic, "the term of server %d falls from %d to %d", m.id, v.term, term)
	}
	v.term = term
	if term > j.highestTerm {
		j.noteTerm(m, term)
	}
	if node.Role() != raft.Leader {
		return
	}
	if v.ledTerm != term {
		v.ledTerm, v.commitAtElection, v.ledSince = term, node.Status().Commit, j.world.Now()
		j.checkElected(m, term)
		j.world.nemesis.onElected(m)
	}
	if v.commitAtElection != 0 && node.Status().Commit > v.commitAtElection {
		v.commitAtElection = 0
		j.world.nemesis.onFirstCommit(m)
	}
}

// checkElected judges a new leader: it is the only one of its term, and its log has every committed entry.
func (j *judge) checkElected(m *member, term raft.Term) {
	j.world.Tell("server %d leads term %d", m.id, term)
	self := raft.Member{ID: m.id, Incarnation: m.incarnation()}
	if other, led := j.leaders[term]; led && other != self {
		j.fail(Election, "servers %d and %d both lead term %d", other.ID, m.id, term)
	}
	j.leaders[term] = self
	j.checkNoOtherLease(m, term)
	if term < j.highestLed {
		return // it need not have what a later leader has committed
	}
	j.highestLed, j.leadership = term, leadership{m, term}
	last := j.last()
	status := m.server.Node().Status()
	if last < status.First {
		return
	}
	entries := m.server.Node().Entries(last)
	if status.Last < last || len(entries) == 0 || entries[0].Term != j.at(last).term {
		j.fail(Completeness, "server %d leads term %d without entry %d, which is committed", m.id, term, last)
	}
}

// noteProposed notes when entries were first seen at a member.
func (j *judge) noteProposed(m *member, entries []raft.Entry) {
	for i := range entries {
		e := &entries[i]
		j.memberships.propose(e)
		if e.Index <= j.last() {
			continue // its time is not needed any more
		}
		if _, known := j.proposals[proposalID{e.Index, e.Term}]; !known {
			j.proposals[proposalID{e.Index, e.Term}] = proposalTime{m.firstInputAt, m.clusterAheadThen, j.world.Now()}
		}
	}
}

// afterDrain checks a member after each drain: what it proposes, and what it has applied.
func (j *judge) afterDrain(m *member) {
	node, v := m.server.Node(), j.view(m)
	j.checkUpgradeProposed(m)
	j.noteProposed(m, m.output.Record.Entries)
	status := node.Status()
	if node.Role() == raft.Leader {
		j.noteProposed(m, node.Entries(v.end+1)) // entries that wait for a batch are in no record yet
	}
	v.end = status.Last
	if status.Commit < v.commit {
		j.fail(Monotonic, "the commit index of server %d falls from %d to %d", m.id, v.commit, status.Commit)
	}
	v.commit = status.Commit
	if status.Rejected != 0 {
		j.fail(Assertion, "server %d drops what a correct member has sent: %s", m.id, status.Rejection)
	}
	if role := node.Role(); role != v.role {
		if v.role == raft.Leader {
			j.noteLeadershipEnd(m)
			j.world.hit(leaderDeposed)
			if status.Stalled {
				j.world.hit(stalledLeaderGone)
			}
		}
		v.role = role
	}
	if status.Applied > v.applied {
		j.checkApplied(m, v.applied+1, status.Applied)
		v.applied = status.Applied
		j.checkMachine(m)
	}
	if status.Removed != v.removed {
		v.removed = status.Removed
		j.checkRemoved(m, status.Removed)
	}
	j.drains++
	if j.drains%checkLogEvery == 0 {
		node.Check()
	}
	if j.drains%checkMachineEvery == 0 {
		if err := m.server.Machine().Check(); err != nil {
			j.fail(Assertion, "the machine of server %d: %v", m.id, err)
		}
	}
}

// checkApplied judges the entries that a member has applied. Entries that came by a snapshot must have been applied
// elsewhere before.
func (j *judge) checkApplied(m *member, from, to raft.Index) {
	entries := m.server.Node().Entries(from)
	for i := range entries {
		e := &entries[i]
		if e.Index > to {
			break
		}
		if e.Index > j.last()+1 {
			j.fail(Matching, "server %d has applied entry %d, and no server the entry before", m.id, e.Index)
		}
		j.checkEntry(m, e)
	}
	if to > j.last() {
		j.fail(Matching, "server %d was given a snapshot at %d, but only entries up to %d are committed", m.id, to, j.last())
	}
}

func (j *judge) checkEntry(m *member, e *raft.Entry) {
	content := draw.NewDigest().Word(uint64(e.Kind)).Word(uint64(e.Time)).Bytes(e.Data)
	if e.Index <= j.last() {
		first := j.at(e.Index)
		if first.term != e.Term || first.content != content {
			j.fail(Matching, "server %d applies another entry %d than was committed: of term %d, not %d", m.id, e.Index, e.Term, first.term)
		}
		return
	}
	j.checkCommitQuorum(m, e)
	j.noteMembership(m, e)
	state := j.model.apply(e, j.proposals[proposalID{e.Index, e.Term}])
	delete(j.proposals, proposalID{e.Index, e.Term})
	j.committed = append(j.committed, committedEntry{term: e.Term, content: content, state: state, version: j.model.Version})
}

// checkMachine compares a member's state with that of the model's machine, which applies every entry.
func (j *judge) checkMachine(m *member) {
	machine := m.server.Machine()
	revision := machine.Revision()
	if revision <= 1 {
		return
	}
	should := j.at(raft.Index(revision))
	if machine.Version() != should.version {
		j.fail(InForce, "at server %d version %d is in force after entry %d, and should be version %d", m.id, machine.Version(), revision, should.version)
	}
	if machine.Digest() != should.state {
		j.fail(StateMachine, "the state of server %d after entry %d is wrong", m.id, revision)
	}
}

// fail ends the run with a violation. If Config.Judge names one judge, the others are not heard.
func (j *judge) fail(oracle Oracle, format string, arguments ...any) {
	if alone := j.world.config.Judge; alone == "" || alone == oracle {
		fail(oracle, format, arguments...)
	}
}

// noteAppended notes a record that is on its way to a member's disk.
func (j *judge) noteAppended(m *member, r *raft.Record) {
	v := j.view(m)
	j.checkReadable(m, r.Snapshot, r.Entries)
	if r.Snapshot != nil {
		j.world.hit(snapshotInstalled)
		if v.lacksSnapshot {
			v.lacksSnapshot = false
			j.world.hit(snapshotReplaced)
		}
	} else if len(r.Entries) > 0 && r.Entries[0].Index <= v.durable.base+raft.Index(len(v.durable.terms)) {
		j.world.hit(entriesCut)
	}
	v.pending, v.recordedLease = append(v.pending, *r), max(v.recordedLease, r.Lease)
}

// notePersisted notes that a member learns that its records are durable.
func (j *judge) notePersisted(m *member, sequence uint64) {
	v := j.view(m)
	done := 0
	for ; done < len(v.pending) && v.pending[done].Sequence <= sequence; done++ {
		j.checkPromise(m, &v.pending[done])
		j.checkVoteRegained(m, v.pending[done].Term)
		v.durable.write(&v.pending[done])
	}
	v.pending = append(v.pending[:0], v.pending[done:]...)
	j.noteRepaired(m)
	j.noteRollbackRepaired(m)
}

// checkPromise judges a record that has become durable: the term never falls, and the vote of a term never changes.
func (j *judge) checkPromise(m *member, r *raft.Record) {
	disk := &j.view(m).durable
	if r.Term < disk.term || r.Term == disk.term && disk.vote != 0 && r.Vote != disk.vote {
		j.fail(Monotonic, "server %d has promised term %d and its vote to %d, and now writes term %d and a vote for %d", m.id, disk.term, disk.vote, r.Term, r.Vote)
	}
}

// noteFormed notes what a member's disk holds when the cluster is formed.
func (j *judge) noteFormed(m *member) {
	j.view(m).durable = shadow{term: 1, base: j.world.firstSnapshot().Index, baseTerm: 1}
}

// noteDiskReplaced notes that a member has a new, empty disk.
func (j *judge) noteDiskReplaced(m *member) {
	v := j.view(m)
	v.durable, v.damagedLog, v.pending = shadow{}, nil, v.pending[:0]
	v.promiseEnds, v.recordedLease = 0, 0
}

// noteStopped forgets what only the process knew.
func (j *judge) noteStopped(m *member) {
	j.noteLeadershipEnd(m)
	v := j.view(m)
	if until := v.stickiness.promise.end(); until != 0 {
		v.promiseEnds = j.world.Now() + until - m.now()
	}
	clear(v.acknowledged[:])
	v.term, v.commit, v.applied, v.role, v.removed, v.stickiness, v.voteRequests = 0, 0, 0, 0, 0, stickiness{}, nil
}

// noteStarted checks the machine that a new process has restored.
func (j *judge) noteStarted(m *member) {
	j.view(m).leaderClock.begin(j.world.Now(), m.now())
	j.inheritPromise(m)
	j.checkRollbackKnown(m)
	j.checkMachine(m)
}

// checkFinalState checks the invariants of every running member at the end of the run.
func (j *judge) checkFinalState() {
	for _, m := range j.world.members {
		if !m.up() {
			continue
		}
		m.server.Node().Check()
		m.checkReplacedInTime()
		if err := m.server.Machine().Check(); err != nil {
			j.fail(Assertion, "the machine of server %d: %v", m.id, err)
		}
	}
}
