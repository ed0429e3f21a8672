// Package coroutine runs sequential code in a simulation. The simulation and its coroutines take turns, so Go's
// scheduler decides nothing.
package coroutine

import (
	"fmt"
	"iter"
	"runtime/debug"
)

// Coroutine is a program that runs only while its simulation waits for it.
type Coroutine struct {
	next  func() (struct{}, bool)
	stop  func()
	yield func(struct{}) bool
	turn  int // counts the waits, so that a late wake-up for an earlier wait is ignored
}

// stopped is the panic that unwinds a program after Stop.
type stopped struct{}

// New returns a coroutine that has not begun. A panic of the program reaches the simulation as a text with its stack.
func New(program func()) *Coroutine {
	c := &Coroutine{}
	c.next, c.stop = iter.Pull(func(yield func(struct{}) bool) {
		defer func() {
			if cause := recover(); cause != nil && cause != (stopped{}) {
				panic(fmt.Sprintf("%v\n%s", cause, debug.Stack()))
			}
		}()
		c.yield = yield
		program()
	})
	return c
}

// Start runs the program up to its first Wait.
func (c *Coroutine) Start() { c.next() }

// Wait is called by the program. Plan hands wake to future events of the simulation, and the program goes on inside the
// first one that calls it. Later calls of wake do nothing.
func (c *Coroutine) Wait(plan func(wake func())) {
	turn := c.turn
	plan(func() {
		if turn == c.turn {
			c.turn++
			c.next()
		}
	})
	if !c.yield(struct{}{}) {
		panic(stopped{})
	}
}

// Stop ends the program where it waits. The simulation must stop each coroutine that has not ended by itself.
func (c *Coroutine) Stop() { c.stop() }
