package lockmodel

import "lockd/lockfsm"

// noteWaiter adds an event about an Acquire that waits, or that has waited until now.
func (m *Model) noteWaiter(kind lockfsm.EventKind, w *Waiter, cause lockfsm.Cause, token lockfsm.Token) {
	m.applied.Events = append(m.applied.Events, lockfsm.Event{
		Kind: kind, Cause: cause, Revision: m.Revision, Name: w.Name, Place: w.Place, Session: w.Session, Owner: w.owner,
		Token: token, Duration: m.Time - w.since,
	})
}

// noteEnd adds the event for the end of a grant, or of the time for which its lock was kept.
func (m *Model) noteEnd(h *Holder, cause lockfsm.Cause, kept bool) {
	event := lockfsm.Event{
		Kind: lockfsm.EventFreed, Cause: cause, Kept: kept, Revision: m.Revision, Name: h.Name, Place: h.place,
		Session: h.Session, Owner: h.Owner, Token: h.Token, Duration: m.Time - h.since,
	}
	if h.Session != 0 {
		event.Kind = lockfsm.EventEnded
	}
	m.applied.Events = append(m.applied.Events, event)
}

// leavingCauses are the causes of the answers with which waits end without a grant.
var leavingCauses = map[lockfsm.Status]lockfsm.Cause{
	lockfsm.TimedOut: lockfsm.CauseTimedOut, lockfsm.Canceled: lockfsm.CauseCanceled, lockfsm.UnknownSession: lockfsm.CauseSessionEnded,
}
