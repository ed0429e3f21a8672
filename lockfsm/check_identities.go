package lockfsm

import (
	"errors"
	"fmt"
)

// checkIdentities verifies who the sessions belong to, and counts again what each identity has.
func (m *Machine) checkIdentities() error {
	for id, identity := range m.identities.all() {
		if _, lives := m.sessions.get(id); !lives && !m.Ending(SessionID(id)) || !validIdentity(identity) {
			return fmt.Errorf("session %d has an identity that is not allowed, or does not exist", id)
		}
	}
	recounted := m.countAccounts()
	agree := len(recounted) == len(m.accounts)
	m.eachCharge(func(identity string, _ usage) {
		agree = agree && m.accounts[identity].used() == recounted[identity].used()
	})
	if !agree {
		return errors.New("the sessions, locks, waiters or notices of an identity are miscounted")
	}
	return nil
}

func (m *Machine) identityTextBytes() (bytes int64) {
	for _, identity := range m.identities.all() {
		bytes += identityBytes(identity)
	}
	for _, asked := range m.minimums.all() {
		bytes += identityBytes(asked.identity)
	}
	return bytes
}
