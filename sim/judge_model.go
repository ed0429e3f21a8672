package sim

import (
	"slices"
	"strings"
	"time"

	"lockd/internal/harness/lockmodel"
	"lockd/internal/harness/trace"
	"lockd/lockfsm"
	"lockd/raft"
	"lockd/schedule"
)

// lockJudge applies each committed entry to the reference model and to a lock machine of its own, and compares the
// results. As the model's observer it also checks expiries and grants against true time.
type lockJudge struct {
	*lockmodel.Model
	world    *world
	replica  *lockfsm.Machine // the machine under test
	applied  lockfsm.Applied  // by the replica, at the present entry
	proposed proposalTime     // of the present entry

	holdersBefore []*lockmodel.Holder // before the present entry
	renewals      map[lockfsm.SessionID]renewal
	grants        map[grantID]grant // all grants ever made
	grantSpans    map[grantID]*trace.Span
	waitSpans     map[lockfsm.Place]*trace.Span

	openedBy   map[lockfsm.SessionID]string // the identity of each session that has ever had one
	erraticHas lockfsm.Quota
}

// renewal bounds, in true time, when a session was last renewed.
type renewal struct {
	proposed proposalTime  // of its last renewal, or of its Open
	latest   time.Duration // the latest time at which a renewal may have been proposed
}

// grant is a lock that was granted, to which session, for how long at least and at most, and when.
type grant struct {
	claim
	grantedBy   uint64 // the entry
	endedBy     uint64 // the entry; zero: it lasts
	session     lockfsm.SessionID
	minimum     time.Duration
	maximum     time.Duration
	proposed    proposalTime
	committedAt time.Duration
	since       time.Duration // cluster time
}

func newLockJudge(w *world) *lockJudge {
	l := &lockJudge{
		world: w, replica: w.firstMachine(), renewals: map[lockfsm.SessionID]renewal{}, grants: map[grantID]grant{},
		grantSpans: map[grantID]*trace.Span{}, waitSpans: map[lockfsm.Place]*trace.Span{},
		openedBy: map[lockfsm.SessionID]string{},
	}
	l.Model = lockmodel.New(w.epoch, l.replica.Version(), l.replica.Settings(), l)
	return l
}

// apply executes an entry, and returns the state after it.
func (l *lockJudge) apply(e *raft.Entry, proposed proposalTime) machineState {
	if l.world.Log() != nil {
		l.traceEntry(e)
	}
	if e.Time < l.Time {
		l.world.judge.fail(Monotonic, "cluster time falls from %v to %v at entry %d", l.Time, e.Time, e.Index)
	}
	l.proposed, l.holdersBefore = proposed, append(l.holdersBefore[:0], l.Holders...)
	index := uint64(e.Index)
	if e.Kind != raft.KindCommand {
		expected := l.Apply(index, e.Time, nil)
		l.replica.Advance(index, e.Time, &l.applied)
		l.traceApplied(nil)
		l.checkEvents()
		l.compare(expected, nil)
		return l.state(expected)
	}
	logged, err := lockfsm.Decode(e.Data)
	if err != nil {
		l.world.judge.fail(ExactlyOnce, "entry %d is no command: %v", e.Index, err)
	}
	if written := lockfsm.Version(e.Data[0]); written > l.Version {
		l.world.judge.fail(InForce, "entry %d is written in version %d, and version %d is in force", e.Index, written, l.Version)
	}
	command, _, _ := lockfsm.Unwrap(logged)
	step, bytesBefore := l.Step(command), l.replica.Bytes()
	if err := l.replica.Apply(index, e.Time, e.Data, &l.applied); err != nil {
		l.world.judge.fail(ExactlyOnce, "entry %d can't be applied: %v", e.Index, err)
	}
	l.traceApplied(command)
	if l.checkOwnership(logged); l.applied.Result.Status != lockfsm.Denied {
		l.world.judge.checkTicketEnd(command)
	}
	expected := l.Apply(index, e.Time, logged)
	if closed, is := command.(lockfsm.Close); is && slices.Contains(expected.Ended, closed.Session) {
		l.world.judge.noteClosed(closed.Session)
	}
	l.checkEvents()
	l.compare(expected, command)
	l.checkLimits(step)
	l.checkQuota()
	l.checkAdmitted(command, bytesBefore)
	if withdraw, is := command.(lockfsm.Withdraw); is {
		l.world.judge.checkWithdrawal(withdraw, e.Term)
	}
	return l.state(expected)
}

// checkEvents shows the machine's events to the oracles that don't ask the model.
func (l *lockJudge) checkEvents() {
	next, due := l.replica.NextEnd()
	l.world.judge.checkOccupancy(l.applied.Events, due && next <= l.replica.Time())
	l.world.judge.checkRevocations(l.applied.Events)
}

func (l *lockJudge) state(applied lockfsm.Applied) machineState {
	r := l.replica
	return machineState{digest: r.Digest(), version: l.Version, time: r.Time(), counts: r.Counts(), bytes: r.Bytes(), applied: applied}
}

// notRenewedSince reports whether a session lives, and no renewal of it was proposed at or after a true time.
func (l *lockJudge) notRenewedSince(id lockfsm.SessionID, at time.Duration) bool {
	return l.Sessions[id] != nil && l.renewals[id].latest < at
}

