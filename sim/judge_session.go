package sim

import (
	"bytes"
	"slices"
	"time"

	"lockd/client/session"
	"lockd/lockfsm"
	"lockd/sim/draw"
)

// A client's session repeats requests until they are answered, which hides most mistakes in when and where it sends
// them. So the judge watches each step, on the client's own clock: each request is sent in time, is repeated only for a
// reason, and is not forgotten.

// sessionWatch is what the judge has seen of a client's present session.
type sessionWatch struct {
	ttl, lease time.Duration
	asked      []session.Acquire // by the application, and not sent yet
	open       []*sentRequest    // that have no final answer yet
	// disturbedAt is when the session last had a reason to change its route or to pause: a refusal, a broken
	// connection or a timeout.
	disturbedAt     time.Duration
	lastDisturbance time.Duration    // in true time: until when its route may have been in doubt
	sequence        lockfsm.Sequence // of its last Acquire
	state           session.State
	until           time.Duration // the end of the lease that its renewals have earned
	mayBeRenewed    bool          // by the last input
	closingEnds     time.Duration // when it must have ended; zero: it is not closing
	renewedBy       *member       // that has answered the last renewal; nil: there was none, or a refusal since
	renewedAt       time.Duration // the true time at which that renewal was first sent
}

// sentRequest is a request of a session, with all its attempts.
type sentRequest struct {
	session.Send        // the last attempt
	first        moment // when it was first sent
	last         time.Duration
	inFlight     bool
	refused      bool          // an attempt was
	backsOff     bool          // its last attempt was refused for lack of room
	leaderlessAt time.Duration // when a member that knew no leader has last refused it
	withoutPause int           // attempts in a row that have followed such a refusal at once
	verifies     bool          // it repeats an Acquire that was granted
}

// attemptBits is the part of a correlation that counts the attempts of a request.
const attemptBits = 16

func (s *sessionWatch) find(correlation session.Correlation) int {
	return slices.IndexFunc(s.open, func(r *sentRequest) bool { return r.Correlation>>attemptBits == correlation>>attemptBits })
}

func (s *sessionWatch) forget(is func(lockfsm.Command) bool) {
	s.open = slices.DeleteFunc(s.open, func(r *sentRequest) bool { return is(r.Command) })
}

// safeLease returns the part of a TTL on which a client may rely.
func safeLease(ttl time.Duration, drift int64) time.Duration {
	fast, slow := time.Duration(draw.Million+drift), time.Duration(draw.Million-drift)
	return ttl/fast*slow + ttl%fast*slow/fast
}

func (r *sentRequest) waits() bool {
	acquire, is := r.Command.(lockfsm.Acquire)
	return is && acquire.Wait != lockfsm.NoWait && !r.verifies
}

// noteInput notes an input before the session handles it.
func (c *client) noteInput(input session.Input) {
	s, now := &c.watch, c.now()
	for _, r := range s.open {
		if r.inFlight && !r.waits() && now >= r.last+min(session.DefaultResend, s.lease/4) {
			s.disturbedAt = now // the attempt may have timed out
		}
	}
	s.noteAsked(input)
	switch in := input.(type) {
	case session.Answer:
		c.noteAnswer(in)
	case session.Refusal:
		if at := s.find(in.Correlation); at >= 0 && s.open[at].Correlation == in.Correlation {
			r := s.open[at]
			r.refused = true
			if in.Reason == session.NotLeader && in.Leader == session.Nowhere {
				r.leaderlessAt = now
			}
			r.inFlight, r.backsOff = false, s.disturbedAt < r.last && (in.Reason == session.Overloaded || in.Reason == session.DiskFull)
			if in.Reason == session.Invalid {
				s.open = slices.Delete(s.open, at, at+1)
			}
		}
		s.disturbedAt, s.renewedBy = now, nil
	case session.Disconnected:
		s.disturbedAt = now
		for _, r := range s.open {
			r.inFlight = r.inFlight && r.Endpoint != in.Endpoint
		}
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
		if _, renews := r.Command.(lockfsm.Renew); renews && r.refused {
			s.mayBeRenewed = true // the session may have given this renewal up for a new one
		} else if a.Result.Status == lockfsm.OK && (s.until == 0 || c.now() < s.until || s.state == session.Opening) {
			s.until, s.renewedAt, s.renewedBy = max(s.until, r.first.client+s.lease), r.first.world, nil
			if r.Correlation == a.Correlation && r.last == r.first.client && c.balancer == nil {
				s.renewedBy = c.world.members[r.Endpoint]
			}
		}
	case lockfsm.Release, lockfsm.Cancel:
		if a.Result.Status == lockfsm.TooManyRequests {
			s.disturbedAt = c.now()
		}
	}
}

