package lockfsm

// cachedLock is the result of the last lock lookup. An entry looks up one lock several times.
type cachedLock struct {
	name string // empty: no lock was looked up
	lock *lock  // nil: the lock is free
}

// lock returns a held lock for changes, or nil if the lock is free. The pointer is valid until another lock is granted
// or freed, and at most until the end of the entry.
func (m *Machine) lock(name string) *lock {
	if m.cachedLock.name != name {
		m.cachedLock = cachedLock{name, m.locks.edit(nameKey(name))}
	}
	return m.cachedLock.lock
}

func (m *Machine) acquire(c Acquire, applied *Applied) Result {
	draft := request{kind: kindAcquire, name: c.Name, fingerprint: fingerprintAcquire(c)}
	if answer, known := m.deduplicate(c.Request, draft, 1); known {
		return answer.result(c.Session)
	}
	m.takeFromEnded(c.Name, applied)
	if m.refuses(m.quotaOfAcquire(c, m.caller.Quota, m.callerAccount(c.Session)), applied) {
		return Result{Status: Denied}
	}
	result := m.grantOrEnqueue(c)
	m.storeAnswer(c.Request, draft, result)
	return result
}

// grantOrEnqueue grants a free lock. If the lock is held, the Acquire joins the queue or is refused.
func (m *Machine) grantOrEnqueue(c Acquire) Result {
	place := Place(m.revision)
	newcomer := waiter{session: c.Session, sequence: c.Sequence, since: m.time, until: Forever, value: c.Value}
	if c.Wait != Forever {
		newcomer.until = m.time + c.Wait
	}
	present := m.lock(c.Name)
	switch {
	case present == nil && m.locks.len() >= MaxLocks:
		return Result{Status: TooManyLocks, Session: c.Session}
	case present == nil:
		m.addMaximum(c, place)
		token := m.grant(c.Name, place, newcomer, lock{})
		m.addMinimum(c, place)
		return Result{Status: OK, Session: c.Session, Token: token, Place: place}
	case c.Wait == NoWait:
		return Result{Status: Busy, Session: c.Session}
	case present.waiters >= MaxWaiters:
		return Result{Status: TooManyWaiters, Session: c.Session}
	}
	m.enqueue(c.Name, place, newcomer)
	m.addMinimum(c, place)
	m.addMaximum(c, place)
	return Result{Status: Waiting, Session: c.Session, Place: place}
}

// grant gives a free lock to a waiter, or to an Acquire that need not wait, under a new token.
func (m *Machine) grant(name string, place Place, w waiter, vacant lock) Token {
	assert(vacant.token == 0, "a lock is never granted while it is held")
	holder := m.session(w.session)
	assert(holder != nil, "a lock is only granted to a session that lives")
	token := m.lastToken + 1
	assert(generation(token) == generation(m.lastToken), "tokens never reach into the next generation")
	m.lastToken = token
	holder.held++
	holder.tokens += uint64(token)
	granted := lock{
		token: token, session: w.session, place: place, since: m.time, sinceAt: m.TimeOfDay(), value: w.value, waiters: vacant.waiters,
	}
	m.cachedLock = cachedLock{name, m.locks.set(nameKey(name), granted)}
	m.lockByToken.set(tokenKey(token), name)
	m.locksBySession.set(heldKey{w.session, token}, struct{}{})
	m.textBytes += textBytes(name, w.value)
	m.accounts.charge(holder.account, usage{locks: 1})
	m.startMaximum(name, place)
	m.totals.grants++
	e := m.record(EventGranted, 0)
	e.Token, e.GrantedAt = token, granted.sinceAt
	m.describeWait(e, name, place, &w)
	return token
}

// handOver ends a lock's grant and, if the lock has waiters, makes the next grant in the same entry: exactly one waiter
// is woken, and no other Acquire can get in between.
func (m *Machine) handOver(name string, applied *Applied) {
	m.dropDeadWaiters(name, applied)
	applied.Work++
	vacant := m.endGrant(name)
	if vacant.waiters == 0 {
		m.locks.delete(nameKey(name))
		m.cachedLock = cachedLock{name, nil}
		return
	}
	first, next, found := m.queue.ceiling(queueKey{name: name})
	assert(found && first.name == name, "a lock counts its waiters")
	m.dequeue(first, next)
	vacant.waiters--
	token := m.grant(name, first.place, next, vacant)
	m.settle(name, first.place, next, Result{Status: OK, Session: next.session, Token: token, Place: first.place}, applied)
}

