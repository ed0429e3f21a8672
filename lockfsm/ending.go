package lockfsm

import (
	"cmp"
	"math"
)

// A session may hold millions of locks, and as many waits or minimum times may end at one moment. From version 6 on, an
// entry does only a step of such work, and later entries do the rest: see "Work in steps" in doc.go.

const (
	// defaultStep is the work of a step: this many waits, grants or stored answers end. It takes a few milliseconds.
	defaultStep = 1024
	// smallSteps is how many times smaller the steps of other commands than Close, Expire and Clock are. Hundreds of
	// those may be in the log ahead of a renewal.
	smallSteps = 64
	// unlimited is the step of earlier versions.
	unlimited = 1 << 30
)

// stepOf returns the size of the steps that an entry with this command takes. command is nil for an entry without one.
func (m *Machine) stepOf(command Command) int {
	if m.version < version6 {
		return unlimited
	}
	step := cmp.Or(m.settings.Step, defaultStep)
	switch command.(type) {
	case Close, Expire, Clock:
		return step
	}
	return max(1, step/smallSteps)
}

// clearSessions takes one step for sessions that have ended. Their waiters leave first and their locks are given back
// next, because other clients wait for that.
func (m *Machine) clearSessions(sessions []SessionID, on transition, applied *Applied) {
	limit := applied.Work + m.step
	for _, id := range sessions {
		m.endWaitsOf(id, limit, applied)
	}
	for _, id := range sessions {
		m.giveBackLocksOf(id, on, limit, applied)
	}
	limit = applied.Work + max(m.step, MaxRequests) // one session's answers never hold up the next session's locks
	for _, id := range sessions {
		if !m.holdsOrWaits(id) && m.deleteRequestsOf(id, limit, applied) && m.deleteNotices(id, math.MaxUint64, limit, applied) {
			ended, _ := m.ending.delete(sessionKey(id))
			m.variableBytes -= identityBytes(ended.account.name())
			m.accounts.charge(ended.account, usage{ending: -1})
		}
	}
}

// continueEnding takes the next step for the sessions that earlier entries have not cleared, the oldest first.
func (m *Machine) continueEnding(applied *Applied) {
	var sessions []SessionID
	for id := range m.ending.all() {
		if sessions = append(sessions, SessionID(id)); len(sessions) == m.step {
			break
		}
	}
	m.clearSessions(sessions, onEarlierEnd, applied)
}

func (m *Machine) endWaitsOf(id SessionID, limit int, applied *Applied) {
	for applied.Work < limit {
		wait, name, found := m.waitersBySession.ceiling(waitKey{session: id})
		if !found || wait.session != id {
			return
		}
		m.endWait(name, wait.place, CauseSessionEnded, applied)
	}
}

func (m *Machine) giveBackLocksOf(id SessionID, on transition, limit int, applied *Applied) {
	for applied.Work < limit {
		g := m.firstGrantOf(id)
		if g.state == noGrant {
			return
		}
		m.move(&g, on, nil, applied)
	}
}

// deleteRequestsOf deletes a session's stored answers, and reports whether none is left.
func (m *Machine) deleteRequestsOf(id SessionID, limit int, applied *Applied) bool {
	for ; ; applied.Work++ {
		next, _, found := m.requests.ceiling(requestKey{session: id})
		if !found || next.session != id {
			return true
		}
		if applied.Work >= limit {
			return false
		}
		m.requests.delete(next)
	}
}

func (m *Machine) holdsOrWaits(id SessionID) bool {
	wait, _, waits := m.waitersBySession.ceiling(waitKey{session: id})
	return m.firstGrantOf(id).state != noGrant || waits && wait.session == id
}

// takeFromEnded gives a grant back if its holder's session has ended, so that a command need not wait for its step. It
// reports whether it did.
func (m *Machine) takeFromEnded(g *grant, applied *Applied) bool {
	ended := m.Ending(g.session)
	if ended {
		m.move(g, onEarlierEnd, nil, applied)
	}
	return ended
}

// firstLiveGrant is takeFromEnded for the oldest grant of a lock. It returns the one that is the oldest afterwards.
func (m *Machine) firstLiveGrant(name string, applied *Applied) grant {
	first := m.firstGrant(name)
	if m.takeFromEnded(&first, applied) {
		return m.firstGrant(name)
	}
	return first
}

// dropDeadHead removes the first waiter of a queue if its client is away, or if it waits only for its step: its session
// has ended, or its time is up. It reports whether it did.
func (m *Machine) dropDeadHead(name string, applied *Applied) bool {
	switch first, w, _ := m.queue.ceiling(queueKey{name: name}); {
	case m.Ending(w.session):
		m.endWait(name, first.place, CauseSessionEnded, applied)
	case w.until != Forever && w.until <= m.time:
		m.timeOut(name, first.place, applied)
	case m.away.len() > 0 && m.Away(m.identityOf(w.session), w.client):
		m.endWait(name, first.place, CausePassedOver, applied)
	default:
		return false
	}
	return true
}

// ownerOf returns the owner of a session that lives or is ending.
func (m *Machine) ownerOf(id SessionID) string {
	if cached := m.cachedSession; cached.id == id && cached.session != nil {
		return cached.session.owner
	}
	if ended, ending := m.ending.get(sessionKey(id)); ending {
		return ended.owner
	}
	s, _ := m.sessions.get(sessionKey(id))
	return s.owner
}

// Ending reports whether a session has ended, and some of its waiters, locks or stored answers are not cleared yet.
func (m *Machine) Ending(id SessionID) bool {
	if m.ending.len() == 0 {
		return false
	}
	_, ending := m.ending.get(sessionKey(id))
	return ending
}
