package oracle

import (
	"fmt"

	"lockd/internal/harness/lockmodel"
	"lockd/linearizability"
	"lockd/lockfsm"
)

// Claim is a request for one lock and, once it has a token, its grant.
type Claim struct {
	Name  string
	Shape lockfsm.Shape
	Token lockfsm.Token
	Seat  lockfsm.Seat
	Place lockfsm.Place // a client may not know that of an exclusive grant
}

// GrantID identifies a grant by what every holder knows of it.
type GrantID struct {
	Token lockfsm.Token
	Share lockfsm.Place // zero unless the grant is shared
}

// ClaimOf returns a grant of the model.
func ClaimOf(h *lockmodel.Holder) Claim { return Claim{h.Name, h.Shape, h.Token, h.Seat, h.Place} }

// ClaimIn returns the request or the grant that an event is about.
func ClaimIn(e *lockfsm.Event) Claim { return Claim{e.Name, e.Shape, e.Token, e.Seat, e.Place} }

// IsReader reports whether the lock is to be shared.
func (c Claim) IsReader() bool { return c.Shape == lockfsm.Shared }

// ID identifies the grant.
func (c Claim) ID() GrantID {
	if c.IsReader() {
		return GrantID{c.Token, c.Place}
	}
	return GrantID{Token: c.Token}
}

// PlaceInCalls returns the place that calls and answers have for the grant, which is none if it is exclusive.
func (c Claim) PlaceInCalls() lockfsm.Place {
	if c.Shape == lockfsm.Exclusive {
		return 0
	}
	return c.Place
}

// Describe names the token, and what else tells the grant from the others of its lock.
func (c Claim) Describe() string {
	switch {
	case c.IsReader():
		return fmt.Sprintf("token %d, shared at place %d", c.Token, c.Place)
	case c.Shape != lockfsm.Exclusive:
		return fmt.Sprintf("token %d, seat %d of %d", c.Token, c.Seat, c.Shape.Seats())
	}
	return fmt.Sprintf("token %d", c.Token)
}

// AddTo returns an operation of the history with the fields of the claim that its kind has.
func (c Claim) AddTo(o linearizability.Operation) linearizability.Operation {
	o.Lock, o.Token = c.Name, uint64(c.Token)
	switch o.Kind {
	case linearizability.Acquire:
		o.Seats, o.Shared, o.Seat, o.Place = c.Shape.Seats(), c.IsReader(), int(c.Seat), uint64(c.PlaceInCalls())
	case linearizability.Release:
		o.Place = uint64(c.ID().Share)
	case linearizability.Read:
		o.Seat, o.Shared = int(c.Seat), c.IsReader()
	}
	return o
}
