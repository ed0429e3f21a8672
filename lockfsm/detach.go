package lockfsm

// detach executes a Detach. A revoked lock passes on at the deadline that its session had at the time of the
// revocation. If a Detach succeeded after that, its caller would count on a lease that nobody keeps, so it is refused.
func (m *Machine) detach(c Detach) Result {
	s := m.session(c.Session)
	switch {
	case s == nil:
		return Result{Status: UnknownSession, Session: c.Session}
	case s.held == 0 || m.countNotices(c.Session, 1) > 0:
		return Result{Status: StaleToken, Session: c.Session}
	}
	s.ttl, s.detached = max(s.ttl, c.TTL), true
	m.extendDeadline(c.Session, s)
	return Result{Status: OK, Session: c.Session, TTL: s.ttl}
}

// closeIfSpent ends a detached session that neither holds nor awaits a lock. Its process has gone, so nobody else would
// close it, and it would use up its identity's quota until its TTL is over.
func (m *Machine) closeIfSpent(id SessionID, applied *Applied) {
	if s := m.session(id); s != nil && s.detached && !m.holdsOrWaits(id) {
		m.close(Close{Session: id}, applied)
	}
}
