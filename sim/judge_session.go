package sim

import (
	"slices"
	"time"

	"lockd/client/session"
	"lockd/lockfsm"
)

// Package contract checks each step of a client's session, on the client's own clock. The checks here need to know the
// cluster as well: a session is not lost, and no request is slow, while everything works.

// sessionWatch is what the judge has seen of a client's present session.
type sessionWatch struct {
	ttl, lease time.Duration
	open       []*sentRequest // that have no final answer yet
	// disturbedAt is when the session last had a reason to change its route or to pause: a refusal, a broken
	// connection or a timeout.
	disturbedAt     time.Duration
	lastDisturbance time.Duration    // in true time: until when its route may have been in doubt
	sequence        lockfsm.Sequence // of its last Acquire
	usable          bool             // after the last step
	renewedBy       *member          // that has answered the last renewal; nil: there was none, or a refusal since
	renewedAt       time.Duration    // the true time at which that renewal was first sent
}

// sentRequest is a request of a session, with all its attempts.
type sentRequest struct {
	session.Send        // the last attempt
	first        moment // when it was first sent
	last         time.Duration
	verifies     bool // it repeats an Acquire that was granted
}

func (s *sessionWatch) find(correlation session.Correlation) int {
	return slices.IndexFunc(s.open, func(r *sentRequest) bool { return requestNumber(r.Correlation) == requestNumber(correlation) })
}

func (r *sentRequest) waits() bool {
	acquire, is := r.Command.(lockfsm.Acquire)
	return is && acquire.Wait != lockfsm.NoWait && !r.verifies
}

// checkSession checks a session that has taken an input and was drained.
func (c *client) checkSession(input session.Input) {
	s := &c.watch
	c.noteInput(input)
	for _, send := range c.output.Sends {
		c.noteSend(send)
	}
	if s.disturbedAt != 0 && c.now() <= s.disturbedAt+session.DefaultLongestPause {
		s.lastDisturbance = c.world.Now() + c.world.monitor.Slowest(session.DefaultLongestPause)
	}
	if s.usable && c.session.State() == session.Gone {
		c.checkLoss()
	}
	s.usable = c.session.Until() != 0
}

func (c *client) noteInput(input session.Input) {
	s := &c.watch
	switch in := input.(type) {
	case session.Answer:
		c.noteAnswer(in)
	case session.Refusal:
		s.disturbedAt, s.renewedBy = c.now(), nil
		if at := s.find(in.Correlation); at >= 0 && in.Reason == session.Invalid {
			s.open = slices.Delete(s.open, at, at+1)
		}
	case session.Disconnected:
		s.disturbedAt = c.now()
	}
}

func (c *client) noteAnswer(a session.Answer) {
	s := &c.watch
	at := s.find(a.Correlation)
	if at < 0 {
		return
	}
	r := s.open[at]
	c.checkRequestTime(r)
	s.open = slices.Delete(s.open, at, at+1)
	switch r.Command.(type) {
	case lockfsm.Open, lockfsm.Renew:
		if c.session.Until() == 0 {
			break // the answer has come too late, or is no renewal
		}
		if s.renewedAt, s.renewedBy = r.first.world, nil; r.Correlation == a.Correlation && r.last == r.first.client && c.balancer == nil {
			s.renewedBy = c.world.members[r.Endpoint]
		}
	}
	if a.Result.Status == lockfsm.TooManyRequests {
		s.disturbedAt = c.now()
	}
}

func (c *client) noteSend(send session.Send) {
	s, now := &c.watch, c.now()
	if at := s.find(send.Correlation); at >= 0 {
		s.open[at].Send, s.open[at].last, s.disturbedAt = send, now, now
		return
	}
	r := &sentRequest{Send: send, first: moment{c.world.Now(), now}, last: now}
	if acquire, is := send.Command.(lockfsm.Acquire); is {
		r.verifies, s.sequence = acquire.Sequence <= s.sequence, max(s.sequence, acquire.Sequence)
	}
	s.open = append(slices.DeleteFunc(s.open, r.replaces), r)
}

