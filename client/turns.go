package client

import (
	"container/list"
	"context"
	"sync"

	"lockd/lockfsm"
)

// maxPlaces is how many callers of one client may be in the servers' queue for one name. Each needs a place of its own:
// one that waited in the process first would reach the end of that queue with most of its time spent.
const maxPlaces = 1000

// turns has what the callers of one client share for each name. The servers decide their order. This only bounds the
// places that they take there (turns.go), and keeps their work apart after a loss (turns_work.go).
type turns struct {
	mutex  sync.Mutex
	byName map[string]*turn
}

// turn is the state of one name. It exists while the name has a caller.
type turn struct {
	callers  int
	arrivals uint64
	asking   int       // callers that have a place
	places   int       // how many may have one: halved at a limit of the servers, and one more after each wait that had one
	waiters  list.List // of the *turnTaker without a place, the oldest first; a list, because thousands may give up at once
	work     turnWork
}

// turnTaker is one caller of a name, from its request until its Unlock.
type turnTaker struct {
	turns   *turns
	turn    *turn
	name    string
	shape   lockfsm.Shape
	arrival uint64

	// The mutex of turns guards these.
	admitted              chan struct{} // closed when it has a place; nil: it did not have to wait
	amongWaiters          *list.Element
	asking, working, left bool
}

// join adds a caller, who must call awaitPlace before it asks the servers, and leave in the end.
func (t *turns) join(name string, shape lockfsm.Shape) *turnTaker {
	t.mutex.Lock()
	defer t.mutex.Unlock()
	c := t.newTaker(name, shape)
	if own := c.turn; own.waiters.Len() == 0 && own.asking < own.places {
		c.takePlace()
	} else {
		c.admitted, c.amongWaiters = make(chan struct{}), own.waiters.PushBack(c)
	}
	return c
}

// try is join for a caller that does not wait. It returns nil if another caller is in the way.
func (t *turns) try(name string, shape lockfsm.Shape) *turnTaker {
	t.mutex.Lock()
	defer t.mutex.Unlock()
	if own := t.byName[name]; own != nil {
		if own.waiters.Len() > 0 || shape == lockfsm.Exclusive && own.asking > 0 || !own.work.fits(shape) {
			return nil
		}
	}
	c := t.newTaker(name, shape)
	c.takePlace()
	return c
}

func (t *turns) newTaker(name string, shape lockfsm.Shape) *turnTaker {
	own := t.byName[name]
	if own == nil {
		own = &turn{places: maxPlaces}
		if t.byName == nil {
			t.byName = map[string]*turn{}
		}
		t.byName[name] = own
	}
	own.callers++
	own.arrivals++
	return &turnTaker{turns: t, turn: own, name: name, shape: shape, arrival: own.arrivals}
}

// insist takes a place beyond the bound, for a set that holds other names. If it waited in the process, it would never
// learn that those names have to be given back at a quota.
func (c *turnTaker) insist() {
	c.turns.mutex.Lock()
	defer c.turns.mutex.Unlock()
	if c.amongWaiters != nil {
		c.turn.waiters.Remove(c.amongWaiters)
		c.amongWaiters, c.admitted = nil, nil
		c.takePlace()
	}
}

// awaitPlace returns when the caller may ask the servers.
func (c *turnTaker) awaitPlace(ctx context.Context, closing <-chan struct{}) error {
	c.turns.mutex.Lock()
	admitted := c.admitted
	c.turns.mutex.Unlock()
	return c.await(ctx, admitted, closing)
}

// await waits for an event, if there is one, or until the client is being closed.
func (c *turnTaker) await(ctx context.Context, event, closing <-chan struct{}) error {
	if event == nil {
		return nil
	}
	select {
	case <-event:
		return nil
	case <-ctx.Done():
		return about("lock", c.name, context.Cause(ctx))
	case <-closing:
		return about("lock", c.name, ErrClosed)
	}
}

// stepBack gives up the place of a caller that has met a limit or a quota, so that it waits in the process, and other
// clients find room. It returns false, and does nothing, unless another caller has a place that will become free.
func (c *turnTaker) stepBack() bool {
	c.turns.mutex.Lock()
	defer c.turns.mutex.Unlock()
	own := c.turn
	if !c.asking || own.asking == 1 {
		return false
	}
	own.places = min(own.places, own.asking/2)
	later := own.waiters.Front()
	for later != nil && later.Value.(*turnTaker).arrival < c.arrival {
		later = later.Next()
	}
	if c.admitted = make(chan struct{}); later == nil {
		c.amongWaiters = own.waiters.PushBack(c)
	} else {
		c.amongWaiters = own.waiters.InsertBefore(c, later)
	}
	c.leavePlace()
	return true
}

// leave removes the caller, whatever it is doing. It is idempotent, because Unlock may overtake LockAgain.
func (c *turnTaker) leave() {
	c.turns.mutex.Lock()
	defer c.turns.mutex.Unlock()
	if c.left {
		return
	}
	c.left = true
	if c.amongWaiters != nil {
		c.turn.waiters.Remove(c.amongWaiters)
	}
	c.endWait()
	c.stopWorking()
	if c.turn.callers--; c.turn.callers == 0 {
		delete(c.turns.byName, c.name)
	}
}

func (c *turnTaker) takePlace() {
	c.asking = true
	c.turn.asking++
}

// endWait adds a place also after a wait that was given up. Callers with deadlines that shared too few places would
// never be granted the lock.
func (c *turnTaker) endWait() {
	if c.asking {
		c.turn.places = min(c.turn.places+1, maxPlaces)
	}
	c.leavePlace()
}

// leavePlace passes the caller's place on, if it has one.
func (c *turnTaker) leavePlace() {
	own := c.turn
	if c.asking {
		c.asking = false
		own.asking--
	}
	for own.waiters.Len() > 0 && own.asking < own.places {
		next := own.waiters.Remove(own.waiters.Front()).(*turnTaker)
		next.amongWaiters = nil
		next.takePlace()
		close(next.admitted)
	}
}