// endGrant ends a lock's grant. The caller must grant the returned lock again, or delete it.
func (m *Machine) endGrant(name string) lock {
	vacant := m.lock(name)
	assert(vacant != nil && vacant.token != 0, "only a held lock is vacated")
	m.lockByToken.delete(tokenKey(vacant.token))
	m.accounts.charge(m.holderAccount(name, vacant), usage{locks: -1})
	m.removeHolder(name, vacant)
	m.deleteMinimum(name, *vacant)
	m.textBytes -= textBytes(name, vacant.value)
	return lock{waiters: vacant.waiters}
}

// removeHolder takes a lock from its holder's session. A kept lock has none.
func (m *Machine) removeHolder(name string, l *lock) {
	m.locksBySession.delete(heldKey{l.session, l.token})
	m.deleteMaximum(name, l)
	if !m.deleteRevoked(name, l) {
		m.uncount(l)
	}
}

// uncount takes a grant off the counts of its holder's session.
func (m *Machine) uncount(l *lock) {
	if holder := m.session(l.session); holder != nil {
		holder.held--
		holder.tokens -= uint64(l.token)
	}
}

// enqueue puts a waiter at the end of a lock's queue. Its place is the index of the present entry, which is higher than
// all others.
func (m *Machine) enqueue(name string, place Place, w waiter) {
	m.queue.set(queueKey{name, place}, w)
	m.waitersBySession.set(waitKey{w.session, place}, name)
	if w.until != Forever {
		m.waitersByDeadline.set(deadlineKey{w.until, place}, name)
	}
	m.textBytes += textBytes(name, w.value)
	m.lock(name).waiters++
	m.session(w.session).waiting++
	m.accounts.charge(m.accountOf(w.session), usage{waiters: 1})
	m.describeWait(m.record(EventQueued, 0), name, place, &w)
}

// endWaits ends a step of the bounded waits whose deadline has passed.
func (m *Machine) endWaits(applied *Applied) {
	for limit := applied.Work + m.step; applied.Work < limit && m.waitersByDeadline.len() > 0; {
		due, name, _ := m.waitersByDeadline.ceiling(deadlineKey{})
		if due.until > m.time {
			return
		}
		m.timeOut(name, due.place, applied)
	}
}

func (m *Machine) timeOut(name string, place Place, applied *Applied) {
	m.endWait(name, place, TimedOut, applied)
	m.totals.timedOut++
}

// endWait removes a waiter from its queue without a grant, and settles its Acquire with the reason.
func (m *Machine) endWait(name string, place Place, why Status, applied *Applied) {
	w, found := m.queue.get(queueKey{name, place})
	assert(found, "only a queued waiter leaves a queue")
	m.dequeue(queueKey{name, place}, w)
	m.dropMinimum(queueKey{name, place})
	m.maximums.delete(queueKey{name, place})
	m.lock(name).waiters--
	applied.Work++
	m.describeWait(m.record(EventLeft, causeOfLeaving(why)), name, place, &w)
	m.settle(name, place, w, Result{Status: why, Session: w.session, Place: place}, applied)
}

// dequeue removes a waiter from the queue and all indexes. The caller adjusts the lock's count of waiters.
func (m *Machine) dequeue(at queueKey, w waiter) {
	m.queue.delete(at)
	m.waitersBySession.delete(waitKey{w.session, at.place})
	if w.until != Forever {
		m.waitersByDeadline.delete(deadlineKey{w.until, at.place})
	}
	m.textBytes -= textBytes(at.name, w.value)
	m.accounts.charge(m.accountOf(w.session), usage{waiters: -1})
	if s := m.session(w.session); s != nil {
		s.waiting--
	}
}

// settle reports the final answer of an Acquire that had waited, and stores it for repeated requests.
func (m *Machine) settle(name string, place Place, w waiter, result Result, applied *Applied) {
	result.Revision = m.revision
	m.updateAnswer(requestKey{w.session, w.sequence}, result)
	applied.Settled = append(applied.Settled, Settled{Place: place, Result: result})
	m.settledLocks = append(m.settledLocks, name)
}

