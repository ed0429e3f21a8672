package lockfsm

// Quota limits what one identity has at a time. A number that is not above zero sets no limit.
type Quota struct{ Sessions, Locks, Waiters int }

// usage is what one identity has: live sessions; held, revoked and kept locks; waiters; and notices.
type usage struct{ sessions, locks, waiters, notices int }

func (u usage) plus(other usage) usage {
	return usage{u.sessions + other.sessions, u.locks + other.locks, u.waiters + other.waiters, u.notices + other.notices}
}

// usages has the usage of each identity that has anything.
type usages struct{ tree[nameKey, usage] }

// charge changes the usage of an identity.
func (all *usages) charge(identity string, change usage) {
	if identity == "" {
		return
	}
	used := all.edit(nameKey(identity))
	if used == nil {
		used = all.set(nameKey(identity), usage{})
	}
	*used = used.plus(change)
	assert(min(used.sessions, used.locks, used.waiters, used.notices) >= 0, "an identity gives back only what it was charged")
	if *used == (usage{}) {
		all.delete(nameKey(identity))
	}
}

// countUsages derives the usages from the primary state.
func (m *Machine) countUsages() (all usages) {
	for id := range m.sessions.all() {
		all.charge(m.identityOf(SessionID(id)), usage{sessions: 1})
	}
	for name, l := range m.locks.all() {
		all.charge(m.holderIdentity(string(name), &l), usage{locks: 1})
	}
	for _, w := range m.queue.all() {
		all.charge(m.identityOf(w.session), usage{waiters: 1})
	}
	for at := range m.notices.all() {
		all.charge(m.identityOf(at.session), usage{notices: 1})
	}
	return all
}

// OverQuota returns the quota that a command would exceed if it were applied for a caller now, or zero. The repetition
// of an executed request exceeds none. A leader asks before it proposes, so that a client in a loop writes no entries.
func (m *Machine) OverQuota(command Command, by Caller) Objections {
	switch c := command.(type) {
	case Open:
		if m.OpenedWith(c.Nonce, by.Identity) == 0 {
			return m.quotaOfOpen(by)
		}
	case Acquire:
		if over := m.quotaOfAcquire(c, by); over != 0 && !m.isDecided(c.Request) {
			return over
		}
	}
	return 0
}

func (m *Machine) quotaOfOpen(by Caller) Objections {
	if used, _ := m.usages.get(nameKey(by.Identity)); exceeds(used.sessions+1, by.Quota.Sessions) {
		return SessionQuota
	}
	return 0
}

// quotaOfAcquire counts a waiter only as a waiter, so that a thousand machines with one identity can queue for their
// one lock. No quota holds up its grant. An identity that has too many locks in this way gets no further waiter, so it
// never has more locks than both quotas together.
func (m *Machine) quotaOfAcquire(c Acquire, by Caller) Objections {
	if by.Quota == (Quota{}) {
		return 0
	}
	used, _ := m.usages.get(nameKey(by.Identity))
	// A notice outlasts its lock. A client that acknowledges none could fill any memory with maximum times.
	used.locks += max(0, used.notices-MaxNotices)
	_, taken := m.locks.get(nameKey(c.Name))
	switch {
	case taken && c.Wait == NoWait:
	case exceeds(used.locks, by.Quota.Locks), !taken && exceeds(used.locks+1, by.Quota.Locks):
		return LockQuota
	case taken && exceeds(used.waiters+1, by.Quota.Waiters):
		return WaiterQuota
	}
	return 0
}

func exceeds(count, limit int) bool { return limit > 0 && count > limit }
