package server

import (
	"cmp"
	"fmt"
	"slices"

	"lockd/lockfsm"
	"lockd/raft"
)

// entryOverhead is about how many bytes an entry takes besides its data, on disk and in memory.
const entryOverhead = 64

const (
	// defaultDrainWork is the default of Config.DrainWork. It takes some tens of milliseconds.
	defaultDrainWork = 32 << 10
	// maxUnapplied bounds the committed entries that wait for later Drains. A member that is slower than its leader
	// applies what exceeds it at once, and so slows down what it is sent.
	maxUnapplied = 1 << 20
	// maxCopies bounds the calls that wait for the answer of one Acquire.
	maxCopies = 16
)

// apply applies committed entries to the lock machine, and answers the calls that waited for them.
func (s *Server) apply() {
	if install := s.output.Install; install != nil {
		machine, err := restore(*install)
		if err != nil {
			panic(err.Error()) // the leader's snapshot can't be read: going on would only spread the damage
		}
		s.machine, s.bytesSinceSnapshot, s.unapplied = machine, 0, fifo[raft.Entry]{}
		s.noteRestored(install)
		if s.pendingSnapshot != nil { // an older snapshot, not handed out yet
			s.pendingSnapshot, s.snapshotInProgress = nil, false
		}
	}
	s.unapplied.push(s.output.Commit...)
	if !s.collect() {
		s.applySome()
		s.answerClosing()
	}
}

// takeEvents returns the events of the entries that were applied since the last Drain.
func (s *Server) takeEvents() []lockfsm.Event {
	events := s.events
	if s.events = s.events[:0]; cap(s.events) > maxIdleItems {
		s.events = nil
	}
	return events
}

// noteRestored is called when the machine was restored from a snapshot.
func (s *Server) noteRestored(snapshot *raft.Snapshot) {
	s.appliedTerm = snapshot.Term
	s.pastGrants.skipTo(s.machine)
	s.relocateWatchers()
}

// applySome applies entries until the work of one Drain is done.
func (s *Server) applySome() {
	before := s.machine.Counts()
	left := cmp.Or(s.config.DrainWork, defaultDrainWork)
	for ; s.unapplied.len() > 0 && (left > 0 || s.unapplied.len() > maxUnapplied); s.unapplied.pop() {
		s.applyEntry(s.unapplied.first())
		left -= 1 + s.applied.Work + len(s.applied.Renewals)
		if s.baseline.precedes(s.unapplied.first()) {
			s.events = append(s.events, s.applied.Events...)
		} else {
			before = s.machine.Counts()
			s.inherit(s.unapplied.first())
		}
	}
	s.count(before, s.machine.Counts())
}

// count adds what the applied entries have done. A snapshot from another member is not counted.
func (s *Server) count(before, now lockfsm.Counts) {
	s.statistics.Granted += now.Grants - before.Grants
	s.statistics.Released += now.Releases - before.Releases
	s.statistics.Expired += now.Expiries - before.Expiries
	s.statistics.TimedOut += now.TimedOut - before.TimedOut
}

func (s *Server) applyEntry(e *raft.Entry) {
	s.statistics.Applied++
	s.bytesSinceSnapshot += len(e.Data) + entryOverhead
	if err := applyToMachine(s.machine, e, &s.applied); err != nil {
		panic(fmt.Sprintf("server: entry %d can't be applied: %v", e.Index, err))
	}
	s.appliedTerm, s.renewals.preferred = e.Term, nil
	s.publishEvents()
	if e.Kind == raft.KindEmpty && e.Term == s.leaderTerm {
		s.collectOrphans()
		s.versionUpgrade.appliedAll, s.inheritedGrowth = true, 0
	}
	s.answer(e.Index)
	s.expiry.applied(e.Index)
	s.versionUpgrade.applied(e.Index)
}

// publishEvents passes the events of the last applied entry to watchers and histories.
func (s *Server) publishEvents() {
	for i := range s.applied.Events {
		e := &s.applied.Events[i]
		s.watchers.publish(e)
		switch e.Kind {
		case lockfsm.EventGranted:
			s.pastGrants.waits.add(e)
		case lockfsm.EventEnded:
			s.pastGrants.add(e)
		}
	}
}

// answer answers the calls that the last applied entry has decided.
func (s *Server) answer(index raft.Index) {
	for i := range s.applied.Settled {
		settled := &s.applied.Settled[i]
		for _, c := range s.calls.takeWaiters(settled.Place) {
			s.decide(c, settled.Result)
		}
	}
	// These are only proposals of this term, and an entry at such an index is the one proposed. Any other entry there
	// would be another leader's, and its term would have ended this one.
	var p proposal
	if !s.proposals.take(index, &p) {
		return
	}
	s.notePresent(p.call)
	for i, c := range p.renewals {
		s.notePresent(c)
		s.answerRenewal(c, p.by, s.applied.Renewals[i].Status)
	}
	if p.renewals == nil {
		s.answerProposal(&p)
	}
	if p.call != nil && p.call.stage == ended {
		s.calls.recycle(p.call)
	}
}