// release ends the grant that has the token, whichever session of its identity asks. A session gives the lock
// back, which is then kept for the rest of its minimum time. A release without a session is an operator's, and frees
// the lock at once.
func (m *Machine) release(c Release, applied *Applied) Result {
	draft := request{kind: kindRelease, name: c.Name, fingerprint: fingerprintRelease(c)}
	if answer, known := m.deduplicate(c.Request, draft, 1); known {
		return answer.result(c.Session)
	}
	m.takeFromEnded(c.Name, applied)
	result := Result{Status: m.checkRelease(c), Session: c.Session}
	switch {
	case result.Status != OK:
	case m.refuses(m.objectToRelease(c), applied):
		return Result{Status: Denied}
	case c.Session == 0:
		m.free(c.Name, CauseForced, applied)
	default:
		m.totals.releases++
		m.deleteNoticeOf(c.Name)
		m.giveBack(c.Name, m.session(m.lock(c.Name).session).owner, CauseReleased, applied)
	}
	m.storeAnswer(c.Request, draft, result)
	return result
}

// checkRelease returns OK if the lock is held under this token. A release that was delayed until the same session held
// the lock again must not end the new grant. A kept lock was given back or lost already, and a session that releases it
// is told so, as it would be without a minimum time. Of all sessions, only the holder's can release a revoked grant.
func (m *Machine) checkRelease(c Release) Status {
	if held := m.lock(c.Name); held != nil && held.token == c.Token {
		if c.Session != 0 && c.Session != held.session && (held.session == 0 || m.isRevoked(c.Name, held.place)) {
			return StaleToken
		}
		return OK
	}
	switch _, held := m.lockByToken.get(tokenKey(c.Token)); {
	case held:
		return WrongName
	case c.Token > m.lastToken:
		return FutureToken
	}
	return StaleToken
}

// cancel takes an Acquire back. If the Acquire has not arrived yet, it is stored as canceled and gets that answer when
// it does.
func (m *Machine) cancel(c Cancel, applied *Applied) (Result, string) {
	draft := request{kind: kindCancel, fingerprint: fingerprintCancel(c)}
	target := requestKey{c.Session, c.Target}
	room := 1
	if _, arrived := m.requests.get(target); !arrived {
		room = 2
	}
	if answer, known := m.deduplicate(c.Request, draft, room); known {
		return answer.result(c.Session), answer.name
	}
	found := m.requests.edit(target)
	result := Result{Status: OK, Session: c.Session}
	switch {
	case found != nil && found.kind != kindAcquire:
		result.Status = WrongName
	case found != nil:
		draft.name = found.name
		m.undoAcquire(*found, applied)
	case m.acknowledged(target):
		result.Status = SequenceForgotten
	case m.session(c.Session).requests == MaxRequests:
		m.session(c.Session).refuse(c.Target)
		m.totals.cancels++
	default:
		m.storeRequest(target, request{kind: kindAcquire, status: Canceled, revision: m.revision})
		m.totals.cancels++
	}
	m.storeAnswer(c.Request, draft, result)
	return result, draft.name
}

// undoAcquire ends the wait or the grant of an Acquire, if either still lasts.
func (m *Machine) undoAcquire(acquire request, applied *Applied) {
	switch {
	case acquire.status == Waiting:
		m.totals.cancels++
		m.endWait(acquire.name, acquire.place, Canceled, applied)
	case acquire.status == OK:
		if held := m.lock(acquire.name); held != nil && held.token == acquire.token && held.session != 0 {
			m.deleteNoticeOf(acquire.name)
			m.free(acquire.name, CauseCanceled, applied)
		}
	}
}

func (m *Machine) withdraw(c Withdraw, applied *Applied) Result {
	if _, waits := m.queue.get(queueKey{c.Name, c.Place}); waits {
		m.totals.cancels++
		m.endWait(c.Name, c.Place, Canceled, applied)
		return Result{Status: OK}
	}
	if held, found := m.locks.get(nameKey(c.Name)); found && held.place == c.Place {
		m.deleteNoticeOf(c.Name)
		m.free(c.Name, CauseCanceled, applied)
	}
	return Result{Status: OK}
}

func fingerprintAcquire(c Acquire) hash {
	h := hashSeed.word(uint64(kindAcquire))
	h = hashText(hashText(h, c.Name), c.Value).word(uint64(c.Wait))
	if c.AtLeast != 0 { // a request that is repeated after an Upgrade to version 4 has the same fingerprint as before
		h = h.word(uint64(c.AtLeast))
	}
	if c.AtMost != 0 {
		h = h.word(0).word(uint64(c.AtMost))
	}
	return h
}

func fingerprintRelease(c Release) hash {
	return hashText(hashSeed.word(uint64(kindRelease)), c.Name).word(uint64(c.Token))
}

func fingerprintCancel(c Cancel) hash {
	return hashSeed.word(uint64(kindCancel)).word(uint64(c.Target))
}