// checkSend checks a request as it leaves.
func (c *client) checkSend(send session.Send) {
	s, now := &c.watch, c.now()
	at := s.find(send.Correlation)
	if at < 0 {
		c.checkFirstSend(send)
		return
	}
	r := s.open[at]
	if s.disturbedAt < r.last {
		c.world.judge.fail(Reason, "client %d sends %T%+v again after %v, and has no reason to", c.place+1, send.Command, send.Command, now-r.last)
	}
	if r.backsOff && now < r.last+session.DefaultPause/2 {
		c.world.judge.fail(Reason, "client %d was refused for lack of room, and asks again after %v", c.place+1, now-r.last)
	}
	c.checkBackoff(r)
	r.Send, r.last, r.inFlight, r.backsOff = send, now, true, false
}

func (c *client) checkFirstSend(send session.Send) {
	s, now := &c.watch, c.now()
	r := &sentRequest{Send: send, first: moment{c.world.Now(), now}, last: now, inFlight: true}
	switch command := send.Command.(type) {
	case lockfsm.Renew:
		s.forget(func(other lockfsm.Command) bool { _, is := other.(lockfsm.Renew); return is })
		if early := s.until - s.lease*2/3 - s.lease/60 - now; early > microsecond {
			c.world.judge.fail(Reason, "client %d renews its session %v before that is due", c.place+1, early)
		}
	case lockfsm.Acquire:
		r.verifies = command.Sequence <= s.sequence
		s.sequence = max(s.sequence, command.Sequence)
		if !r.verifies {
			c.checkAsked(command)
		}
		if !r.verifies && len(s.open) == 0 && s.disturbedAt == 0 && command.Acknowledged != command.Sequence-1 {
			c.world.judge.fail(Bounded, "client %d has all answers before number %d, and acknowledges %d", c.place+1, command.Sequence, command.Acknowledged)
		}
	case lockfsm.Cancel:
		s.forget(func(other lockfsm.Command) bool {
			a, is := other.(lockfsm.Acquire)
			return is && a.Sequence == command.Target
		})
	}
	s.open = append(s.open, r)
}

// checkSession checks a session after each step.
func (c *client) checkSession() {
	if s := &c.watch; s.disturbedAt != 0 && c.now() <= s.disturbedAt+session.DefaultLongestPause {
		s.lastDisturbance = c.world.Now() + c.world.monitor.Slowest(session.DefaultLongestPause)
	}
	for _, send := range c.output.Sends {
		c.checkSend(send)
	}
	c.checkCloseComesLast()
	s, now, state := &c.watch, c.now(), c.session.State()
	if s.mayBeRenewed {
		s.until, s.mayBeRenewed = max(s.until, c.session.Until()), false
	}
	if state != s.state {
		c.checkStateChange(state)
	}
	due := s.closingEnds
	if state == session.Safe || state == session.Jeopardy {
		c.checkLease(state)
		c.checkNothingForgotten()
		due = s.nextDue(now, c.session.GivesBack())
	}
	if deadline := c.session.Deadline(); due != 0 && deadline > due && !slices.Contains(c.output.Events, session.Event(session.Ended{})) {
		c.world.judge.fail(TimeBound, "client %d, whose session is %v, would do nothing for %v, and has something to do in %v",
			c.place+1, state, deadline-now, due-now)
	}
}

