package objectstore

import (
	"context"
	"errors"
	"fmt"
	"time"

	"lockd/fence"
	"lockd/fence/objectfence"
	"lockd/sim"
	"lockd/sim/coroutine"
	"lockd/sim/draw"
)

// client is a machine whose process uses a guard. It is also the guard's Store (connection.go).
type client struct {
	world             *world
	number            int // from 1
	draws             draw.Draws
	requests, answers link
	process           *coroutine.Coroutine
	pausedUntil       time.Duration

	guard    *objectfence.Guard
	token    fence.Token   // that the process works with; zero: none
	call     *call         // the read or write under way
	deadline time.Duration // of the call of the guard; stands for that of its context
	timeouts int           // requests of that call without an answer
}

func (w *world) addClient() *client {
	number := len(w.clients) + 1
	c := &client{
		world: w, number: number, draws: draw.New(w.config.Seed, "client", number),
		requests: link{world: w, place: fmt.Sprintf("c%d>s1", number), toStore: true},
		answers:  link{world: w, place: fmt.Sprintf("s1>c%d", number)},
	}
	w.clients = append(w.clients, c)
	return c
}

// start runs a program in a new process, after a while.
func (c *client) start(wait time.Duration, program func()) {
	c.token, c.call, c.pausedUntil = 0, nil, 0
	c.process = coroutine.New(func() {
		c.sleep(wait)
		program()
	})
	c.process.Start()
}

// wait suspends the process until it is woken and not paused.
func (c *client) wait(plan func(wake func())) {
	c.process.Wait(plan)
	if left := c.pausedUntil - c.world.now; left > 0 {
		c.sleep(left)
	}
}

func (c *client) sleep(lasts time.Duration) { c.wait(func(wake func()) { c.world.after(lasts, wake) }) }

// work takes the lock and edits a document, again and again, while there are faults.
func (c *client) work() {
	w := c.world
	for !c.open() && !w.healed() {
		c.sleep(c.draws.Exponential(time.Second))
	}
	for !w.healed() {
		if c.acquire() {
			for range 1 + c.draws.Below(3) {
				c.edit(keyOf(c.token))
			}
			w.lock.release(c.token)
			c.token = 0
		}
		c.sleep(c.draws.Exponential(time.Duration(w.config.Clients) * time.Second / 2))
	}
}

// rewriteAll is the last holder. It is alone, and the faults are over, so nothing may fail.
func (c *client) rewriteAll() {
	w := c.world
	w.tell("the faults are over, and no request is on its way")
	if !c.open() || !c.acquire() {
		w.judge.fail(sim.Liveness, "after the faults no guard can be opened")
		return
	}
	for _, key := range w.lock.keys() {
		object, err := c.read(key)
		if err == nil {
			err = c.write(key, object)
		}
		if err != nil {
			w.judge.fail(sim.Liveness, "after the faults the only holder fails: %v", err)
		}
	}
}

func (c *client) open() bool {
	c.deadline = c.world.now + time.Minute
	var err error
	if c.guard, err = objectfence.Open(context.Background(), c); err != nil {
		c.world.tell("client %d can't open its guard: %v", c.number, err)
	}
	return err == nil
}

func (c *client) acquire() bool {
	if c.token = c.world.lock.acquire(c.world.now); c.token != 0 {
		c.world.tell("client %d holds the lock, token %d", c.number, c.token)
	}
	return c.token != 0
}

// edit reads a document and writes it up to three times. A careful program would stop at an error. This one goes on,
// since the guard must not depend on that.
func (c *client) edit(key string) {
	object, err := c.read(key)
	if err != nil {
		return
	}
	for range c.draws.Below(4) {
		c.sleep(c.draws.Exponential(200 * time.Millisecond))
		c.world.hits[c.probeOf(c.write(key, object))]++
	}
}

func (c *client) read(key string) (*objectfence.Object, error) {
	read := c.begin(&call{key: key})
	object, err := c.guard.Read(context.Background(), key, c.token)
	if err == nil {
		read.document = string(object.Document())
	} else if errors.Is(err, fence.ErrStale) {
		c.world.hits[readStale]++
	}
	c.end(err)
	return object, err
}

// write replaces the document by one that no other write has, or deletes it.
func (c *client) write(key string, object *objectfence.Object) (err error) {
	write := &call{key: key, writes: true, base: string(object.Document())}
	if write.base != "" && c.draws.Chance(draw.Million/5) {
		c.begin(write)
		err = object.Delete(context.Background())
	} else {
		write.document = fmt.Sprint("change-", c.world.report.Operations)
		c.begin(write)
		err = object.Write(context.Background(), []byte(write.document))
	}
	c.end(err)
	return err
}

func (c *client) begin(next *call) *call {
	w := c.world
	next.token = c.token
	c.call, c.timeouts, c.deadline = next, 0, w.now+draw.Pick(c.draws, requestTimeout, 3*requestTimeout, time.Minute)
	w.report.Operations++
	w.tell("client %d begins %v", c.number, next)
	w.judge.began(next)
	return next
}

func (c *client) end(err error) {
	if err != nil {
		c.world.tell("client %d is told: %v", c.number, err)
	} else {
		c.world.tell("client %d is told that %s holds %q", c.number, c.call.key, c.call.document)
	}
	c.world.judge.returned(c.call, err)
	c.call = nil
}

// probeOf returns the probe that the result of the last write reaches.
func (c *client) probeOf(err error) string {
	switch {
	case err == nil && c.timeouts > 0:
		return writeRecognized
	case err == nil:
		return writeAcknowledged
	case errors.Is(err, objectfence.ErrUnknownOutcome):
		return writeUnknown
	case errors.Is(err, fence.ErrStale):
		return writeStale
	case errors.Is(err, objectfence.ErrNotWritten):
		return writeTurnedAway
	}
	return writeConflicts
}
