package client

import (
	"context"
	"time"

	"lockd/lockfsm"
	"lockd/server"
)

// Holder describes who holds a lock.
type Holder struct {
	Token   uint64        // the fencing token, or zero if the lock is free
	Owner   string        // the holder's name, as set by WithOwner
	Value   string        // the text set by WithValue
	Age     time.Duration // how long the holder has had the lock, to about a second; zero from servers before 0.3.0
	Left    time.Duration // the rest of the holder's lease, or of the minimum time if Kept is set
	Kept    bool          // the lock has no holder any more, but is in its minimum hold time: see AtLeast
	Waiters int           // how many others wait for the lock

	GrantedAt time.Time     // the time of day of the grant, for people; zero if it is not known
	AtMost    time.Duration // the grant's maximum time, if it has one and is not revoked yet
	// Revocation is set if the grant was revoked and its holder may still be working. Left is then how long the lock
	// stays unavailable at most.
	Revocation *Revocation
	// AlsoLost is how many other locks the holder may lose if this one is revoked. A client from before 0.3.0, and a
	// caller of Renew, lose the whole session. A session counts as such until its first renewal. It is known only for
	// the oldest holder of a lock.
	AlsoLost int

	Seats   int    // what the request has asked for with the option Seats; else zero
	Shared  bool   // the request has the option Shared
	Seat    int    // the holder's permit of a semaphore, from 1; else zero
	Place   uint64 // the holder's ID for a seat or a shared grant; zero for an exclusive one
	Holders int    // how many grants a semaphore or a shared lock has, this one included; zero for an exclusive lock

	Identity string // the holder's, under access rules; empty from servers before 0.4.0
}

// Holder returns the current holder of the lock name, or the oldest one if it has several.
func (c *Client) Holder(ctx context.Context, name string) (Holder, error) {
	shown, err := c.Show(ctx, server.Show{Name: name, Limit: 1})
	return holderOf(shown.Lock, &shown), err
}

// Holders returns all holders of the lock name, the oldest first, or none if it is free. It reads many holders in
// several pages, so one that comes or goes during the call may be listed or not.
func (c *Client) Holders(ctx context.Context, name string) ([]Holder, error) {
	page, err := c.Show(ctx, server.Show{Name: name})
	if page.Lock.Token != 0 && page.Lock.Shape == lockfsm.Exclusive {
		return []Holder{holderOf(page.Lock, &page)}, nil
	}
	var holders []Holder
	for count := page.Lock.Holders; len(page.Holders) > 0; {
		for _, grant := range page.Holders {
			holders = append(holders, holderOf(grant, &page))
		}
		if len(holders) >= count { // any others have come since the first page, and more may keep coming
			break
		}
		page, err = c.Show(ctx, server.Show{Name: name, After: page.Holders[len(page.Holders)-1].Place})
	}
	if err != nil {
		return nil, err
	}
	return holders, nil
}

// holderOf describes one grant of a page.
func holderOf(l lockfsm.LockView, page *server.Shown) Holder {
	holder := Holder{
		Token: uint64(l.Token), Owner: l.Owner, Value: string(l.Value), Left: l.Left, Kept: l.Kept, Waiters: page.Lock.Waiters,
		Identity:  l.Identity,
		GrantedAt: timeOfDay(l.GrantedAt), AtMost: l.AtMost, Revocation: revocationOf(l.Revocation),
		Seats: l.Shape.Seats(), Shared: l.Shape == lockfsm.Shared, Seat: int(l.Seat), Place: uint64(l.Place), Holders: page.Lock.Holders,
	}
	if l.Place == page.Lock.Place {
		holder.AlsoLost = page.AlsoLost
	}
	if l.Session != 0 {
		holder.Age = max(0, page.Time-l.Since)
	}
	return holder
}
