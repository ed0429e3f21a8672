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
	// EventReset says that a full listing of the current state follows, so forget all earlier events. Its Cause is
	// "start" (the watch had no cursor), "behind" (events were missed) or "unknown_cursor" (for example, the cursor is
	// from another cluster).
	EventReset EventKind = "reset"
	// EventPresent is one item in the listing of the current state. It describes an existing grant, or a waiter if
	// Token is zero. If a grant or waiter changes after it was listed, the event for that change may arrive before the
	// listing is complete.
	EventPresent EventKind = "present"
	// EventSynced says that the listing of the current state, which began with EventReset, is complete.
	EventSynced EventKind = "synced"
	// EventProgress is a heartbeat: it says that the server is in contact with a leader and that nothing has happened.
	// The server sends it after three seconds without an event.
	EventProgress EventKind = "progress"
	// EventQueued says that a waiter has joined the queue.
	EventQueued EventKind = "queued"
	// EventLeft says that a waiter has left the queue. Its Cause is "timed_out", "canceled", "session_ended" or
	// "passed_over" (the waiter's client was disconnected when its turn came).
	EventLeft EventKind = "left"
	// EventGranted says that the lock was granted.
	EventGranted EventKind = "granted"
	// EventRevoked says that the grant was revoked; an EventEnded will follow. Its Cause is "revoked" or "maximum_over"
	// (the time limit of AtMost was reached).
	EventRevoked EventKind = "revoked"
	// EventEnded says that the holder no longer has the lock. Its Cause is "released", "closed", "expired",
	// "session_ended", "canceled", "forced" or "lease_over". docs/reference/events.md explains each cause.
	EventEnded EventKind = "ended"
	// EventFreed says that a lock which had stayed taken for its minimum hold time (see AtLeast) is now free. Its Cause
	// is "minimum_over", "forced", "canceled" or "revoked".
	EventFreed EventKind = "freed"
)

// Event is one element of the sequence that Watch returns. Most events describe one grant or one waiter, which Name and
// Place identify. EventReset, EventSynced and EventProgress describe the watch itself.
//
// To keep a local copy of the state of the watched locks, use a map with the key (Name, Place). Clear the map at
// EventReset. Delete the key at EventLeft, at EventFreed, and at an EventEnded whose Kept is false. Store all other
// events that have a Name. The copy is complete once EventSynced has arrived.
type Event struct {
	Kind  EventKind
	Cause string // depends on Kind; later releases may add causes
	// Cursor can be passed to WatchFrom, so that a later watch resumes after this event. Cursor is empty in EventReset
	// and in the events between EventReset and EventSynced.
	Cursor string

	Name    string
	Place   uint64 // the ID of the waiter or holder: the position of its request in the servers' log
	Token   uint64 // zero for a waiter
	Session uint64
	Owner   string
	Value   string
	Kept    bool // nobody holds the lock, and it stays taken for its minimum hold time

	Seats  int  // the number that the request passed to the option Seats, or zero without that option
	Shared bool // the request has the option Shared
	Seat   int  // the number of the holder's seat, starting at 1; zero unless the lock is a semaphore

	Revision uint64 // the position of the event in the servers' log
	// At and GrantedAt are the wall-clock times of the event and of the grant. They are meant for display only, and are
	// zero if they are not known.
	At, GrantedAt time.Time
	// Duration is the time spent in the queue if the event is about a waiter or is an EventGranted. In other events it
	// is the time since the grant.
	Duration time.Duration
	// Left is set if the lock is in its minimum hold time or was revoked. It is the maximum time for which the lock
	// remains unavailable.
	Left time.Duration
	// Revocation is set if the grant was revoked, both in the EventRevoked and in the EventEnded that follows.
	Revocation *Revocation

	Identity string // the holder's identity under the access rules; empty for a waiter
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