// replaces reports whether the session has given an earlier request up for this one.
func (r *sentRequest) replaces(earlier *sentRequest) bool {
	switch command := r.Command.(type) {
	case lockfsm.Renew:
		_, renews := earlier.Command.(lockfsm.Renew)
		return renews
	case lockfsm.Cancel:
		acquire, is := earlier.Command.(lockfsm.Acquire)
		return is && acquire.Sequence == command.Target
	}
	return false
}

// checkLoss checks a session that has just been lost.
func (c *client) checkLoss() {
	s, j := &c.watch, c.world.judge
	switch dismissed := c.session.Dismissed(); {
	case dismissed && c.isOld && j.revocations.sessions[c.session.ID()]: // it can't be told of a revocation in another way
	case dismissed && j.model.Sessions[c.session.ID()] != nil:
		j.fail(Reason, "client %d gives its session up with some of its lease left, and the servers still have it", c.place+1)
	case !dismissed && s.renewedBy != nil && c.isServedBy(s.renewedBy, s.renewedAt, s.lease):
		j.fail(Reason, "client %d loses its session, and nothing was wrong with it, its link or server %d", c.place+1, s.renewedBy.id)
	}
}

// lastFault returns the true time until which a fault has touched the client, or its connection to a member.
func (c *client) lastFault(m *member) time.Duration {
	w := c.world
	if c.paused {
		return w.Now()
	}
	return max(c.resumedAt, c.clock.LastTrouble(w.Now()), w.Network.LastClientFault(c.place, m.place))
}

// requestBound returns how long a client waits at most for a leader that serves.
func (c *client) requestBound(request lockfsm.Command) time.Duration {
	w := c.world
	return 2*w.Network.LongestClientDelay() + w.callBound(request, 2*w.workers())
}

// isServedBy reports whether nothing has kept a leader from renewing a client's lease since a true time.
func (c *client) isServedBy(leader *member, since, lease time.Duration) bool {
	w := c.world
	return max(w.monitor.ServesSince(leader), c.lastFault(leader)) < since && !w.knobs.hasTinyLimits() &&
		c.requestBound(lockfsm.Renew{}) < w.monitor.Fastest(min(session.DefaultResend, lease/4))
}

// checkRequestTime checks in true time how long a request has taken since everything works. The client may first have
// to give an attempt up, and to try all members. Those that are down may be silent.
func (c *client) checkRequestTime(r *sentRequest) {
	w := c.world
	answer := c.requestBound(r.Command)
	leader := w.leader()
	if w.Now()-r.first.world <= answer || r.waits() || leader == nil || w.knobs.hasTinyLimits() || c.watch.ttl < 8*answer {
		return
	}
	since, attempts := max(r.first.world, w.monitor.ServesSince(leader), w.judge.lastGrantsHeld()), 1
	for _, m := range w.members {
		if m.Running() {
			since = max(since, c.lastFault(m), w.monitor.InStepSince(m, leader))
		} else {
			attempts += 2
		}
	}
	tries := time.Duration(len(w.members) + 2)
	bound := answer + w.monitor.Slowest(time.Duration(attempts)*c.watch.lease/4+tries*session.DefaultLongestPause) + tries*2*w.Network.LongestClientDelay()
	if c.balancer != nil {
		bound += time.Duration(attempts) * leaderlessTimeout
	}
	if w.Now()-since > bound {
		w.judge.fail(TimeBound, "client %d has waited %v for the answer to %T%+v while everything worked, and must have it within %v",
			c.place+1, w.Now()-since, r.Command, r.Command, bound)
	}
}

func safeLease(ttl time.Duration, drift int64) time.Duration {
	fast, slow := time.Duration(session.Million+drift), time.Duration(session.Million-drift)
	return ttl/fast*slow + ttl%fast*slow/fast
}

func requestNumber(correlation session.Correlation) uint64 { return uint64(correlation) >> 16 }