func (s *Server) answerRenewal(c *call, by principal, status lockfsm.Status) {
	var refusal Answer
	if objections := s.objectionsToRenewal(c); objections != 0 {
		by.Origin = c.From // an entry with a foreign session has one identity, but many addresses
		refusal = s.settleObjections(by, lockfsm.Renew{Sessions: []lockfsm.SessionID{c.renewal.session}}, objections)
	}
	assertRefused(refusal, status)
	switch {
	case c.stage == ended:
	case refusal != nil:
		s.reply(c, refusal)
	default:
		s.decide(c, s.renewed(c.renewal, status))
	}
}

// assertRefused keeps the status Denied from clients. A released client would take it for a renewal.
func assertRefused(refusal Answer, status lockfsm.Status) {
	if (refusal != nil) != (status == lockfsm.Denied) {
		panic("server: a command is refused for an objection if the lock machine has denied it, and only then")
	}
}

// ownResult returns the result of the last applied command. An entry ends minimum times both before and after its
// command, so an Acquire that is queued or repeated in it may also be granted in it.
func (s *Server) ownResult() lockfsm.Result {
	result := s.applied.Result
	if result.Status != lockfsm.Waiting {
		return result
	}
	if at := slices.IndexFunc(s.applied.Settled, func(w lockfsm.Settled) bool { return w.Place == result.Place }); at >= 0 {
		return s.applied.Settled[at].Result
	}
	return result
}

const sharedToken = "the lock is shared, and all its holders have this token: name one of them by its place, too"

func (s *Server) answerProposal(p *proposal) {
	result, refusal := s.ownResult(), s.settleObjections(p.by, p.command, s.applied.Objections)
	assertRefused(refusal, result.Status)
	if result.Current != 0 && !s.learnsHolder(p.by, p.command, result) {
		result.Current = 0
	}
	switch c := p.call; {
	case p.ticket != nil:
		p.ticket.refusal, p.ticket.pending = refusal, false
	case c == nil:
	case c.stage == ended:
		if _, acquires := p.command.(lockfsm.Acquire); acquires && (result.Status == lockfsm.OK || result.Status == lockfsm.Waiting) {
			s.withdrawUnnumbered(c, lockfsm.Place(p.index))
		}
	case refusal != nil:
		s.reply(c, refusal)
	case result.Status == lockfsm.SharedToken: // released clients don't know that status
		s.refuse(c, Invalid, sharedToken)
	default:
		s.answerCommand(c, p.command, result)
	}
}

// answerCommand answers the call of an executed command, or lets it wait for what the command has only begun.
func (s *Server) answerCommand(c *call, command lockfsm.Command, result lockfsm.Result) {
	switch command := command.(type) {
	case lockfsm.Acquire:
		if result.Status == lockfsm.Waiting {
			if s.addWaiter(c, result.Place); command.Sequence == 0 {
				s.queued = append(s.queued, Queued{c.ID, result.Place})
			}
			return
		}
		if result.Status == lockfsm.SequenceForgotten || result.Status == lockfsm.OK && result.Current != result.Token {
			result.Notices = s.revocationsOf(command, cmp.Or(result.Place, command.Place))
		}
	case lockfsm.Close:
		if s.machine.Ending(result.Session) {
			s.calls.move(c, forClearing)
			c.closed = new(result)
			return
		}
	case lockfsm.Revoke:
		s.reply(c, s.revoked(command, result))
		return
	case lockfsm.Withdraw: // of a wait that was to be resumed
		result.Status = lockfsm.Canceled
	}
	s.decide(c, result)
}

// addWaiter lets a call wait at a place. If its client has repeated it many times without hanging up, the oldest copy
// is answered.
func (s *Server) addWaiter(c *call, place lockfsm.Place) {
	if copies := s.calls.byPlace[place]; len(copies) >= maxCopies {
		s.refuse(copies[0], Unknown, "the request was repeated, and the newer calls wait for the lock in its place")
	}
	s.calls.enqueue(c, place)
}

// takeSnapshot takes a snapshot when the log has grown enough, or when a damaged file has to be replaced. It returns
// the snapshot as soon as the records that it rests on are durable.
func (s *Server) takeSnapshot() (order *Snapshotting) {
	latest, at := s.node.Latest(), raft.Index(s.machine.Revision())
	heals := s.damagedThrough != 0 && at >= max(s.damagedThrough, latest.Index)
	if !s.snapshotInProgress && (heals || s.bytesSinceSnapshot >= max(s.config.SnapshotBytes, len(latest.Data))) {
		s.snapshotInProgress, s.bytesSinceSnapshot = true, 0
		s.statistics.Snapshots++
		s.pendingSnapshot = &Snapshotting{Snapshot: s.node.SnapshotAt(at), Machine: s.machine.Snapshot()}
		if heals {
			s.damagedThrough = 0
		}
	}
	if s.pendingSnapshot != nil && s.pendingSnapshot.Snapshot.Index <= s.node.Covered() {
		order, s.pendingSnapshot = s.pendingSnapshot, nil
	}
	return order
}
