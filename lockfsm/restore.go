package lockfsm

import (
	"fmt"
	"time"
)

// Restore rebuilds the machine from an encoded snapshot. The error is a *FormatError: the snapshot is damaged, violates
// an invariant of Check, or is of a later version and then wraps a *VersionError. The machine shares no memory with
// data.
func Restore(data []byte) (*Machine, error) {
	r := newReader("snapshot", data)
	m := New()
	r.readVersion()
	m.version = r.version
	m.readHeader(r)
	owners := m.readSessions(r)
	readTree(r, m.readLock)
	if r.version >= version9 {
		readTree(r, m.readCoholder)
	}
	readTree(r, m.readWaiter)
	readTree(r, m.readRequest)
	if r.version >= version4 {
		readTree(r, m.readMinimum)
	}
	if r.version >= version7 {
		readTree(r, m.readMaximum)
		readTree(r, m.readRevoked)
		readTree(r, m.readNotice)
	}
	if err := r.end(); err != nil {
		return nil, err
	}
	m.accounts = m.countInto(owners)
	if err := m.Check(); err != nil {
		return nil, &FormatError{What: r.what, Offset: len(data), Cause: fmt.Errorf("%w: %w", ErrInvariant, err)}
	}
	return m, nil
}

// readTree reads the records of one tree. Each record function inserts its record and reports whether everything that
// the record refers to exists. Records must be in the order of their keys. Check verifies the rest.
func readTree[K key[K]](r *reader, record func(*reader) (K, bool)) {
	var last K
	for i := range r.size(1) {
		at, sound := record(r)
		if !sound || i > 0 && at.compare(last) <= 0 {
			r.fail(ErrInvariant)
		}
		if r.err != nil {
			return
		}
		last = at
	}
}

func (m *Machine) readHeader(r *reader) {
	m.revision = r.unsigned()
	m.time = time.Duration(r.signed())
	m.lastToken = Token(r.unsigned())
	m.digest = hash(r.unsigned())
	for _, count := range []*uint64{&m.totals.grants, &m.totals.releases, &m.totals.expiries, &m.totals.timedOut, &m.totals.cancels} {
		*count = r.unsigned()
	}
	if r.version >= version6 {
		m.settings = Settings{GrantsFrom: time.Duration(r.signed()), Step: int(r.signed())}
	}
	if r.version >= version7 {
		m.totals.revocations, m.origin = r.unsigned(), UnixTime(r.signed())
	}
	m.rulesRequired = r.version >= version8 && r.flag()
}

// sessionReader reads the owners of the sessions, and then the sessions.
type sessionReader struct {
	*Machine
	owners    accounts
	unclaimed map[sessionKey]*account // of the sessions that are yet to be read
}

// readSessions returns the accounts that the sessions point to. The machine must not get them before all records are
// read, so that reading charges nothing.
func (m *Machine) readSessions(r *reader) accounts {
	sessions := sessionReader{m, accounts{}, map[sessionKey]*account{}}
	if r.version >= version8 {
		readTree(r, sessions.readOwner)
	}
	readTree(r, sessions.readSession)
	if r.version >= version6 {
		readTree(r, sessions.readEnding)
	}
	if len(sessions.unclaimed) > 0 {
		r.fail(ErrInvariant)
	}
	return sessions.owners
}

func (m sessionReader) readOwner(r *reader) (sessionKey, bool) {
	id, identity := sessionKey(r.unsigned()), r.text()
	m.unclaimed[id] = m.owners.of(identity)
	m.textBytes += identityBytes(identity)
	return id, identity != ""
}

func (m sessionReader) claim(id sessionKey) *account {
	defer delete(m.unclaimed, id)
	return m.unclaimed[id]
}

func (m sessionReader) readSession(r *reader) (sessionKey, bool) {
	id := sessionKey(r.unsigned())
	s := session{
		nonce:        r.unsigned(),
		ttl:          time.Duration(r.signed()),
		deadline:     time.Duration(r.signed()),
		owner:        r.text(),
		acknowledged: Sequence(r.unsigned()),
		account:      m.claim(id),
	}
	if r.version >= version6 {
		s.refused = refusal{Sequence(r.unsigned()), Sequence(r.unsigned())}
	}
	s.understands = r.version >= version7 && r.flag()
	m.sessions.set(id, s)
	m.sessionsByDeadline.set(expiryKey{s.deadline, SessionID(id)}, struct{}{})
	if s.nonce != 0 {
		m.sessionByNonce.set(nonceKey{s.nonce, s.account.name()}, SessionID(id))
	}
	return id, true
}

func (m sessionReader) readEnding(r *reader) (sessionKey, bool) {
	id := sessionKey(r.unsigned())
	m.ending.set(id, endedSession{r.text(), m.claim(id)})
	return id, true
}

// countsOf returns the session whose counts a record raises, or nil if there is none. An ending session has no counts.
func (m *Machine) countsOf(id SessionID) *session {
	if m.Ending(id) {
		return new(session)
	}
	return m.sessions.edit(sessionKey(id))
}

