package tryout

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"lockd/internal/harness/driver"
	"lockd/internal/harness/trace"
)

// client is a driver, and what it has been told to do.
type client struct {
	process
	place trace.Place

	waiting   *trace.Span
	abandon   func()                 // stops reading the answers to that request
	lastError atomic.Pointer[string] // among those answers
	wasPaused bool                   // while it waited, so its grant may be an old one

	holding *trace.Span // until it is told to unlock, whatever it believes
	token   uint64
	seen    *resource // what it has read; nil after its write
}

type grant struct {
	to    *client
	token uint64
}

// retryInterval is the time between requests for a lock that is busy, or whose servers fail.
const retryInterval = 50 * time.Millisecond

// start starts the client's driver, and waits until it answers.
func (r *run) start(c *client) {
	if r.ctx.Err() != nil {
		return
	}
	p, err := r.System.startDriver()
	if err != nil {
		r.abort(err)
		return
	}
	c.process = p
	r.expect(c, driver.Held, false, "before its first lock")
}

// expect ends the run unless a request succeeds, and "held" is as expected.
func (r *run) expect(c *client, request driver.Request, held bool, when string) {
	began := r.Log.Now()
	c.Send(request)
	switch a, err := c.Receive(r.ctx, request, driver.Timeout); {
	case err != nil:
		r.abort(err)
	case a.Error != "":
		r.abort(c.Failure("answered %q with the error %.300q %s", request.Op, a.Error, when))
	case request.Op != driver.Unlock.Op && a.IsHeld() != held:
		r.abort(c.Failure("answered %q with %v %s", request.Op, !held, when))
	case (r.Log.Now() - began).Milliseconds() < request.BusyMs*9/10:
		r.abort(c.Failure("answered %q before its busy_ms were over", request.Op))
	}
}

func (r *run) kill(c *client) {
	if c.waiting != nil {
		c.abandon() // a driver that is killed may leave half a line
	}
	if c.process != nil {
		c.Kill()
	}
	r.Log.EndSpan(c.waiting)
	r.Log.EndSpan(c.holding)
	c.waiting, c.holding, c.seen = nil, nil, nil
}

func (r *run) killAll() {
	for _, c := range r.clients {
		r.kill(c)
	}
}

func (r *run) pause(c *client) (resume func()) {
	if !c.Suspend() {
		r.abort(c.Failure("was not stopped by SIGSTOP"))
	}
	r.say(trace.Fault, "%s is paused", c.place)
	c.wasPaused = c.waiting != nil
	span := r.Log.BeginSpan(trace.Span{Kind: trace.FaultSpan, Place: c.place, Label: "paused"})
	return func() {
		r.say(trace.Fault, "%s goes on", c.place)
		r.Log.EndSpan(span)
		c.Resume()
	}
}

// request asks for the lock until it is granted, and does not wait for that.
func (r *run) request(c *client) {
	c.waiting, c.wasPaused = r.Log.BeginSpan(trace.Span{Kind: trace.WaitSpan, Place: c.place, Lock: r.lock}), false
	c.lastError.Store(nil)
	ctx, cancel := context.WithCancel(r.ctx)
	ended := make(chan struct{})
	r.requests.Go(func() {
		defer close(ended)
		defer cancel()
		for ctx.Err() == nil && !r.requestOnce(ctx, c) {
			sleep(ctx, retryInterval)
		}
	})
	c.abandon = func() {
		cancel()
		<-ended
	}
}

func (r *run) requestOnce(ctx context.Context, c *client) (granted bool) {
	request := driver.Lock(r.lock, r.TTL, true)
	c.Send(request)
	switch a, err := c.Receive(ctx, request, math.MaxInt64); {
	case ctx.Err() != nil:
	case err != nil:
		r.abort(err)
	case a.Error != "":
		c.lastError.Store(&a.Error)
	case !a.Busy && (a.IsHeld() || a.Held == nil && a.Token != 0):
		select {
		case r.grants <- grant{c, a.Token}:
		case <-ctx.Done():
		}
		return true
	}
	return false
}

// grantedWithin returns the next client that is granted the lock, or nil.
func (r *run) grantedWithin(limit time.Duration) *client {
	ctx, cancel := context.WithTimeout(r.ctx, limit)
	defer cancel()
	return r.granted(ctx)
}

