package sim

import (
	"slices"

	"lockd/internal/harness/lockmodel"
	"lockd/lockfsm"
)

// compare compares what the machine did with what the model says. The worst difference is reported first: a lock
// granted wrongly comes before a wrong answer.
func (l *lockJudge) compare(expected lockfsm.Applied, command lockfsm.Command) {
	result, want := l.applied.Result, expected.Result
	acquire, acquires := command.(lockfsm.Acquire)
	if acquires && result.Status == lockfsm.OK && result.Token != want.Token {
		l.wrongGrant(acquire.Name, acquire.Session, result.Token)
	}
	for _, s := range l.applied.Settled {
		if s.Result.Status == lockfsm.OK && l.Sessions[s.Result.Session] == nil {
			l.wrongSettlement(s) // its consequences are not the fault
		}
	}
	same := func(a, s lockfsm.Settled) bool {
		return a.Place == s.Place && a.Result.Status == s.Result.Status && a.Result.Token == s.Result.Token
	}
	for _, s := range l.applied.Settled {
		// A waiter that was granted the right token out of turn is reported below.
		rightly := slices.ContainsFunc(expected.Settled, func(other lockfsm.Settled) bool { return same(other, s) })
		if s.Result.Status == lockfsm.OK && !rightly {
			l.wrongSettlement(s)
		}
	}
	if result.Last != l.Last {
		l.world.judge.fail(Tokens, "entry %d: the highest token is %d, and should be %d", l.Revision, result.Last, l.Last)
	}
	if !slices.EqualFunc(l.applied.Settled, expected.Settled, same) {
		l.world.judge.fail(ExactlyOnce, "entry %d settles %d waiters, in another way or order than the %d it should", l.Revision, len(l.applied.Settled), len(expected.Settled))
	}
	if !slices.Equal(l.applied.Ended, expected.Ended) {
		l.world.judge.fail(ExactlyOnce, "entry %d ends sessions %v, and should end %v", l.Revision, l.applied.Ended, expected.Ended)
	}
	if renew, renews := command.(lockfsm.Renew); renews {
		l.compareRenewals(renew, expected.Renewals)
	}
	if result.Status != want.Status || result.Session != want.Session || result.Token != want.Token || result.Place != want.Place {
		l.world.judge.fail(ExactlyOnce, "entry %d, %T, is answered with status %d, session %d, token %d, place %d, and should be with %d, %d, %d, %d", l.Revision, command,
			result.Status, result.Session, result.Token, result.Place, want.Status, want.Session, want.Token, want.Place)
	}
	if acquires && result.Current != want.Current {
		l.world.judge.fail(Reply, "entry %d tells session %d that token %d holds lock %s, and should name token %d",
			l.Revision, acquire.Session, result.Current, acquire.Name, want.Current)
	}
	if result != want || !slices.Equal(l.applied.Settled, expected.Settled) {
		l.world.judge.fail(Status, "entry %d, %T, gives %+v and %+v, and should give %+v and %+v",
			l.Revision, command, result, l.applied.Settled, want, expected.Settled)
	}
	if !lockmodel.SameEvents(l.applied.Events, expected.Events) {
		l.world.judge.fail(Status, "entry %d, %T, has the events %+v, and should have %+v", l.Revision, command, l.applied.Events, expected.Events)
	}
	if counts := l.replica.Counts(); counts != l.Counts() {
		l.world.judge.fail(Status, "after entry %d the machine counts %+v, and should count %+v", l.Revision, counts, l.Counts())
	}
}

// wrongSettlement reports what is wrong with the grant of a waiter.
func (l *lockJudge) wrongSettlement(s lockfsm.Settled) {
	for _, t := range l.Queue {
		if t.Place == s.Place {
			l.wrongGrant(t.Name, t.Session, s.Result.Token)
		}
	}
	l.wrongGrant("", s.Result.Session, s.Result.Token)
}

