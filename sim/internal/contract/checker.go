// Package contract is an executable specification of a client's session, after the documentation of package session.
// For each input it says what the application must be told, and what must be sent, where and when.
//
// A session repeats its requests until they are answered, and the servers' oracles take the commands in the log as
// given. So a request that is sent late, too often or with the wrong content rarely breaks a guarantee. Here it shows
// in the step in which it happens. As with package protocol, a change of the rules has to be made in both places.
//
// The specification does not know the session's random numbers. It allows each pause to end anywhere in its range.
package contract

import (
	"fmt"
	"reflect"
	"slices"
	"time"

	"lockd/client/session"
	"lockd/lockfsm"
)

// Checker follows one session.
type Checker struct {
	config  session.Config
	session *session.Session
	err     error // the first finding
	now     time.Duration
	steps   int
	events  []session.Event // that the present input must lead to

	state            session.State
	id               lockfsm.SessionID
	lease, leaseEnd  time.Duration
	closeUntil       time.Duration // an unanswered Close is repeated until then
	dismissed, ended bool

	route    route
	requests []*request // without a final answer, the oldest first
	attempts map[session.Correlation]attempt
	sequence lockfsm.Sequence // the last one used
	nonce    uint64           // of the last Open that was sent
	locks    map[session.Handle]*lock
	toVerify []*lock

	lastRevocation uint64        // the highest number that a renewal has reported
	earlyRenewal   time.Duration // for the end of a maximum time
}

// New returns the checker of a session that was just made. Its first Check is that of a Timeout at the same time.
func New(s *session.Session, config session.Config, now time.Duration) *Checker {
	c := &Checker{
		config: config, session: s, now: now, state: session.Opening, lease: SafeLease(config.TTL, config.Drift), closeUntil: session.Never,
		earlyRenewal: session.Never,
		route:        route{leader: session.Nowhere, referrer: session.Nowhere, disconnected: session.Nowhere, timeout: config.Resend},
		attempts:     map[session.Correlation]attempt{}, locks: map[session.Handle]*lock{},
	}
	c.add(&request{command: lockfsm.Open{Nonce: config.Nonce, TTL: config.TTL, Owner: config.Owner}})
	return c
}

// Check is called when the session has taken an input at a time, and was drained into out. After the first error the
// Checker is of no further use.
func (c *Checker) Check(now time.Duration, input session.Input, out *session.Output) error {
	c.now, c.events = now, c.events[:0]
	c.watchLease()
	c.take(input)
	c.watchLease()
	if c.renewalDue() <= now {
		c.add(&request{command: lockfsm.Renew{Sessions: []lockfsm.SessionID{c.id}}})
		c.passMaximums()
	}
	c.verify()
	c.bypassWindow()
	if !slices.EqualFunc(out.Events, c.events, func(a, b session.Event) bool { return a == b || reflect.DeepEqual(a, b) }) {
		c.fail("tells its application %s, and should tell it %s", describe(out.Events), describe(c.events))
	}
	c.checkSends(out.Sends)
	c.checkReports()
	return c.err
}

func (c *Checker) take(input session.Input) {
	switch in := input.(type) {
	case session.Answer:
		c.answer(in)
	case session.Refusal:
		c.refusal(in)
	case session.Disconnected:
		c.disconnected(in.Endpoint)
	case session.Acquire:
		c.acquire(in)
	case session.Release:
		c.giveBack(in.Handle, false)
	case session.Cancel:
		c.giveBack(in.Handle, true)
	case session.Return:
		c.returnRevoked(in)
	case session.Close:
		c.close()
	}
}

func (c *Checker) fail(format string, arguments ...any) {
	if c.err == nil {
		c.err = fmt.Errorf(format, arguments...)
	}
}

func (c *Checker) tell(event session.Event) { c.events = append(c.events, event) }

func describe(events []session.Event) (text string) {
	for _, e := range events {
		text += fmt.Sprintf(" %T%+v", e, e)
	}
	return "[" + text + " ]"
}

// checkReports checks what the session says about itself.
func (c *Checker) checkReports() {
	type report struct {
		State                session.State
		ID                   lockfsm.SessionID
		Until                time.Duration
		Room                 int
		Dismissed, GivesBack bool
	}
	s := c.session
	want := report{c.state, c.id, 0, c.room(), c.dismissed, slices.ContainsFunc(c.requests, (*request).givesBack)}
	if c.usable() {
		want.Until = c.leaseEnd
	}
	if got := (report{s.State(), s.ID(), s.Until(), s.Room(), s.Dismissed(), s.GivesBack()}); got != want {
		c.fail("reports %+v, and should report %+v", got, want)
	}
	const locksInStep = 16 // a session with more locks is compared less often
	if c.steps++; c.steps%(1+len(c.locks)/locksInStep) == 0 && slices.ContainsFunc(c.allLocks(), c.reportsWrongly) {
		c.fail("says wrongly whether a lock is held, or its request is being refused")
	}
}

func (c *Checker) reportsWrongly(l *lock) bool {
	r, held := l.request, l.stage == granted && c.usable()
	why, refused := c.session.Refused(c.now, l.handle)
	return c.session.Held(c.now, l.handle) != held || c.session.Held(max(c.now, c.leaseEnd), l.handle) ||
		refused != (r != nil && r.refusals > 0 && (!r.inFlight || c.now < r.lastSent+c.route.timeout)) || refused && why != r.lastRefusal
}
