package clienttest

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"lockd/client"
)

// Copy is one process of the program under test, with a client and a machine of its own. It is safe for concurrent use.
type Copy struct {
	*client.Client
	// Number is from 1. Stories call the copies c1, c2 and so on, and those are the default owners of their locks.
	// After a crash, the new Copy has the same number.
	Number int

	*machine
	process   *process
	label     string             // of its goroutines
	crashed   chan time.Duration // gets the time until the restart
	deadCalls atomic.Int64

	connected  context.Context // until its process is gone
	disconnect context.CancelFunc

	// The run's mutex guards these.
	pausedBy    *aim
	clients     []*client.Client
	connections []*connection
	loss        broadcast // of a lock
	grantEnd    broadcast // a loss or an unlock
}

// broadcast is closed and replaced each time that its event happens.
type broadcast chan struct{}

func (b *broadcast) send() {
	close(*b)
	*b = make(broadcast)
}

func (c *Copy) name() string { return fmt.Sprint("c", c.Number) }

func (c *Copy) ownOptions() []client.Option {
	return []client.Option{client.WithOwner(c.name()), hooks.WithObserver(c.observe)}
}

// Dialer returns the option for a program that makes its own client: client.New(t.Endpoints(), c.Dialer()). That client
// has the copy's network and clock, so faults hit it like Copy.Client, and it is closed when the copy exits.
func (c *Copy) Dialer() client.Option {
	return hooks.WithRegistration(append(c.ownOptions(), c.process.options()...), func(own *client.Client) {
		c.run.Cleanup(func() { _ = own.Close() }) // it may be made after the exit
		c.run.mutex.Lock()
		defer c.run.mutex.Unlock()
		c.clients = append(c.clients, own)
	})
}

func (c *Copy) currentClients() []*client.Client {
	c.run.mutex.Lock()
	defer c.run.mutex.Unlock()
	return c.clients
}

// isInJeopardy reports whether at most a third is left of any lease of the copy.
func (c *Copy) isInJeopardy() bool {
	for _, one := range c.currentClients() {
		for _, s := range hooks.Sessions(one) {
			if s.State() == client.StateJeopardy {
				return true
			}
		}
	}
	return false
}

func (c *Copy) nextLoss() <-chan struct{} {
	c.run.mutex.Lock()
	defer c.run.mutex.Unlock()
	return c.loss
}
