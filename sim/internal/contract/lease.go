package contract

import (
	"slices"
	"time"

	"lockd/client/session"
	"lockd/lockfsm"
)

// SafeLease returns the part of a TTL on which a client may rely.
func SafeLease(ttl time.Duration, drift int64) time.Duration {
	fast, slow := time.Duration(session.Million+drift), time.Duration(session.Million-drift)
	return ttl/fast*slow + ttl%fast*slow/fast
}

func (c *Checker) usable() bool { return c.state == session.Safe || c.state == session.Jeopardy }

func (c *Checker) over() bool { return c.state == session.Gone || c.state == session.Closed }

func (c *Checker) become(state session.State) {
	c.state = state
	c.tell(session.Changed{State: state})
}

// jeopardy returns when a third of the lease is left.
func (c *Checker) jeopardy() time.Duration { return c.leaseEnd - (c.lease+2)/3 }

// watchLease is the rule for the time, which counts before any input.
func (c *Checker) watchLease() {
	if c.usable() && c.now >= c.leaseEnd {
		c.become(session.Gone)
		c.abandon(session.ErrLost, c.allLocks())
		c.sendClose(c.now + c.lease)
	}
	if c.state == session.Safe && c.now >= c.jeopardy() {
		c.become(session.Jeopardy)
	}
	if c.now >= c.closeUntil {
		c.end()
	}
}

// nextChange returns when the time alone next changes the session's state.
func (c *Checker) nextChange() time.Duration {
	switch c.state {
	case session.Safe:
		return c.jeopardy()
	case session.Jeopardy:
		return c.leaseEnd
	}
	return c.closeUntil
}

// renewalDue returns when a third of the lease has passed. That is rounded down to a sixtieth of the lease, so that
// sessions on one clock renew together. The end of a maximum time brings it forward.
func (c *Checker) renewalDue() time.Duration {
	if c.id == 0 || c.over() || slices.ContainsFunc(c.requests, is[lockfsm.Renew]) {
		return session.Never
	}
	return min((c.leaseEnd - c.lease + c.lease/3).Truncate(c.lease/60), c.earlyRenewal)
}

// renewed counts the lease from the first attempt of a request.
func (c *Checker) renewed(r *request) {
	c.remove(r)
	c.leaseEnd = max(c.leaseEnd, r.firstSent+c.lease)
	if c.state == session.Opening && c.now < c.leaseEnd || c.state == session.Jeopardy && c.now < c.jeopardy() {
		c.become(session.Safe)
	}
}

func (c *Checker) opened(r *request, result lockfsm.Result) {
	if result.Status != lockfsm.OK {
		c.notOpened(&session.StatusError{Status: result.Status})
		return
	}
	c.id, c.lease = result.Session, SafeLease(result.TTL, c.config.Drift)
	c.renewed(r)
}

func (c *Checker) notOpened(err error) {
	c.tell(session.NotOpened{Err: err})
	c.become(session.Gone)
	c.end()
}

// endedByServers is the rule for the answer that the session is unknown. One that was never usable is opened again. A
// request that was sent only once is known not to have been executed.
func (c *Checker) endedByServers(r *request, result lockfsm.Result) {
	if c.state == session.Opening {
		c.id = 0
		c.removeIf(is[lockfsm.Renew])
		c.add(&request{command: lockfsm.Open{TTL: c.config.TTL, Owner: c.config.Owner}})
		return
	}
	if !c.over() {
		c.dismissed = true
		c.become(session.Gone)
	}
	if r != nil && r.lock != nil && r.attempts == 1 && !is[lockfsm.Cancel](r) && !r.superseded && !r.verifies {
		c.finish(r.lock, session.Refused{Handle: r.lock.handle, Result: result})
	}
	c.end()
}

// close ends all waits at once. Granted locks are reported when the Close is answered.
func (c *Checker) close() {
	if c.over() {
		return
	}
	usable := c.usable()
	c.become(session.Closed)
	c.abandon(session.ErrClosed, slices.DeleteFunc(c.allLocks(), func(l *lock) bool { return l.token != 0 }))
	if usable {
		c.sendClose(c.leaseEnd)
	} else {
		c.end()
	}
}

// sendClose replaces all requests by a Close. If a lock with a minimum time may have been granted unseen, the Acquires
// that were sent are canceled first.
func (c *Checker) sendClose(until time.Duration) {
	mayBeKept := slices.ContainsFunc(c.requests, func(r *request) bool { return r.lock != nil && r.lock.minimum })
	c.removeIf(func(r *request) bool {
		return !mayBeKept || r.lock == nil || r.verifies || r.lock.stage == requested && r.attempts == 0
	})
	for _, r := range c.requests {
		if r.lock.stage == requested {
			c.cancel(r.lock)
		}
	}
	c.closeUntil = until
	c.add(&request{command: lockfsm.Close{Session: c.id}})
}

func (c *Checker) end() {
	c.abandon(session.ErrLost, c.allLocks())
	c.removeIf(func(*request) bool { return true })
	c.closeUntil, c.ended = session.Never, true
	c.tell(session.Ended{})
}
