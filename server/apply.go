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
	// maxIdleEvents bounds the buffer for events that is kept after a burst.
	maxIdleEvents = 4096
)

// apply applies committed entries to the lock machine, and answers the calls that waited for them.
func (s *Server) apply() {
	if install := s.output.Install; install != nil {
		machine, err := restore(*install)
		if err != nil {
			panic(err.Error()) // the leader's snapshot can't be read: going on would only spread the damage
		}
		s.machine, s.bytesSinceSnapshot, s.unapplied = machine, 0, nil
		s.noteRestored(install)
		if s.pendingSnapshot != nil { // an older snapshot, not handed out yet
			s.pendingSnapshot, s.snapshotInProgress = nil, false
		}
	}
	if len(s.unapplied) == 0 {
		s.unapplied = slices.Clip(s.output.Commit) // the log's own memory
	} else {
		s.unapplied = append(s.unapplied, s.output.Commit...)
	}
	s.applySome()
	s.answerClosing()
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
	if s.events = s.events[:0]; cap(s.events) > maxIdleEvents {
		s.events = nil
	}
	for ; len(s.unapplied) > 0 && (left > 0 || len(s.unapplied) > maxUnapplied); s.unapplied = s.unapplied[1:] {
		s.applyEntry(&s.unapplied[0])
		left -= 1 + s.applied.Work + len(s.applied.Renewals)
		if s.baseline.precedes(&s.unapplied[0]) {
			s.events = append(s.events, s.applied.Events...)
		} else {
			before = s.machine.Counts()
		}
	}
	if len(s.unapplied) == 0 {
		s.unapplied = nil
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
		if s.watchers.publish(e); e.Kind == lockfsm.EventEnded {
			s.pastGrants.add(e)
		}
	}
}

// answer answers the calls that the last applied entry has decided.
func (s *Server) answer(index raft.Index) {
	for i := range s.applied.Settled {
		settled := &s.applied.Settled[i]
		for _, w := range s.calls.takeWaiters(settled.Place) {
			s.reply(w.call, settled.Result)
		}
	}
	// The table holds only proposals of this term, and an entry at such an index is the one proposed. Any other entry
	// there would be another leader's, and its term would have ended this one.
	p, found := s.calls.takeProposal(index)
	if !found {
		return
	}
	for i, r := range p.renewals {
		s.answerRenewal(r, p.by, s.applied.Renewals[i].Status)
	}
	if p.renewals == nil {
		s.answerProposal(p)
	}
}

func (s *Server) answerRenewal(r renewal, by asker, status lockfsm.Status) {
	var refusal Answer
	if objections := s.objectionsToRenewal(r); objections != 0 {
		by.Origin = r.from // an entry with a foreign session has one identity, but many addresses
		refusal = s.settleObjections(by, lockfsm.Renew{Sessions: []lockfsm.SessionID{r.session}}, objections)
	}
	assertRefused(refusal, status)
	switch {
	case r.call == 0:
	case refusal != nil:
		s.reply(r.call, refusal)
	default:
		s.reply(r.call, s.renewed(r, status))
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

func (s *Server) answerProposal(p proposal) {
	result, refusal := s.ownResult(), s.settleObjections(p.by, p.command, s.applied.Objections)
	assertRefused(refusal, result.Status)
	if result.Current != 0 && !s.learnsHolder(p.by, p.command, result) {
		result.Current = 0
	}
	acquire, _ := p.command.(lockfsm.Acquire)
	_, closes := p.command.(lockfsm.Close)
	revoke, revokes := p.command.(lockfsm.Revoke)
	switch {
	case p.abandoned && (result.Status == lockfsm.OK || result.Status == lockfsm.Waiting):
		s.withdraw(lockfsm.Withdraw{Name: acquire.Name, Place: lockfsm.Place(p.index)})
	case p.hold != nil:
		p.hold.refusal = refusal
	case p.call == 0:
	case refusal != nil:
		s.reply(p.call, refusal)
	case result.Status == lockfsm.SharedToken: // released clients don't know that status
		s.refuse(p.call, Invalid, sharedToken)
	case revokes:
		s.reply(p.call, s.revoked(revoke, result))
	case closes && s.machine.Ending(result.Session):
		s.calls.closing[p.call] = result
	case result.Status == lockfsm.Waiting:
		s.addWaiter(result.Place, waiter{p.call, acquire})
		if acquire.Sequence == 0 {
			s.queued = append(s.queued, Queued{p.call, result.Place})
		}
	default:
		if _, resumed := p.command.(lockfsm.Withdraw); resumed {
			result.Status = lockfsm.Canceled
		}
		s.reply(p.call, result)
	}
}

// addWaiter lets a call wait at a place. If its client has repeated it many times without hanging up, the oldest copy
// is answered.
func (s *Server) addWaiter(place lockfsm.Place, w waiter) {
	if copies := s.calls.waiting[place]; len(copies) >= maxCopies {
		oldest := copies[0].call
		s.calls.hangup(oldest) // it has a sequence number, so nothing is to be withdrawn
		s.refuse(oldest, Unknown, "the request was repeated, and the newer calls wait for the lock in its place")
	}
	s.calls.addWaiter(place, w)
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
