package client

import (
	"context"
	"time"

	"lockd/lockfsm"
)

// Forever, as the value of GrabOptions.Wait, makes Grab wait for the lock until the context is done.
const Forever = lockfsm.Forever

// GrabOptions configures Grab.
type GrabOptions struct {
	TTL    time.Duration // how long the lock is held without a renewal of its session
	Wait   time.Duration // the maximum time to wait; zero (do not wait) and Forever are allowed
	Value  string        // shown with the lock while it is held
	AtMost time.Duration // the maximum time to hold the lock, as with the option AtMost; zero means no limit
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

// Grant describes a lock that Grab has acquired. The lock has a time limit, and stays held even if the process that
// acquired it exits.
type Grant struct {
	Name    string
	Token   uint64 // its fencing token
	Session uint64 // the session's ID, for Renew
	Seat    int    // the number of the holder's seat, starting at 1; zero unless the lock is a semaphore
	Place   uint64 // identifies this holder of a semaphore or a shared lock, for ReleaseAt; otherwise zero
}

// Grab acquires the lock name and leaves it held for options.TTL, counted from the end of the call, regardless of what
// happens to this process. It is meant for scripts, and for work that is handed to another process. Call Renew to hold
// the lock for longer, and Release to release it. Grab opens a session for the lock and renews it until Grab returns,
// but not afterwards. The session ends with the release. If Grab fails, it gives the lock back; if no server answers
// then, the lock expires within the TTL. Grab returns the same errors as NewSession and Lock.
//
// While Grab waits, its session has at most DefaultTTL. After a longer outage, it joins the queue again.
func (c *Client) Grab(ctx context.Context, name string, options GrabOptions) (_ Grant, err error) {
	observed := c.beginWait(ctx, name)
	defer func() { observed.endWait(err) }()
	for began, wait := time.Now(), options.Wait; ; {
		session, err := c.newGrabSession(ctx, options.TTL)
		if err != nil {
			return Grant{}, err
		}
		grant, err := session.grab(ctx, name, options)
		if err == nil {
			return grant, nil
		}
		if err = session.awaitRegrab(ctx, err); err != nil {
			return Grant{}, err
		}
		if wait > 0 {
			options.Wait = max(wait-time.Since(began), time.Millisecond)
		}
	}
}

// grab takes a lock in a session of newGrabSession, and gives the session up. If that fails, it closes the session.
func (s *Session) grab(ctx context.Context, name string, options GrabOptions) (Grant, error) {
	mutex, wait := s.Mutex(name, options.forMutex()...), options.Wait
	if wait != Forever {
		wait = max(wait, lockfsm.NoWait)
	}
	err := mutex.acquireInOwnSession(ctx, wait)
	grant := Grant{Name: name, Token: mutex.Token(), Session: s.ID(), Seat: mutex.Seat()}
	if mutex.shape != lockfsm.Exclusive {
		grant.Place = mutex.Place()
	}
	if err == nil {
		err = s.Orphan(ctx)
	}
	if err != nil {
		s.closeUnused(ctx)
		return Grant{}, err
	}
	return grant, nil
}

func (s *Session) closeUnused(ctx context.Context) {
	closing, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
	defer cancel()
	_ = s.Close(closing) // otherwise it ends after its TTL
}
