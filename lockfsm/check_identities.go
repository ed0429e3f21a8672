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
	recounted := m.countUsages()
	for identity, used := range m.usages.all() {
		if counted, _ := recounted.get(identity); counted != used {
			return fmt.Errorf("identity %q: its sessions, locks or waiters are miscounted", string(identity))
		}
	}
	if recounted.len() != m.usages.len() {
		return errors.New("the index of usages does not match the identities")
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