// nextDue returns when a usable session must act at the latest.
func (s *sessionWatch) nextDue(now time.Duration, givesBack bool) time.Duration {
	paused, renews := s.disturbedAt+session.DefaultLongestPause, false
	due := s.until
	for _, r := range s.open {
		_, renewal := r.Command.(lockfsm.Renew)
		switch renews = renews || renewal; {
		case r.verifies: // it is dropped when its lock is given back
		case givesBack && isAcquire(r.Command): // a Cancel that is not sent yet may have taken its place
		case !r.inFlight:
			due = min(due, max(paused, now))
		case !r.waits():
			due = min(due, max(paused, now, r.last+s.lease/4))
		}
	}
	if !renews {
		due = min(due, max(paused, now, s.until-s.lease*2/3+microsecond))
	}
	return due
}

func isAcquire(command lockfsm.Command) bool {
	_, is := command.(lockfsm.Acquire)
	return is
}

// checkNothingForgotten checks that each worker that waits for an outcome has a request under way, unless the session
// pauses. It also checks what the session would tell the application about a request that is being refused.
func (c *client) checkNothingForgotten() {
	s, now, busy := &c.watch, c.now(), 0
	for _, w := range c.workers {
		told := slices.ContainsFunc(c.output.Events, func(e session.Event) bool { return handleOf(e) == w.handle })
		if told || w.stage != waiting && w.stage != leaving {
			continue
		}
		busy++
		why, refused := c.session.Refused(now, w.handle)
		if at := slices.IndexFunc(s.open, w.acquiresBy); refused && (s.disturbedAt == 0 || why.Detail == "") || !refused && at >= 0 && s.open[at].backsOff && w.stage == waiting {
			c.world.judge.fail(Status, "client %d says wrongly whether its request for lock %s is being refused: %+v", c.place+1, w.name, why)
		}
	}
	if busy > len(s.open) && now > s.disturbedAt+session.DefaultLongestPause {
		c.world.judge.fail(TimeBound, "%d workers of client %d wait for an outcome, and %d requests are under way", busy, c.place+1, len(s.open))
	}
}

// acquiresBy reports whether a request is the Acquire of the worker.
func (w *worker) acquiresBy(r *sentRequest) bool {
	acquire, is := r.Command.(lockfsm.Acquire)
	return is && !r.verifies && acquire.Name == w.name && r.first.world >= w.since && bytes.Equal(acquire.Value, w.value())
}

// checkLease checks what a usable session says about its lease and its locks.
func (c *client) checkLease(state session.State) {
	s, now := &c.watch, c.now()
	if until := c.session.Until(); until < s.until {
		c.world.judge.fail(Reason, "client %d counts on its lease for %v less than its renewals allow", c.place+1, s.until-until)
	}
	if left := c.session.Until() - now - s.lease/3; left.Abs() > microsecond && (left < 0) != (state == session.Jeopardy) {
		c.world.judge.fail(Status, "client %d has %v of its lease of %v left, and calls it %v", c.place+1, left+s.lease/3, s.lease, state)
	}
}

func (c *client) checkStateChange(state session.State) {
	s, j := &c.watch, c.world.judge
	if !slices.Contains(c.output.Events, session.Event(session.Changed{State: state})) {
		j.fail(Reply, "client %d is not told that its session is %v", c.place+1, state)
	}
	was := s.state
	s.state = state
	if state != session.Gone && state != session.Closed {
		return
	}
	s.closingEnds = c.now() + s.lease
	if state == session.Closed && (was == session.Safe || was == session.Jeopardy) {
		c.checkCloseSent()
	}
	switch early := c.now() < s.until; {
	case state == session.Closed || was == session.Opening:
	case early != c.session.Dismissed(), early && j.model.Sessions[c.session.ID()] != nil:
		j.fail(Reason, "client %d gives its session up with %v of its lease left, and says that it was dismissed: %v",
			c.place+1, s.until-c.now(), c.session.Dismissed())
	case !early && s.renewedBy != nil && c.isServedBy(s.renewedBy, s.renewedAt, s.lease):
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
