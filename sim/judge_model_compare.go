package sim

import (
	"slices"

	"lockd/lockfsm"
)

// compare compares what the machine did with what the model says. The worst difference is reported first: a lock
// granted wrongly comes before a wrong answer.
func (l *lockModel) compare(before []*holder, expected answer, command lockfsm.Command) {
	result := l.applied.Result
	acquire, acquires := command.(lockfsm.Acquire)
	if acquires && result.Status == lockfsm.OK && result.Token != expected.token {
		l.wrongGrant(before, acquire.Name, acquire.Session, result.Token)
	}
	for _, s := range l.applied.Settled {
		if s.Result.Status == lockfsm.OK && l.sessions[s.Result.Session] == nil {
			l.wrongSettlement(before, s) // its consequences are not the fault
		}
	}
	same := func(a, s lockfsm.Settled) bool {
		return a.Place == s.Place && a.Result.Status == s.Result.Status && a.Result.Token == s.Result.Token
	}
	for _, s := range l.applied.Settled {
		// A waiter that was granted the right token out of turn is reported below.
		rightly := slices.ContainsFunc(l.settled, func(other lockfsm.Settled) bool { return same(other, s) })
		if s.Result.Status == lockfsm.OK && !rightly {
			l.wrongSettlement(before, s)
		}
	}
	if result.Last != l.last {
		l.world.judge.fail(Tokens, "entry %d: the highest token is %d, and should be %d", l.index, result.Last, l.last)
	}
	if !slices.EqualFunc(l.applied.Settled, l.settled, same) {
		l.world.judge.fail(ExactlyOnce, "entry %d settles %d waiters, in another way or order than the %d it should", l.index, len(l.applied.Settled), len(l.settled))
	}
	if !slices.Equal(l.applied.Ended, l.ended) {
		l.world.judge.fail(ExactlyOnce, "entry %d ends sessions %v, and should end %v", l.index, l.applied.Ended, l.ended)
	}
	if renew, renews := command.(lockfsm.Renew); renews {
		l.compareRenewals(renew)
	}
	if result.Status != expected.status || result.Session != expected.session || result.Token != expected.token || result.Place != expected.place {
		l.world.judge.fail(ExactlyOnce, "entry %d, %T, is answered with status %d, session %d, token %d, place %d, and should be with %d, %d, %d, %d", l.index, command,
			result.Status, result.Session, result.Token, result.Place, expected.status, expected.session, expected.token, expected.place)
	}
	if acquires {
		l.compareCurrent(acquire, result)
	}
}

// compareCurrent compares the token under which a lock is held according to the answer to an Acquire. If the Acquire is
// repeated, the answer must show whether its session still holds the lock: a kept lock has no holder any more.
func (l *lockModel) compareCurrent(c lockfsm.Acquire, result lockfsm.Result) {
	current := lockfsm.Token(0)
	if h := l.holder(c.Name); h != nil {
		held, kept := l.sessions[h.session] != nil, h.session == 0 || h.minimumEnd > l.now
		if held || kept && h.token != result.Token && result.Status != lockfsm.SequenceForgotten {
			current = h.token
		}
	}
	if result.Current != current {
		l.world.judge.fail(Reply, "entry %d tells session %d that token %d holds lock %s, and should name token %d",
			l.index, c.Session, result.Current, c.Name, current)
	}
}

// wrongSettlement reports what is wrong with the grant of a waiter.
func (l *lockModel) wrongSettlement(before []*holder, s lockfsm.Settled) {
	for _, t := range l.queue {
		if t.place == s.Place {
			l.wrongGrant(before, t.name, t.session, s.Result.Token)
		}
	}
	l.wrongGrant(before, "", s.Result.Session, s.Result.Token)
}

// wrongGrant reports what is wrong with a grant that the model does not have.
func (l *lockModel) wrongGrant(before []*holder, name string, session lockfsm.SessionID, token lockfsm.Token) {
	if l.sessions[session] == nil {
		l.world.judge.fail(DeadSession, "entry %d grants token %d to session %d, which has ended", l.index, token, session)
	}
	held := func(h *holder) bool { return h.name == name }
	if at := slices.IndexFunc(before, held); at >= 0 && slices.Contains(l.holders, before[at]) {
		if before[at].session == 0 {
			l.world.judge.fail(MinimumTime, "entry %d grants lock %s to session %d as token %d, while it is kept under token %d until %v, and it is %v",
				l.index, name, session, token, before[at].token, before[at].minimumEnd, l.now)
		}
		l.world.judge.fail(Exclusion, "entry %d grants lock %s to session %d as token %d, while session %d holds it as token %d",
			l.index, name, session, token, before[at].session, before[at].token)
	}
	if slices.ContainsFunc(l.queue, func(t *waiter) bool { return t.name == name }) {
		l.world.judge.fail(FirstCome, "entry %d grants lock %s to session %d as token %d, and somebody else was first", l.index, name, session, token)
	}
	l.world.judge.fail(ExactlyOnce, "entry %d grants session %d token %d, and should not", l.index, session, token)
}

// compareRenewals compares which sessions the machine has renewed.
func (l *lockModel) compareRenewals(c lockfsm.Renew) {
	if len(l.applied.Renewals) != len(c.Sessions) {
		l.world.judge.fail(ExactlyOnce, "entry %d renews %d sessions, and answers %d", l.index, len(c.Sessions), len(l.applied.Renewals))
		return
	}
	for i, id := range c.Sessions {
		told, lives := l.applied.Renewals[i], l.sessions[id] != nil
		if told.Session != id || (told.Status == lockfsm.OK) != lives {
			l.world.judge.fail(ExactlyOnce, "entry %d tells session %d that its renewal has status %d, and it lives: %v", l.index, id, told.Status, lives)
		}
	}
}
