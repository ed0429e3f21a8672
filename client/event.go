package client

import (
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"lockd/wire/lockdv1"
)

// EventKind says what an Event reports. Later releases may add kinds, so ignore those that you don't know.
type EventKind string

// The kinds of events.
const (
	// EventReset says that the present state follows, so forget all earlier events. Its Cause is "start", "behind"
	// (events were missed) or "unknown_cursor".
	EventReset EventKind = "reset"
	// EventPresent describes a grant, or a wait if Token is zero, as it stands. Changes to those that were already
	// described may come in between.
	EventPresent EventKind = "present"
	// EventSynced says that the present state is complete.
	EventSynced EventKind = "synced"
	// EventProgress says that the server hears a leader and that nothing has happened. It comes after three seconds of
	// silence.
	EventProgress EventKind = "progress"
	// EventQueued says that a waiter has joined the queue.
	EventQueued EventKind = "queued"
	// EventLeft says that a waiter has left the queue. Its Cause is "timed_out", "canceled", "session_ended" or
	// "passed_over".
	EventLeft EventKind = "left"
	// EventGranted says that the lock was granted.
	EventGranted EventKind = "granted"
	// EventRevoked says that the grant was revoked; an EventEnded will follow. Its Cause is "revoked" or
	// "maximum_over".
	EventRevoked EventKind = "revoked"
	// EventEnded says that the holder no longer has the lock. Its Cause is "released", "closed", "expired",
	// "session_ended", "canceled", "forced" or "lease_over".
	EventEnded EventKind = "ended"
	// EventFreed says that a lock which was kept for its minimum time is free. Its Cause is "minimum_over", "forced",
	// "canceled" or "revoked".
	EventFreed EventKind = "freed"
)

// Event is a change of one grant or wait, which Name and Place identify, or a mark in the stream of Watch.
//
// To keep a copy of the state, forget everything at EventReset. Delete (Name, Place) at EventLeft, at EventFreed, and
// at EventEnded without Kept. Store all other events that have a Name. The copy is complete from EventSynced on.
type Event struct {
	Kind  EventKind
	Cause string // depends on Kind; later releases may add causes
	// Cursor is where a later watch goes on after this event: see WatchFrom. It is empty from EventReset until before
	// EventSynced.
	Cursor string

	Name    string
	Place   uint64 // the ID of the waiter or holder: the position of its request in the servers' log
	Token   uint64 // zero for a waiter
	Session uint64
	Owner   string
	Value   string
	Kept    bool // nobody holds the lock, and it stays taken for its minimum hold time

	Seats  int  // what the request has asked for with the option Seats; else zero
	Shared bool // the request has the option Shared
	Seat   int  // the holder's permit of a semaphore, from 1; else zero

	Revision uint64 // the position of the event in the servers' log
	// At and GrantedAt are the times of day of the event and of the grant. They are for people, and zero if they are
	// not known.
	At, GrantedAt time.Time
	// Duration is how long a waiter has waited, also at EventGranted. Otherwise it is the time since the grant.
	Duration   time.Duration
	Left       time.Duration // how long a lock that is kept or revoked stays unavailable at most
	Revocation *Revocation   // set if the grant was revoked, also at the EventEnded that follows

	Identity string // as in Holder; empty for a waiter
}

func eventOf(m *lockdv1.Event) Event {
	e := Event{
		Kind: EventKind(m.GetKind()), Cause: m.GetCause(), Cursor: m.GetCursor(), Name: m.GetName(), Place: m.GetPlace(),
		Token: m.GetToken(), Session: m.GetSession(), Owner: m.GetOwner(), Value: m.GetValue(), Kept: m.GetKept(),
		Identity: m.GetIdentity(),
		Revision: m.GetRevision(), At: timeIn(m.GetAt()), GrantedAt: timeIn(m.GetGrantedAt()),
		Duration: m.GetDuration().AsDuration(), Left: m.GetLeft().AsDuration(),
		Seats: int(m.GetSeats()), Shared: m.GetShared(), Seat: int(m.GetSeat()),
	}
	if r := m.GetRevocation(); r != nil {
		e.Revocation = &Revocation{By: r.GetBy(), Reason: r.GetReason(), AtMost: r.GetAtMost().AsDuration()}
	}
	return e
}

func timeIn(m *timestamppb.Timestamp) time.Time {
	if m == nil {
		return time.Time{}
	}
	return m.AsTime().Local()
}
