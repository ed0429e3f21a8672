package sim

import (
	"cmp"
	"slices"

	"lockd/lockfsm"
)

// The lock model's part of "Work in steps" (package lockfsm). The waiters and holders of a session that has ended stay
// in the model's lists until a step or a command gets to them.

// stepOf returns how many waits or grants one step of an entry may end.
func (l *lockModel) stepOf(command lockfsm.Command) int {
	if l.version < lockfsm.SettingsVersion {
		return 1 << 30
	}
	step := cmp.Or(l.replica.Settings().Step, 1024)
	switch command.(type) {
	case lockfsm.Close, lockfsm.Expire, lockfsm.Clock:
		return step
	}
	return max(1, step/64)
}

// clearSessions takes a step for sessions that have ended. First their waits end, then their locks are handed over,
// and then their answers are deleted.
func (l *lockModel) clearSessions(sessions []lockfsm.SessionID) {
	limit := l.work + l.step
	for _, id := range sessions {
		for _, w := range slices.Clone(l.queue) {
			if w.session == id && l.work < limit {
				l.world.hit(waiterEnded)
				l.endWait(w, lockfsm.UnknownSession)
			}
		}
	}
	for _, id := range sessions {
		for _, h := range slices.Clone(l.holders) {
			if h.session == id && l.work < limit {
				l.giveBack(h)
			}
		}
	}
	limit = l.work + max(l.step, lockfsm.MaxRequests)
	for _, id := range sessions {
		holds := slices.ContainsFunc(l.holders, func(h *holder) bool { return h.session == id })
		if !holds && !slices.ContainsFunc(l.queue, func(w *waiter) bool { return w.session == id }) && l.deleteAnswers(id, limit) {
			l.ending = slices.DeleteFunc(l.ending, func(other lockfsm.SessionID) bool { return other == id })
		}
	}
}

// deleteAnswers deletes the answers of an ended session until the work reaches the limit, and reports whether all are
// gone. No command reads them, so it does not matter which are left.
func (l *lockModel) deleteAnswers(id lockfsm.SessionID, limit int) bool {
	for key := range l.answers {
		if key.session != id {
			continue
		}
		if l.work >= limit {
			return false
		}
		delete(l.answers, key)
		l.work++
	}
	return true
}

// continueEnding is the step of a Clock.
func (l *lockModel) continueEnding() {
	if len(l.ending) > 0 {
		l.world.hit(endedInSteps)
		l.clearSessions(slices.Sorted(slices.Values(l.ending))[:min(l.step, len(l.ending))])
	}
}

// takeFromEnded gives a lock back if its holder's session has ended.
func (l *lockModel) takeFromEnded(name string) {
	if h := l.holder(name); h != nil && slices.Contains(l.ending, h.session) {
		l.giveBack(h)
	}
}

// nextWaiter removes and returns the first waiter of a lock that may be granted it; nil: there is none.
func (l *lockModel) nextWaiter(name string) *waiter {
	for {
		at := slices.IndexFunc(l.queue, func(w *waiter) bool { return w.name == name })
		if at < 0 {
			return nil
		}
		switch w := l.queue[at]; {
		case l.sessions[w.session] == nil:
			l.endWait(w, lockfsm.UnknownSession)
		case w.until != lockfsm.Forever && w.until <= l.now:
			l.endWait(w, lockfsm.TimedOut)
		default:
			l.queue = slices.Delete(l.queue, at, at+1)
			return w
		}
	}
}

// checkLimits judges the machine after an entry: the entry has done a bounded amount of work, and the state fits into
// the memory of the members.
func (l *lockModel) checkLimits() {
	// An entry takes a step of waits, two of minimum times, and one each of an ended session's locks and answers.
	// Beside that it drops the dead waiters of the locks that it hands over, and its command may end two grants.
	steps := 4*int64(l.step) + int64(max(l.step, lockfsm.MaxRequests))
	if most := steps + int64(len(l.applied.Settled)) + 2; int64(l.applied.Work) > most {
		l.world.judge.fail(Bounded, "entry %d ends %d waits, grants and answers, and may end %d", l.index, l.applied.Work, most)
	}
	if budget := l.world.knobs.budget; budget > 0 && l.replica.Bytes() > maxStateBytes(budget) {
		l.world.judge.fail(Bounded, "after entry %d the state takes %d bytes, and the members have room for %d", l.index, l.replica.Bytes(), budget)
	}
}
