package sim

import (
	"strings"

	"lockd/internal/harness/lockmodel"
	"lockd/lockfsm"
)

// lockCopy is the state of some locks, as a watcher builds it from their events alone.
type lockCopy struct {
	grants map[string]copiedGrant
	waits  map[lockfsm.Place]copiedWait
}

type copiedGrant struct {
	token        lockfsm.Token
	session      lockfsm.SessionID // zero: the lock is kept
	owner, value string
	revoked      bool
}

type copiedWait struct {
	name, value string
	session     lockfsm.SessionID
}

func newLockCopy() lockCopy {
	return lockCopy{map[string]copiedGrant{}, map[lockfsm.Place]copiedWait{}}
}

// copyOf returns the state of the model's locks whose names begin with prefix.
func copyOf(model *lockmodel.Model, prefix string) lockCopy {
	c := newLockCopy()
	for _, h := range model.Holders {
		if strings.HasPrefix(h.Name, prefix) {
			c.grants[h.Name] = copiedGrant{h.Token, h.Session, h.Owner, string(h.Value), h.Revocation != nil}
		}
	}
	for _, w := range model.Queue {
		if strings.HasPrefix(w.Name, prefix) {
			c.waits[w.Place] = copiedWait{w.Name, string(w.Value), w.Session}
		}
	}
	return c
}

// apply changes the copy by an event, and reports whether the event was possible in that state.
func (c lockCopy) apply(e *lockfsm.Event) (possible bool) {
	if e.Token == 0 {
		_, waits := c.waits[e.Place]
		if c.waits[e.Place] = (copiedWait{e.Name, string(e.Value), e.Session}); e.Kind == lockfsm.EventLeft {
			delete(c.waits, e.Place)
		}
		return waits == (e.Kind == lockfsm.EventLeft)
	}
	before, taken := c.grants[e.Name]
	after := copiedGrant{e.Token, e.Session, e.Owner, string(e.Value), e.Revocation != nil}
	if e.Kept {
		after.session = 0
	}
	c.grants[e.Name] = after
	switch {
	case e.Kind == lockfsm.EventGranted, e.Kind == lockfsm.EventPresent:
		delete(c.waits, e.Place)
		return !taken
	case e.Kind != lockfsm.EventRevoked && !e.Kept:
		delete(c.grants, e.Name)
	}
	return before.token == e.Token && (before.session == 0) == (e.Kind == lockfsm.EventFreed)
}
