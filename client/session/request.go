package session

import (
	"container/heap"
	"slices"
	"time"

	"lockd/lockfsm"
)

// request is a command without a final answer.
type request struct {
	number   uint64           // identifies the request in its correlations
	sequence lockfsm.Sequence // zero for Open, Renew and Close, for the Release of an unused lock, and if unnumbered
	command  lockfsm.Command  // without the fields that stampedCommand fills in
	lock     *lock            // of an Acquire, Release or Cancel

	attempt       uint64        // attempts so far
	timeouts      int           // attempts that have timed out
	firstSent     time.Duration // time of the first attempt
	endpoint      Endpoint      // of the latest attempt
	inFlight      bool          // the latest attempt may still be answered
	maybeExecuted bool          // an earlier attempt may have been executed
	due           time.Duration // when to send; while in flight, when to give up on the answer
	refusals      int           // refusals for lack of capacity since the last answer
	lastRefusal   Refusal       // the latest of these refusals
	lastSent      time.Duration // time of the latest attempt
	// verifiedSequence is set when the request repeats a granted Acquire to learn the lock's current holder. It is the
	// number of that Acquire.
	verifiedSequence lockfsm.Sequence
	// superseded means that a Cancel has replaced the request. It is not sent again, but counts as unanswered until the
	// Cancel is answered.
	superseded bool
	// unnumbered means that a Release or Cancel gave up its sequence number before it was sent: see bypassWindow.
	unnumbered bool

	// These belong to the agenda.
	order     uint64
	earlier   *request // of the same lock
	timetable *timetable
	index     int // in the timetable
	removed   bool
}

// attemptBits is the size of the attempt in a correlation. A refusal that is 2^16 attempts late would count for the
// latest one.
const attemptBits = 16

func (r *request) correlation() Correlation {
	return Correlation(r.number<<attemptBits | r.attempt%(1<<attemptBits))
}

// waits reports whether silence is normal, because the answer comes with the grant.
func (r *request) waits() bool {
	acquire, is := r.command.(lockfsm.Acquire)
	return is && acquire.Wait != lockfsm.NoWait && r.verifiedSequence == 0
}

func (r *request) cancels() bool {
	_, is := r.command.(lockfsm.Cancel)
	return is
}

func (r *request) renews() bool {
	_, is := r.command.(lockfsm.Renew)
	return is
}

// resendAt gives the latest attempt up and schedules the next one. maybeExecuted tells whether that attempt may have
// been executed.
func (s *Session) resendAt(r *request, due time.Duration, maybeExecuted bool) {
	if r.inFlight && r.due <= s.now {
		r.timeouts++
	}
	r.inFlight = false
	r.maybeExecuted = r.maybeExecuted || maybeExecuted
	r.due = due
	if !r.superseded {
		s.agenda.unsent.put(r)
	}
}

func (s *Session) add(r *request) *request {
	s.numbers++
	r.number = s.numbers
	r.due = s.now
	s.agenda.add(r)
	if s.agenda.firstHeld() != nil && r.sequence != 0 || !s.ready(r) { // it must not overtake a lower number
		s.agenda.held = append(s.agenda.held, r)
	} else {
		s.agenda.unsent.put(r)
	}
	return r
}

// addNumbered is add for a command that the servers execute exactly once.
func (s *Session) addNumbered(r *request) *request {
	s.sequence++
	r.sequence = s.sequence
	return s.add(r)
}

// find returns the request of a correlation, or nil if it has its final answer.
func (s *Session) find(correlation Correlation) *request {
	return s.agenda.byNumber[uint64(correlation)>>attemptBits]
}

// acknowledged is the low-water mark: the session has received all answers up to it.
func (s *Session) acknowledged() lockfsm.Sequence {
	if r := s.agenda.oldestNumbered(); r != nil {
		return r.sequence - 1
	}
	return s.sequence
}

// Room is how many further Acquires the session accepts before its oldest unanswered request is answered.
func (s *Session) Room() int { return MaxRequests - int(s.sequence-s.acknowledged()) }

// ready reports whether the session's state allows the request to be sent. A request that is ready stays so.
func (s *Session) ready(r *request) bool {
	switch r.command.(type) {
	case lockfsm.Open, lockfsm.Renew:
		return true
	case lockfsm.Close:
		return len(s.agenda.byNumber) == 1 // what is given back before it was answered
	}
	return (s.usable() || s.closeDeadline != Never) && r.sequence <= s.windowEnd()
}

// sendDue gives up on attempts that have timed out, and sends the requests that are due, in their order.
func (s *Session) sendDue() {
	a := &s.agenda
	for r := a.firstHeld(); r != nil && s.ready(r); r = a.firstHeld() {
		a.unsent.put(r)
	}
	for a.inFlight.next() <= s.now {
		s.timedOut(a.inFlight[0])
	}
	due := s.due[:0]
	for s.nextSend() <= s.now {
		due = append(due, heap.Pop(&a.unsent).(*request))
	}
	slices.SortFunc(due, byOrder)
	for _, r := range due {
		s.send(r)
	}
	clear(due)
	s.due = due
}

func (s *Session) nextSend() time.Duration { return max(s.agenda.unsent.next(), s.route.pause) }

func (s *Session) send(r *request) {
	if r.attempt == 0 {
		r.firstSent = s.now
	}
	r.attempt++
	r.inFlight = true
	r.endpoint = s.route.leader
	r.lastSent = s.now
	r.due = s.now + s.answerTimeout(r)
	if r.waits() {
		r.due = Never
	}
	s.agenda.inFlight.put(r)
	s.output.Sends = append(s.output.Sends, Send{
		Endpoint:    r.endpoint,
		Correlation: r.correlation(),
		Command:     s.stampedCommand(r),
	})
}

// answerTimeout is how long the latest attempt may stay unanswered. Refused attempts don't lengthen it: an election
// causes many within a moment, and a silent member would then keep the request for a quarter of the lease.
func (s *Session) answerTimeout(r *request) time.Duration {
	doublings, longest := min(r.timeouts, 10), s.lease.length/4
	return max(1, min(s.resend<<doublings, longest))
}

// stampedCommand returns the command with the fields that change between attempts: the low-water marks and, for
// requests made before the session was open, its ID.
func (s *Session) stampedCommand(r *request) lockfsm.Command {
	// One of the two sequence numbers is zero.
	stamp := lockfsm.Request{Session: s.id, Sequence: r.sequence + r.verifiedSequence, Acknowledged: s.acknowledged()}
	switch c := r.command.(type) {
	case lockfsm.Renew:
		c.NextRevocation = []uint64{s.lastRevocation + 1}
		return c
	case lockfsm.Acquire:
		c.Request = stamp
		return c
	case lockfsm.Release:
		if r.sequence != 0 || r.unnumbered { // with the session, or the servers would end the lock's minimum time
			c.Request = stamp
		}
		return c
	case lockfsm.Cancel:
		c.Request = stamp
		return c
	}
	return r.command
}