func (m *Machine) readLock(r *reader) (nameKey, bool) {
	name, l, sound := m.readGrant(r)
	m.locks.set(nameKey(name), l)
	return nameKey(name), sound
}

func (m *Machine) readCoholder(r *reader) (queueKey, bool) {
	name, l, sound := m.readGrant(r)
	m.coholders.set(queueKey{name, l.place}, l)
	return queueKey{name, l.place}, sound
}

func (m *Machine) readGrant(r *reader) (name string, l lock, sound bool) {
	name = r.text()
	l = lock{
		token:   Token(r.unsigned()),
		session: SessionID(r.unsigned()),
		place:   Place(r.unsigned()),
		since:   time.Duration(r.signed()),
		value:   r.blob(),
	}
	if r.version >= version7 {
		l.sinceAt = UnixTime(r.signed())
	}
	l.shape, l.seat = r.shape(), r.seat()
	m.indexGrant(name, &l)
	holder := m.countsOf(l.session)
	if holder != nil {
		m.addHolder(name, &l, holder)
	}
	return name, l, holder != nil || l.session == 0 // a kept one: Check looks for its minimum time
}

func (m *Machine) readWaiter(r *reader) (queueKey, bool) {
	at := queueKey{name: r.text(), place: Place(r.unsigned())}
	w := waiter{
		session:  SessionID(r.unsigned()),
		sequence: Sequence(r.unsigned()),
		since:    time.Duration(r.signed()),
		until:    time.Duration(r.signed()),
		value:    r.blob(),
		shape:    r.shape(),
	}
	s, l := m.countsOf(w.session), m.locks.edit(nameKey(at.name))
	if s == nil || l == nil {
		return queueKey{}, false
	}
	s.waiting++
	l.waiters++
	m.textBytes += textBytes(at.name, w.value)
	m.queue.set(at, w)
	if l.waiters == 1 && m.hasRoomForHead(at.name, l) {
		m.admitting.set(nameKey(at.name), struct{}{})
	}
	m.waitersBySession.set(waitKey{w.session, at.place}, at.name)
	if w.until != Forever {
		m.waitersByDeadline.set(deadlineKey{w.until, at.place}, at.name)
	}
	return at, true
}

func (m *Machine) readRequest(r *reader) (requestKey, bool) {
	at := requestKey{SessionID(r.unsigned()), Sequence(r.unsigned())}
	kept := request{
		fingerprint: hash(r.unsigned()),
		kind:        kind(r.byte()),
		status:      Status(r.byte()),
		name:        r.text(),
		token:       Token(r.unsigned()),
		place:       Place(r.unsigned()),
		revision:    r.unsigned(),
		seat:        r.seat(),
	}
	s := m.countsOf(at.session)
	if s == nil {
		return requestKey{}, false
	}
	s.requests++
	s.highestSequence = max(s.highestSequence, at.sequence)
	m.requests.set(at, kept)
	return at, true
}

func (m *Machine) readMinimum(r *reader) (queueKey, bool) {
	at := queueKey{name: r.text(), place: Place(r.unsigned())}
	asked := minimum{length: time.Duration(r.signed()), owner: r.text()}
	if r.version >= version8 {
		asked.identity = r.text()
	}
	m.setMinimum(at, asked)
	if l, found := m.grantAt(at); found && l.session == 0 {
		m.keptByEnd.set(deadlineKey{l.since + asked.length, at.place}, at.name)
	}
	return at, true
}

func (m *Machine) readMaximum(r *reader) (queueKey, bool) {
	at, length := queueKey{name: r.text(), place: Place(r.unsigned())}, time.Duration(r.signed())
	m.maximums.set(at, length)
	if l, found := m.grantAt(at); found {
		m.revocationsByTime.set(deadlineKey{l.since + length, at.place}, at.name)
	}
	return at, true
}

func (m *Machine) readRevoked(r *reader) (queueKey, bool) {
	place, until, revocation := Place(r.unsigned()), time.Duration(r.signed()), r.revocation()
	l, found := m.grantAt(queueKey{revocation.Name, place})
	holder := m.countsOf(l.session)
	if !found || holder == nil {
		return queueKey{}, false
	}
	holder.held--
	holder.tokens -= l.summand()
	m.addRevoked(place, revokedGrant{revocation, until})
	return queueKey{revocation.Name, place}, true
}

func (m *Machine) readNotice(r *reader) (noticeKey, bool) {
	session, revocation := SessionID(r.unsigned()), r.revocation()
	m.addNotice(session, revocation)
	return noticeKey{session, revocation.Number}, true
}

func (r *reader) revocation() *Revocation {
	return &Revocation{
		Number: r.unsigned(), Name: r.text(), Token: Token(r.unsigned()), By: r.text(), Reason: r.text(), AtMost: time.Duration(r.signed()),
		Place: r.place(),
	}
}
