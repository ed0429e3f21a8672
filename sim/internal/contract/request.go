package contract

import (
	"reflect"
	"slices"
	"time"

	"lockd/client/session"
	"lockd/lockfsm"
)

// request is a command without a final answer.
type request struct {
	command  lockfsm.Command  // without its lockfsm.Request
	sequence lockfsm.Sequence // zero: it has none
	lock     *lock

	verifies   bool // it repeats the Acquire of a granted lock
	superseded bool // by a Cancel: it is not sent again, and counts as unanswered
	unnumbered bool // it has given up its number to pass the window
	done       bool

	number                  uint64 // that the correlations of all its attempts have
	attempts                int
	firstSent, lastSent     time.Duration
	endpoint                session.Endpoint
	inFlight, mayBeExecuted bool
	due                     span // when it is sent; while in flight, when it is given up
	refusals                int  // for lack of capacity, since the last answer
	lastRefusal             session.Refusal
}

// attempt is what a correlation stands for.
type attempt struct {
	*request
	number int
}

// span is an instant that depends on a random number.
type span struct{ earliest, latest time.Duration }

func at(instant time.Duration) span { return span{instant, instant} }

func is[C lockfsm.Command](r *request) bool {
	_, is := r.command.(C)
	return is
}

func (r *request) givesBack() bool {
	return is[lockfsm.Release](r) || is[lockfsm.Cancel](r) || is[lockfsm.Close](r)
}

func (c *Checker) add(r *request) *request {
	r.due = at(c.now)
	c.requests = append(c.requests, r)
	return r
}

func (c *Checker) addNumbered(command lockfsm.Command, l *lock) *request {
	c.sequence++
	return c.add(&request{command: command, sequence: c.sequence, lock: l})
}

func (c *Checker) removeIf(done func(*request) bool) {
	c.requests = slices.DeleteFunc(c.requests, func(r *request) bool {
		r.done = done(r)
		return r.done
	})
}

func (c *Checker) remove(r *request) { c.removeIf(func(other *request) bool { return other == r }) }

func (c *Checker) count(counts func(*request) bool) (n int) {
	for _, r := range c.requests {
		if counts(r) {
			n++
		}
	}
	return n
}

// oldest returns the unanswered request with the lowest sequence number, or nil.
func (c *Checker) oldest() *request {
	if i := slices.IndexFunc(c.requests, func(r *request) bool { return r.sequence != 0 }); i >= 0 {
		return c.requests[i]
	}
	return nil
}

// acknowledged returns the sequence number up to which all answers have arrived.
func (c *Checker) acknowledged() lockfsm.Sequence {
	if r := c.oldest(); r != nil {
		return r.sequence - 1
	}
	return c.sequence
}

func (c *Checker) room() int { return session.MaxRequests - int(c.sequence-c.acknowledged()) }

// bypassWindow lets Releases and Cancels go without their numbers, 64 at a time, if the servers can't store their
// answers because an Acquire waits.
func (c *Checker) bypassWindow() {
	const most = 64
	end := c.acknowledged() + lockfsm.MaxRequests
	if c.sequence <= end || !is[lockfsm.Acquire](c.oldest()) {
		return
	}
	room := most - c.count(func(r *request) bool { return r.unnumbered })
	for _, r := range c.requests {
		if r.sequence > end && room > 0 {
			r.sequence, r.unnumbered, room = 0, true, room-1
		}
	}
}

// dueAt returns when the session has to act on a request. A Close waits for all that is given back before it.
func (c *Checker) dueAt(r *request, acknowledged lockfsm.Sequence) span {
	ready := r.lock == nil && (!is[lockfsm.Close](r) || r == c.requests[0]) ||
		r.lock != nil && (c.usable() || c.closeUntil != session.Never) && !r.superseded && r.sequence <= acknowledged+lockfsm.MaxRequests
	switch {
	case !ready:
		return at(session.Never)
	case r.inFlight:
		return r.due
	}
	return span{max(r.due.earliest, c.route.pause.earliest), max(r.due.latest, c.route.pause.latest)}
}

