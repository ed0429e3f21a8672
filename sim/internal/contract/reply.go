package contract

import (
	"lockd/client/session"
	"lockd/lockfsm"
)

// An answer to any attempt counts for its request. A refusal counts only for the latest attempt.

func (c *Checker) find(correlation session.Correlation) (r *request, latest bool) {
	a, sent := c.attempts[correlation]
	if !sent || a.done {
		return nil, false
	}
	return a.request, a.number == a.attempts
}

func (c *Checker) answer(a session.Answer) {
	r, latest := c.find(a.Correlation)
	switch result := a.Result; {
	case c.ended:
	case result.Status == lockfsm.UnknownSession && c.id != 0 && (r != nil || result.Session == c.id):
		c.endedByServers(r, result)
	case r != nil && result.Status != lockfsm.Waiting:
		c.noteAnswered(r, latest)
		r.refusals = 0
		c.decide(r, result)
	}
}

func (c *Checker) decide(r *request, result lockfsm.Result) {
	switch l := r.lock; {
	case is[lockfsm.Open](r):
		c.opened(r, result)
	case is[lockfsm.Renew](r):
		c.renewalAnswered(r, result)
	case is[lockfsm.Close](r):
		for _, l := range c.allLocks() {
			c.report(l, session.Released{Handle: l.handle, Result: result})
		}
		c.end()
	case r.verifies:
		if c.remove(r); l.stage == granted && result.Current != l.token {
			c.finish(l, session.Lost{Handle: l.handle})
		}
	case is[lockfsm.Acquire](r):
		c.acquireAnswered(l, result)
	default:
		c.givenBack(r, result)
	}
}

func (c *Checker) refusal(refusal session.Refusal) {
	r, latest := c.find(refusal.Correlation)
	if !latest || !r.inFlight {
		return
	}
	c.giveUp(r, refusal.Reason == session.FateUnknown)
	switch refusal.Reason {
	case session.Overloaded, session.DiskFull:
		r.lastRefusal = refusal
		c.backOff(r)
	case session.Invalid:
		c.invalid(r, &session.InvalidError{Detail: refusal.Detail})
	default:
		c.redirect(r.endpoint, refusal.Leader)
	}
	if is[lockfsm.Renew](r) && !r.mayBeExecuted {
		c.restartRenewal(r)
	}
}

// restartRenewal replaces a refused renewal by a new one, whose lease counts from its own first attempt.
func (c *Checker) restartRenewal(r *request) {
	for i := range c.requests {
		if c.requests[i] == r {
			c.requests[i], r.done = &request{command: r.command, due: r.due, refusals: r.refusals}, true
		}
	}
}

// giveUp gives up the latest attempt of a request, which is then due again.
func (c *Checker) giveUp(r *request, mayBeExecuted bool) {
	r.inFlight, r.mayBeExecuted, r.due = false, r.mayBeExecuted || mayBeExecuted, at(c.now)
}

func (c *Checker) backOff(r *request) {
	r.inFlight, r.due, r.refusals = false, c.pause(r.refusals), r.refusals+1
}

// invalid is the rule for a request that can never succeed.
func (c *Checker) invalid(r *request, err error) {
	switch {
	case r.verifies:
		c.remove(r)
	case is[lockfsm.Open](r):
		c.notOpened(err)
	case is[lockfsm.Renew](r):
		c.backOff(r)
	case is[lockfsm.Close](r):
		c.end()
	case is[lockfsm.Cancel](r) || r.mayBeExecuted:
		c.finish(r.lock, session.Unknown{Handle: r.lock.handle})
	default:
		c.finish(r.lock, session.Rejected{Handle: r.lock.handle, Err: err})
	}
}