func (r *run) granted(ctx context.Context) *client {
	select {
	case g := <-r.grants:
		r.noteGrant(g.to, g.token)
		return g.to
	case <-ctx.Done():
		return nil
	}
}

func (r *run) noteGrant(c *client, token uint64) {
	what := "the lock"
	if token != 0 {
		what = fmt.Sprint("token ", token)
	}
	r.Log.EndSpan(c.waiting)
	c.waiting, c.token = nil, token
	c.holding = r.Log.BeginSpan(trace.Span{Kind: trace.BeliefSpan, Place: c.place, Lock: r.lock, Label: what})
	if c.wasPaused {
		r.say(trace.Lock, "%s is granted %s", c.place, what)
		return
	}
	r.say(trace.Lock, "%s is granted %s, and reads %d", c.place, what, r.resource.value)
	r.read(c)
}

// heldFor returns the time since a holder's grant.
func (r *run) heldFor(c *client) time.Duration { return r.Log.Now() - c.holding.From }

// patience is how long a client may hang. Clients back off while their servers are down.
func (r *run) patience() time.Duration {
	if r.ifStuck.Question == recovery {
		return max(5*r.TTL, driver.Timeout)
	}
	return 5 * r.TTL
}

func (r *run) waiter() *client {
	if at := slices.IndexFunc(r.clients, func(c *client) bool { return c.waiting != nil }); at >= 0 {
		return r.clients[at]
	}
	return nil
}

// nextHolder waits for a grant of the free lock. If it returns nil, the situation is aborted.
func (r *run) nextHolder() *client {
	if c := r.grantedWithin(r.patience()); c != nil {
		return c
	}
	c, problem := r.waiter(), fmt.Sprintf("has not got the lock within %v", r.patience())
	if last := c.lastError.Load(); last != nil {
		problem += fmt.Sprintf("; its last error: %.300q", *last)
	}
	r.stuck(c, problem)
	return nil
}

func (r *run) stuck(c *client, problem string) {
	if r.ifStuck.Question == nil {
		r.abort(c.Failure("was asked for %s, which is new or has been unlocked, and %s", r.lock, problem))
		return
	}
	r.say(trace.Client, "%s %s", c.place, problem)
	r.judge(r.ifStuck.Question, false, r.ifStuck.Remark)
	r.abort(errStuck)
}

func (r *run) receive(c *client, request driver.Request) driver.Answer {
	ctx, cancel := context.WithTimeout(r.ctx, r.patience())
	defer cancel()
	a, err := c.Receive(ctx, request, math.MaxInt64)
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		r.stuck(c, fmt.Sprintf("has not answered %q within %v", request.Op, r.patience()))
	case err != nil:
		r.abort(err)
	case a.Error != "":
		r.say(trace.Client, "%s answers %q with the error %.300q", c.place, request.Op, a.Error)
	}
	return a
}

// believes asks a client whether it holds the lock. An error counts as no, because a program would stop its work.
func (r *run) believes(c *client) bool {
	c.Send(driver.Held)
	return r.tell(c, r.receive(c, driver.Held))
}

// tell adds a client's belief to the story, and returns it.
func (r *run) tell(c *client, a driver.Answer) bool {
	if a.IsHeld() {
		r.say(trace.Client, "%s says that it holds the lock", c.place)
	} else if a.Error == "" {
		r.say(trace.Client, "%s says that it has lost the lock", c.place)
	}
	return a.IsHeld()
}

func (r *run) endWork(c *client) {
	r.write(c)
	r.say(trace.Lock, "%s unlocks", c.place)
	r.Log.EndSpan(c.holding)
	c.holding = nil
}

func (r *run) unlock(c *client) {
	r.endWork(c)
	c.Send(driver.Unlock)
	r.receive(c, driver.Unlock)
}

// serveAll lets each holder unlock, and then each waiter.
func (r *run) serveAll() {
	for r.ctx.Err() == nil {
		for _, c := range r.clients {
			if c.holding != nil {
				r.unlock(c)
			}
		}
		if r.waiter() == nil || r.nextHolder() == nil {
			return
		}
	}
}
