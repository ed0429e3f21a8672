package client

import (
	"context"
	"time"

	"lockd/lockfsm"
)

// Forever is the value of GrabOptions.Wait that waits until the context is done.
const Forever = lockfsm.Forever

// GrabOptions configures Grab.
type GrabOptions struct {
	TTL    time.Duration // how long the lock is held without a renewal of its session
	Wait   time.Duration // the maximum time to wait; zero (do not wait) and Forever are allowed
	Value  string        // shown with the lock while it is held
	AtMost time.Duration // the maximum time, as with the option AtMost; zero means none
	Seats  int           // as with the option Seats; zero means that the lock is not a semaphore
	Shared bool          // as with the option Shared
}

func (o GrabOptions) forMutex() []MutexOption {
	options := []MutexOption{WithValue(o.Value), AtMost(o.AtMost)}
	if o.Seats != 0 {
		options = append(options, Seats(o.Seats))
	}
	if o.Shared {
		options = append(options, Shared())
	}
	return options
}

// Grant is a lock with a time limit, independent of the process that acquired it.
type Grant struct {
	Name    string
	Token   uint64 // its fencing token
	Session uint64 // the session's ID, for Renew
	Seat    int    // the permit of a semaphore, from 1; else zero
	Place   uint64 // the holder's ID for a seat or a shared grant, which ReleaseAt takes; else zero
}

// Grab acquires the lock name and leaves it held for options.TTL, counted from the end of the call, regardless of what
// happens to this process. It is meant for scripts, and for work that is handed to another process. Renew extends the
// lock and Release releases it. Grab renews the session while it waits in the queue. If Grab fails, anything that it
// left on the servers expires within the TTL. It returns the same errors as NewSession and Lock.
func (c *Client) Grab(ctx context.Context, name string, options GrabOptions) (Grant, error) {
	opening := c.beginWait(ctx, name)
	session, err := c.NewSession(ctx, options.TTL)
	if err != nil {
		opening.endWait(err) // otherwise the Mutex reports the wait
		return Grant{}, err
	}
	mutex := session.Mutex(name, options.forMutex()...)
	if options.Wait == Forever {
		err = mutex.Lock(ctx)
	} else {
		err = mutex.LockWithin(ctx, options.Wait)
	}
	grant := Grant{Name: name, Token: mutex.Token(), Session: session.ID(), Seat: mutex.Seat()}
	if mutex.shape != lockfsm.Exclusive {
		grant.Place = mutex.Place()
	}
	if err == nil {
		err = session.Orphan(ctx)
	}
	if err != nil {
		closing, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
		defer cancel()
		_ = session.Close(closing) // otherwise it ends after its TTL
		return Grant{}, err
	}
	return grant, nil
}
