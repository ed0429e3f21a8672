package client

import (
	"context"
	"time"

	"lockd/lockfsm"
	"lockd/server"
	"lockd/wire/lockdv1"
)

// History is the last grants of a lock.
type History struct {
	Grants []PastGrant // the newest first, beginning with up to 32 present ones
	// CompleteAfterRevision is a position in the servers' log. Every grant is listed that has ended after it. Zero
	// means that no ended grant is missing. Present ones may be, if the lock has more than 32: Holders returns all.
	CompleteAfterRevision uint64
	CompleteAfter         time.Time // the time of day of that position; zero if it is not known
}

// PastGrant is one grant in a History. Its times of day are for people, and zero if they are not known.
type PastGrant struct {
	Token      uint64
	Session    uint64
	Owner      string
	GrantedAt  time.Time
	Duration   time.Duration // so far, if the grant has not ended
	Revocation *Revocation   // nil unless the grant was revoked
	Cause      string        // how the grant has ended, as in an Event of the kind EventEnded; empty if it has not
	EndedAt    time.Time

	Seats  int  // what the request has asked for with the option Seats; else zero
	Shared bool // the request has the option Shared
	Seat   int  // the holder's permit of a semaphore, from 1; else zero

	Identity string // as in Holder

	// Waited is how long the holder had waited in the servers' queue. WaitKnown is false, and Waited is zero, if the
	// server is too old to tell, or has the grant from a snapshot.
	Waited    time.Duration
	WaitKnown bool
}

// History returns the last grants of the lock name. Members keep histories in bounded memory, so the result says from
// when on it is complete. If the servers are too old, the error matches errors.ErrUnsupported.
func (c *Client) History(ctx context.Context, name string) (History, error) {
	const operation = "history"
	answer, err := c.askNewer(ctx, operation, name, &lockdv1.HistoryRequest{Name: name})
	listed, err := as[server.HistoryListed](operation, answer, err)
	if err != nil {
		return History{}, c.explainUnknownCall(ctx, err, "a history")
	}
	history := History{CompleteAfterRevision: listed.Horizon.Revision, CompleteAfter: timeOfDay(listed.Horizon.At)}
	for _, g := range listed.Grants {
		past := PastGrant{
			Token: uint64(g.Token), Session: uint64(g.Session), Owner: g.Owner, GrantedAt: timeOfDay(g.GrantedAt),
			Identity: g.Identity, Waited: g.Waited, WaitKnown: g.WaitKnown,
			Duration: g.Duration, Revocation: revocationOf(g.Revocation), Cause: g.Cause.String(), EndedAt: timeOfDay(g.EndedAt),
			Seats: g.Shape.Seats(), Shared: g.Shape == lockfsm.Shared, Seat: int(g.Seat),
		}
		if g.Cause != 0 && past.Cause == "" {
			past.Cause = "unknown" // a later version has added it
		}
		history.Grants = append(history.Grants, past)
	}
	return history, nil
}

func timeOfDay(t lockfsm.UnixTime) time.Time {
	if t == 0 {
		return time.Time{}
	}
	return time.UnixMilli(int64(t))
}