// tooEarly reports whether a span of cluster time that began with a proposal can't be over yet, even by the fastest
// clock allowed.
func (l *lockJudge) tooEarly(began proposalTime, span time.Duration) bool {
	w := l.world
	return w.Now() < earliestExpiry(began.at, span, w.judge.clusterAhead-began.ahead, w.knobs.drift)
}

// The remaining methods implement lockmodel.Observer.

func (l *lockJudge) Opened(id lockfsm.SessionID) {
	l.world.judge.checkOpened(id)
	l.renewals[id] = renewal{proposed: l.proposed}
}

func (l *lockJudge) Renewed(id lockfsm.SessionID) {
	r := l.renewals[id]
	r.latest = max(r.latest, l.proposed.drained)
	if l.proposed.at > r.proposed.at {
		r.proposed = l.proposed
	}
	l.renewals[id] = r
}

func (l *lockJudge) Expires(s *lockmodel.Session) {
	if l.world.Log() != nil {
		l.traceExpiry(s)
	}
	if renewed := l.renewals[s.ID].proposed; l.tooEarly(renewed, s.TTL) {
		l.world.judge.fail(EarlyExpiry, "session %d, of %v, expires %v after its last renewal was proposed", s.ID, s.TTL, l.world.Now()-renewed.at)
	}
	l.world.judge.checkExpired(s.ID)
	l.world.judge.checkTicketExpired(s.ID, l.renewals[s.ID].proposed.at)
}

func (l *lockJudge) Upgraded(to lockfsm.Version) {
	w := l.world
	w.judge.upgradedAt = w.Now()
	w.Tell("committed: version %d is in force", to)
	if w.knobs.Enabled[schedule.Upgrade] {
		w.CountObserved(schedule.Upgrade)
		w.hit(versionRaised)
	}
}

func (l *lockJudge) Granted(h *lockmodel.Holder) {
	if l.world.Log() != nil {
		l.traceGrant(h)
	}
	l.world.judge.checkOldLeasesOver(h.Token)
	l.grants[claimOf(h).id()] = grant{
		claim: claimOf(h), session: h.Session, minimum: h.Minimum, maximum: h.Maximum,
		proposed: l.proposed, committedAt: l.world.Now(), since: l.Time, grantedBy: l.Revision,
	}
	l.world.judge.checkTicketGrant(h)
	l.world.strayAtGrant(h.Session, claimOf(h))
	l.world.revoker.noteGrant(h)
}

func (l *lockJudge) Revoked(h *lockmodel.Holder) {
	l.world.Tell("committed: token %d of lock %s is revoked", h.Token, h.Name)
}

func (l *lockJudge) ReleasedByOther(h *lockmodel.Holder) {
	l.world.judge.releasedElsewhere[claimOf(h).id()] = l.Revision
}

func (l *lockJudge) MinimumEnds(h *lockmodel.Holder) {
	if granted := l.grants[claimOf(h).id()].proposed; l.tooEarly(granted, h.Minimum) {
		l.world.judge.fail(MinimumTime, "lock %s, which token %d holds for at least %v, is passed on %v after the grant was proposed",
			h.Name, h.Token, h.Minimum, l.world.Now()-granted.at)
	}
}

func (l *lockJudge) GrantEnds(h *lockmodel.Holder) {
	if l.world.Log() != nil {
		l.traceGrantEnd(claimOf(h))
	}
	g := l.grants[claimOf(h).id()]
	g.endedBy = l.Revision
	l.grants[g.id()] = g
	l.world.judge.checkTicketGrantEnded(g.claim)
}

func (l *lockJudge) Passed(from, to *lockmodel.Holder) {
	l.world.hit(waiterServed)
	// The probe lock passes between all clients anyway, and tickets, scripts and clients with bugs have their own load.
	if to.Owner != from.Owner && !l.world.Healed() && isClient(from.Owner) && isClient(to.Owner) {
		l.world.hit(lockPassed)
	}
}

func isClient(owner string) bool { return strings.HasPrefix(owner, clientOwner) }

func (l *lockJudge) Reached(s lockmodel.Situation) { l.world.hit(modelProbes[s]) }

var modelProbes = [lockmodel.Situations]probe{
	lockmodel.WaiterTimedOut:      waiterTimedOut,
	lockmodel.WaiterEnded:         waiterEnded,
	lockmodel.HolderExpired:       holderExpired,
	lockmodel.RenewalTooLate:      renewalTooLate,
	lockmodel.ExpiryOvertaken:     expiryOvertaken,
	lockmodel.AnswerRemembered:    answerRemembered,
	lockmodel.GrantTakenBack:      grantTakenBack,
	lockmodel.CancelFirst:         cancelFirst,
	lockmodel.StaleReleaseRefused: staleReleaseRefused,
	lockmodel.LockKept:            lockKept,
	lockmodel.EndedInSteps:        endedInSteps,
	lockmodel.RefusedCopyRefused:  refusedCopyRefused,
	lockmodel.MaximumOver:         maximumOver,
	lockmodel.RevokedGivenBack:    revokedLockReturned,
	lockmodel.RevokedLeaseOver:    revokedLeaseOver,
	lockmodel.RevokedByForce:      revocationForced,
	lockmodel.NoticeAcknowledged:  revocationAcknowledged,
	lockmodel.OldRenewalRefused:   renewalRefused,
	lockmodel.TooManyNotices:      renewalRefused,
	lockmodel.StrangerDenied:      strangerDenied,
	lockmodel.ObjectionWaived:     objectionWaived,
}
