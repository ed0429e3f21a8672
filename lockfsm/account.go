package lockfsm

// usage is what one identity has: live and ending sessions; held, revoked and kept locks; waiters; and notices.
type usage struct{ sessions, ending, locks, waiters, notices int }

// account is what the sessions of an identity point to, so that they share its long name, and a grant needs no search
// by that. Snapshots share those pointers. They read only the identity, which never changes; the usage is derived.
type account struct {
	identity string
	usage
}

// accounts has the account of each identity that has anything.
type accounts struct{ tree[nameKey, *account] }

// find returns nil if an identity has nothing.
func (all *accounts) find(identity string) *account {
	a, _ := all.get(nameKey(identity))
	return a
}

// of returns the account of an identity, or nil if that is empty. The caller must charge it.
func (all *accounts) of(identity string) *account {
	if identity == "" {
		return nil
	}
	a := all.find(identity)
	if a == nil {
		a = &account{identity: identity}
		all.set(nameKey(identity), a)
	}
	return a
}

// charge changes an account, unless that is nil.
func (all *accounts) charge(a *account, change usage) {
	if a == nil {
		return
	}
	a.usage = usage{
		a.sessions + change.sessions, a.ending + change.ending, a.locks + change.locks,
		a.waiters + change.waiters, a.notices + change.notices,
	}
	assert(min(a.sessions, a.ending, a.locks, a.waiters, a.notices) >= 0, "an identity gives back only what it was charged")
	if a.usage == (usage{}) {
		all.delete(nameKey(a.identity))
	}
}

// used returns what is on an account, which may be nil.
func (a *account) used() usage {
	if a == nil {
		return usage{}
	}
	return a.usage
}

// name returns the identity of an account, which may be nil.
func (a *account) name() string {
	if a == nil {
		return ""
	}
	return a.identity
}

// accountOf returns the account of the identity of a session that lives or is ending, or nil.
func (m *Machine) accountOf(id SessionID) *account {
	if m.accounts.len() == 0 { // also while a snapshot is read, which must charge nothing
		return nil
	}
	if ended, ending := m.ending.get(sessionKey(id)); ending {
		return ended.account
	}
	if s := m.session(id); s != nil {
		return s.account
	}
	return nil
}

// holderAccount returns the account that a held, revoked or kept lock is on, or nil.
func (m *Machine) holderAccount(g *grant) *account {
	if g.state == grantKept {
		return m.accounts.find(m.holderIdentity(g))
	}
	return m.accountOf(g.session)
}

// eachCharge calls f for each record of the primary state that counts for an identity, or would if it had one.
func (m *Machine) eachCharge(f func(identity string, u usage)) {
	for _, s := range m.sessions.all() {
		f(s.account.name(), usage{sessions: 1})
	}
	for _, ended := range m.ending.all() {
		f(ended.account.name(), usage{ending: 1})
	}
	for g := range m.allGrants {
		f(m.holderIdentity(&g), usage{locks: 1})
	}
	for _, w := range m.queue.all() {
		f(m.identityOf(w.session), usage{waiters: 1})
	}
	for at := range m.notices.all() {
		f(m.identityOf(at.session), usage{notices: 1})
	}
}

// countInto charges empty accounts with all that their identities have.
func (m *Machine) countInto(all accounts) accounts {
	m.eachCharge(func(identity string, u usage) { all.charge(all.of(identity), u) })
	return all
}
