package clienttest

import (
	"context"
	"fmt"
	"runtime"
	"time"
)

// Calls are slow, so that a program which never rests makes hundreds of them in a run, and not millions.
const (
	serverLatency   = 25 * time.Millisecond // added to each round trip to a member
	resourceLatency = 50 * time.Millisecond // the mean, in each direction
)

// errExited looks like the end of a context, which programs take for the order to stop.
var errExited = fmt.Errorf("clienttest: this copy's process is dead: %w", context.Canceled)

// maxDeadCalls ends a goroutine that would repeat a call for ever after its copy has exited.
const maxDeadCalls = 100

// Call stands for a request to a resource, such as a database. If ctx has ended, it returns that error. Otherwise the
// request is sent, and can't be taken back: operation runs when it arrives, and Call returns its error when the answer
// has come back. Both take time, and a fault may hold either up until another copy has the lock. If the deadline of ctx
// has passed by then, and sometimes if ctx was canceled, Call returns the error of ctx although the operation has run.
// After the copy has crashed, no operation runs, and the error matches context.Canceled.
//
// The context of operation has the values of ctx, such as the token, and never ends. The operations of a run take place
// one at a time, so they need no mutex for the resource. They must not use Call or Store themselves.
func (c *Copy) Call(ctx context.Context, operation func(ctx context.Context) error) error {
	return c.call(ctx, "call at "+c.run.callers()[0], operation)
}

func (c *Copy) call(ctx context.Context, what string, operation func(context.Context) error) error {
	if err := c.refusal(ctx, what); err != nil {
		time.Sleep(c.latency()) // a loop that ignores this error must not stop virtual time
		return err
	}
	err := c.roundTrip(ctx, what, nil, c.inTurn(operation))
	if c.givesUp(ctx) {
		return ctx.Err()
	}
	return err
}

// refusal returns why a call is not sent, or nil.
func (c *Copy) refusal(ctx context.Context, what string) error {
	if c.hasExited() {
		if c.deadCalls.Add(1) > maxDeadCalls {
			runtime.Goexit()
		}
		return errExited
	}
	if ctx.Err() != nil {
		c.run.story.detail("%s does not send its %s: %v", c.name(), what, ctx.Err())
	}
	return ctx.Err()
}

func (c *Copy) inTurn(operation func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		defer c.run.resource.take()()
		if c.hasExited() {
			return errExited
		}
		return operation(ctx)
	}
}

func (c *Copy) roundTrip(ctx context.Context, what string, abandoned <-chan struct{}, operation func(context.Context) error) error {
	c.travel(abandoned)
	if c.holdUp("with its " + what + " on its way"); c.hasExited() {
		return errExited
	}
	c.run.story.detail("%s's %s arrives", c.name(), what)
	err := operation(context.WithoutCancel(ctx))
	if err != nil {
		c.run.story.detail("it fails: %v", err)
	}
	c.run.noteCall(c)
	time.Sleep(c.latency())
	if c.holdUp("before the answer to its " + what); c.hasExited() {
		return errExited
	}
	return err
}

// travel lets the time pass that a request takes. With ShortPauses it arrives as soon as its caller has abandoned
// it, or has lost a lock. It does race with an unlock that has not waited for it.
func (c *Copy) travel(abandoned <-chan struct{}) {
	if !c.run.shortPauses {
		time.Sleep(c.latency())
		return
	}
	select {
	case <-time.After(c.latency()):
	case <-abandoned:
	case <-c.nextLoss():
	}
}

// givesUp decides whether a caller has stopped waiting for its answer. A cancellation races with the answer.
func (c *Copy) givesUp(ctx context.Context) bool {
	c.run.mutex.Lock()
	defer c.run.mutex.Unlock()
	deadline, has := ctx.Deadline()
	return ctx.Err() != nil && (has && !time.Now().Before(deadline) || c.draws.Below(2) == 0)
}

func (m *machine) latency() time.Duration {
	m.run.mutex.Lock()
	defer m.run.mutex.Unlock()
	return time.Millisecond + m.draws.Exponential(resourceLatency)
}

// callAndAbandon is a call that returns as soon as ctx ends, as those of net/http and database/sql do. The request
// still arrives then. It reports whether the answer has come.
func (c *Copy) callAndAbandon(ctx context.Context, what string, operation func(context.Context) error, ended func()) (answered bool, err error) {
	failure := errExited // if the operation ends its goroutine
	returned := c.background(func() {
		defer ended()
		failure = c.roundTrip(ctx, what, ctx.Done(), operation)
	})
	select {
	case <-returned:
		return true, failure
	case <-ctx.Done():
		return false, ctx.Err()
	}
}
