package lockmodel

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"lockd/lockfsm"
	"lockd/server"
)

// Copy is the state of some locks, as a watcher builds it from their events alone.
type Copy struct {
	grants map[grantKey]copiedGrant
	waits  map[lockfsm.Place]copiedWait
}

// grantKey has no place for an exclusive grant, so that a second one of the same lock is noticed.
type grantKey struct {
	name  string
	place lockfsm.Place
}

func keyOf(e *lockfsm.Event) grantKey {
	if e.Shape == lockfsm.Exclusive {
		return grantKey{name: e.Name}
	}
	return grantKey{e.Name, e.Place}
}

type copiedGrant struct {
	shape        lockfsm.Shape
	seat         lockfsm.Seat
	token        lockfsm.Token
	session      lockfsm.SessionID // zero: the lock is kept
	owner, value string
	revoked      bool
}

type copiedWait struct {
	name, value string
	session     lockfsm.SessionID
	shape       lockfsm.Shape
}

// NewCopy returns the state in which no lock is held.
func NewCopy() Copy {
	return Copy{map[grantKey]copiedGrant{}, map[lockfsm.Place]copiedWait{}}
}

// CopyOf returns the state of the model's locks whose names begin with prefix.
func CopyOf(model *Model, prefix string) Copy {
	c := NewCopy()
	for _, h := range model.Holders {
		if strings.HasPrefix(h.Name, prefix) {
			c.grants[grantKey{h.Name, h.SharePlace()}] = copiedGrant{h.Shape, h.Seat, h.Token, h.Session, h.Owner, string(h.Value), h.Revocation != nil}
		}
	}
	for _, w := range model.Queue {
		if strings.HasPrefix(w.Name, prefix) {
			c.waits[w.Place] = copiedWait{w.Name, string(w.Value), w.Session, w.Shape}
		}
	}
	return c
}

// Clone returns a copy that later events of c don't change.
func (c Copy) Clone() Copy { return Copy{maps.Clone(c.grants), maps.Clone(c.waits)} }

// Under returns the state of the locks whose names begin with prefix.
func (c Copy) Under(prefix string) Copy {
	part := c.Clone()
	maps.DeleteFunc(part.grants, func(k grantKey, _ copiedGrant) bool { return !strings.HasPrefix(k.name, prefix) })
	maps.DeleteFunc(part.waits, func(_ lockfsm.Place, w copiedWait) bool { return !strings.HasPrefix(w.name, prefix) })
	return part
}

// TakenNames returns the names of the locks that have grants, in order.
func (c Copy) TakenNames() (names []string) {
	for key := range c.grants {
		names = append(names, key.name)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Holder returns the token and the session of a lock's exclusive grant, or zeros.
func (c Copy) Holder(name string) (lockfsm.Token, lockfsm.SessionID) {
	grant := c.grants[grantKey{name: name}]
	return grant.token, grant.session
}

// Differs returns how the copy differs from the true state, or "".
func (c Copy) Differs(should Copy) string {
	if maps.Equal(c.grants, should.grants) && maps.Equal(c.waits, should.waits) {
		return ""
	}
	return fmt.Sprintf("its events give the state %+v, and should give %+v", c, should)
}

// Follow applies an answer to the copy. It returns which event is impossible, or "".
func (c *Copy) Follow(answer server.Watched) string {
	if answer.Reset != 0 || c.grants == nil {
		*c = NewCopy()
	}
	for i := range answer.Events {
		if !c.Apply(&answer.Events[i]) {
			return fmt.Sprintf("event %d is impossible after the earlier ones", i+1)
		}
	}
	return ""
}

// Apply changes the copy by an event, and reports whether the event was possible in that state.
func (c Copy) Apply(e *lockfsm.Event) (possible bool) {
	if e.Token == 0 {
		_, waits := c.waits[e.Place]
		if c.waits[e.Place] = (copiedWait{e.Name, string(e.Value), e.Session, e.Shape}); e.Kind == lockfsm.EventLeft {
			delete(c.waits, e.Place)
		}
		return waits == (e.Kind == lockfsm.EventLeft)
	}
	before, taken := c.grants[keyOf(e)]
	after := copiedGrant{e.Shape, e.Seat, e.Token, e.Session, e.Owner, string(e.Value), e.Revocation != nil}
	if e.Kept {
		after.session = 0
	}
	c.grants[keyOf(e)] = after
	switch {
	case e.Kind == lockfsm.EventGranted, e.Kind == lockfsm.EventPresent:
		delete(c.waits, e.Place)
		return !taken
	case e.Kind != lockfsm.EventRevoked && !e.Kept:
		delete(c.grants, keyOf(e))
	}
	return before.token == e.Token && (before.session == 0) == (e.Kind == lockfsm.EventFreed)
}