// checkSends checks that the requests which are due are sent, in order, and that the session wakes up for the next one.
func (c *Checker) checkSends(sends []session.Send) {
	acknowledged := c.acknowledged()
	for _, r := range c.requests {
		if r.inFlight && c.dueAt(r, acknowledged).latest <= c.now {
			c.timedOut(r)
		}
	}
	next := at(min(c.nextChange(), c.renewalDue()))
	for _, r := range c.requests {
		switch due := c.dueAt(r, acknowledged); {
		case r.inFlight || c.now < due.earliest:
		case len(sends) > 0 && c.mayBeAttempt(r, sends[0].Correlation) && c.isSend(r, sends[0].Command, acknowledged):
			c.noteSent(r, sends[0])
			sends = sends[1:]
		case c.now >= due.latest:
			c.fail("does not send %T%+v", r.command, r.command)
		}
		due := c.dueAt(r, acknowledged)
		next = span{min(next.earliest, due.earliest), min(next.latest, due.latest)}
	}
	if len(sends) > 0 {
		c.fail("sends %T%+v, which is not due, or not in this form; it may acknowledge up to sequence %d", sends[0].Command, sends[0].Command, acknowledged)
	}
	if deadline := c.session.Deadline(); deadline < next.earliest || deadline > next.latest {
		c.fail("wants its next Timeout in %v, and has something to do in %v to %v", deadline-c.now, next.earliest-c.now, next.latest-c.now)
	}
}

// Number returns the part of a correlation that is the same in all attempts of a request.
func Number(correlation session.Correlation) uint64 {
	const attemptBits = 16
	return uint64(correlation) >> attemptBits
}

// mayBeAttempt reports whether a correlation fits a request. Two requests may have the same command.
func (c *Checker) mayBeAttempt(r *request, correlation session.Correlation) bool {
	if r.attempts > 0 {
		return r.number == Number(correlation)
	}
	return !slices.ContainsFunc(c.requests, func(other *request) bool { return other.number == Number(correlation) })
}

// isSend reports whether a command is that of a request. A session that is opened again draws a new nonce.
func (c *Checker) isSend(r *request, sent lockfsm.Command, acknowledged lockfsm.Sequence) bool {
	stamp, want := lockfsm.Request{Session: c.id, Sequence: r.sequence, Acknowledged: acknowledged}, r.command
	switch command := want.(type) {
	case lockfsm.Open:
		if open, _ := sent.(lockfsm.Open); command.Nonce == 0 && open.Nonce > 1 && open.Nonce != c.nonce {
			command.Nonce = open.Nonce
		}
		r.command, want, c.nonce = command, command, command.Nonce
	case lockfsm.Renew:
		command.NextRevocation = []uint64{c.lastRevocation + 1}
		want = command
	case lockfsm.Acquire:
		command.Request, command.Sequence = stamp, r.lock.acquire.sequence
		want = command
	case lockfsm.Release:
		if r.sequence != 0 || r.unnumbered {
			command.Request = stamp
		}
		want = command
	case lockfsm.Cancel:
		command.Request = stamp
		want = command
	}
	return reflect.DeepEqual(sent, want)
}

// noteSent notes an attempt. Its timeout doubles with each one. An Acquire that may wait has none.
func (c *Checker) noteSent(r *request, send session.Send) {
	if c.route.leader == session.Nowhere && int(send.Endpoint) < c.config.Endpoints {
		c.route.leader = send.Endpoint // the first guess is drawn
	}
	if _, used := c.attempts[send.Correlation]; used || send.Endpoint != c.route.leader {
		c.fail("sends %T to endpoint %d under the correlation %d, and should use a new one and endpoint %d",
			send.Command, send.Endpoint, send.Correlation, c.route.leader)
	}
	if r.attempts == 0 {
		r.number, r.firstSent = Number(send.Correlation), c.now
	}
	r.due = at(c.now + min(c.route.timeout<<min(r.attempts, 10), c.lease/4))
	if acquire, is := r.command.(lockfsm.Acquire); is && acquire.Wait != lockfsm.NoWait && !r.verifies {
		r.due = at(session.Never)
	}
	r.attempts, r.inFlight, r.endpoint, r.lastSent = r.attempts+1, true, send.Endpoint, c.now
	c.attempts[send.Correlation] = attempt{r, r.attempts}
}
