package clienttest

import (
	"context"
	"fmt"
	"time"

	"lockd/client"
	"lockd/internal/harness/bubble"
	"lockd/internal/product/clienthook"
	"lockd/sim/draw"
)

// Copy is one process of the program under test, with a client and a machine of its own. It is safe for concurrent use.
type Copy struct {
	*client.Client
	// Number is from 1. Stories call the copies c1, c2 and so on, and those are the default owners of their locks.
	Number int

	run      *Run
	host     *bubble.Host
	stop     context.CancelFunc
	returned <-chan struct{}

	// The run's mutex guards these.
	draws                draw.Draws
	pausedBy             *aim
	progressed, finished bool
}

// Calls are slow, so that a program which never rests makes hundreds of them in a run, and not millions.
const (
	serverLatency   = 25 * time.Millisecond // added to each round trip to a member
	resourceLatency = 50 * time.Millisecond // the mean, in each direction
)

func (r *Run) newCopy(number int, options []client.Option) *Copy {
	c := &Copy{Number: number, run: r, draws: draw.New(r.Seed(), "copy", number)}
	c.host = r.cluster.members.Network.Host(fmt.Sprintf("127.2.%d.%d", number/256, number%256))
	for _, member := range r.memberHosts() {
		c.host.Delay(member, serverLatency/2)
		member.Delay(c.host, serverLatency/2)
	}
	own := []client.Option{client.WithOwner(c.name()), clienthook.WithObserver(c.observe).(client.Option)}
	c.Client = r.cluster.newClient(c.host.Dial, append(own, options...))
	return c
}

func (c *Copy) name() string { return fmt.Sprint("c", c.Number) }

func (c *Copy) start(program func(context.Context, *Copy)) {
	ctx, stop := context.WithCancel(c.run.ctx)
	c.stop = stop
	delay := c.latency() // so that the seed decides which copy comes first
	c.returned = c.run.spawn(func() {
		time.Sleep(delay)
		program(ctx, c)
		if ctx.Err() == nil && !c.hasFinished() {
			c.run.fail("return", c.name()+" has returned before its context ended, and has not called Finish")
		}
	})
}

// Call stands for a request to a resource, such as a database. If ctx has ended, it returns that error. Otherwise the
// request is sent, and can't be taken back: operation runs when it arrives, and Call returns its error when the answer
// has come back. Both take time, and a fault may hold either up until another copy has the lock. If the deadline of ctx
// has passed by then, and sometimes if ctx was canceled, Call returns the error of ctx although the operation has run.
//
// The context of operation has the values of ctx, such as the token, and never ends. The operations of a run take place
// one at a time, so they need no mutex for the resource. They must not use Call or Store themselves.
func (c *Copy) Call(ctx context.Context, operation func(ctx context.Context) error) error {
	return c.call(ctx, "call at "+c.run.callers()[0], operation)
}

func (c *Copy) call(ctx context.Context, what string, operation func(context.Context) error) error {
	if err := ctx.Err(); err != nil {
		c.run.story.detail("%s does not send its %s: %v", c.name(), what, err)
		time.Sleep(c.latency()) // a loop that ignores this error must not stop virtual time
		return err
	}
	time.Sleep(c.latency())
	c.moment("with its " + what + " on its way")
	err := c.execute(context.WithoutCancel(ctx), what, operation)
	time.Sleep(c.latency())
	c.moment("before the answer to its " + what)
	if c.givesUp(ctx) {
		return ctx.Err()
	}
	return err
}

// givesUp decides whether a caller has stopped waiting for its answer. A cancellation races with the answer.
func (c *Copy) givesUp(ctx context.Context) bool {
	c.run.mutex.Lock()
	defer c.run.mutex.Unlock()
	deadline, has := ctx.Deadline()
	return ctx.Err() != nil && (has && !time.Now().Before(deadline) || c.draws.Below(2) == 0)
}

func (c *Copy) execute(ctx context.Context, what string, operation func(context.Context) error) error {
	defer c.run.resource.take()()
	c.run.story.detail("%s's %s arrives", c.name(), what)
	err := operation(ctx)
	if err != nil {
		c.run.story.detail("it fails: %v", err)
	}
	c.run.noteCall(c)
	return err
}

func (c *Copy) latency() time.Duration {
	c.run.mutex.Lock()
	defer c.run.mutex.Unlock()
	return time.Millisecond + c.draws.Exponential(resourceLatency)
}