// wrongGrant reports what is wrong with a grant that the model does not have.
func (l *lockJudge) wrongGrant(name string, session lockfsm.SessionID, token lockfsm.Token) {
	if l.Sessions[session] == nil {
		l.world.judge.fail(DeadSession, "entry %d grants token %d to session %d, which has ended", l.Revision, token, session)
	}
	before, held := l.holdersBefore, func(h *lockmodel.Holder) bool { return h.Name == name }
	if at := slices.IndexFunc(before, held); at >= 0 && slices.Contains(l.Holders, before[at]) {
		if before[at].Session == 0 {
			l.world.judge.fail(MinimumTime, "entry %d grants lock %s to session %d as token %d, while it is kept under token %d until %v, and it is %v",
				l.Revision, name, session, token, before[at].Token, before[at].MinimumEnd(), l.Time)
		}
		l.world.judge.fail(Exclusion, "entry %d grants lock %s to session %d as token %d, while session %d holds it as token %d",
			l.Revision, name, session, token, before[at].Session, before[at].Token)
	}
	if slices.ContainsFunc(l.Queue, func(t *lockmodel.Waiter) bool { return t.Name == name }) {
		l.world.judge.fail(FirstCome, "entry %d grants lock %s to session %d as token %d, and somebody else was first", l.Revision, name, session, token)
	}
	l.world.judge.fail(ExactlyOnce, "entry %d grants session %d token %d, and should not", l.Revision, session, token)
}

// compareRenewals compares which sessions the machine has renewed.
func (l *lockJudge) compareRenewals(c lockfsm.Renew, expected []lockfsm.Renewal) {
	if len(l.applied.Renewals) != len(c.Sessions) {
		l.world.judge.fail(ExactlyOnce, "entry %d renews %d sessions, and answers %d", l.Revision, len(c.Sessions), len(l.applied.Renewals))
		return
	}
	for i, id := range c.Sessions {
		if told := l.applied.Renewals[i]; told != expected[i] {
			l.world.judge.fail(ExactlyOnce, "entry %d tells session %d that its renewal has status %d, and should tell it %d", l.Revision, id, told.Status, expected[i].Status)
		}
	}
}

// checkLimits checks the machine after an entry: the entry has done a bounded amount of work, and the state fits into
// the memory of the members.
func (l *lockJudge) checkLimits(step int) {
	// An entry takes a step of waits, two each of minimum times and revocations, and one each of an ended session's
	// locks and answers. Beside that it drops the dead waiters of the locks that it hands over, and its command may end
	// two grants.
	steps := 4*int64(step) + int64(max(step, lockfsm.MaxRequests))
	if l.world.knobs.isOverseen() {
		steps += 2 * int64(step)
	}
	if most := steps + int64(len(l.applied.Settled)) + 2; int64(l.applied.Work) > most {
		l.world.judge.fail(Bounded, "entry %d ends %d waits, grants and answers, and may end %d", l.Revision, l.applied.Work, most)
	}
	if budget := l.world.knobs.budget; budget > 0 && l.replica.Bytes() > maxStateBytes(budget) {
		l.world.judge.fail(Bounded, "after entry %d the state takes %d bytes, and the members have room for %d", l.Revision, l.replica.Bytes(), budget)
	}
}

// checkAdmitted checks that an Acquire with a large value fits into the largest budget. Small ones are not checked:
// they pass if they acknowledge enough answers, although a command in flight may free those first.
func (l *lockJudge) checkAdmitted(command lockfsm.Command, bytesBefore int64) {
	const smallGrowth = 2 << 10
	_, acquires := command.(lockfsm.Acquire)
	if bytes, budget := l.replica.Bytes(), l.world.knobs.budgetOf(0); acquires && budget > 0 && bytes > max(bytesBefore+smallGrowth, budget) {
		l.world.judge.fail(Bounded, "entry %d lets the state grow from %d to %d bytes, and the members have room for %d", l.Revision, bytesBefore, bytes, budget)
	}
}
