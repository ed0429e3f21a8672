package client

import (
	"context"
	"time"

	"lockd/lockfsm"
)

// turnWork counts the callers of a name that were given the lock, and have not called Unlock. The servers keep their
// work apart too, but only until a grant is lost.
type turnWork struct {
	callers int
	shared  bool          // they are readers
	limits  map[int]int   // how many of them have asked for each number of seats
	stopped chan struct{} // closed when the next one stops; nil: nobody waits for that
}

// fits reports whether a caller may work beside the others.
func (w *turnWork) fits(shape lockfsm.Shape) bool {
	if len(w.limits) == 0 {
		return w.callers == 0 || w.shared && shape == lockfsm.Shared
	}
	lowest := shape.Seats()
	for seats := range w.limits {
		lowest = min(lowest, seats)
	}
	return w.callers < lowest
}

func (w *turnWork) count(shape lockfsm.Shape, change int) {
	w.callers, w.shared = w.callers+change, shape == lockfsm.Shared
	seats := shape.Seats()
	if seats == 0 {
		return
	}
	if w.limits == nil {
		w.limits = map[int]int{}
	}
	if w.limits[seats] += change; w.limits[seats] == 0 {
		delete(w.limits, seats)
	}
}

// acquire takes the lock for a caller that has a place. If the lock is granted while a caller that has lost it still
// works, it is given back until that work is over. Otherwise revoking a stuck holder would not free the lock for other
// clients.
func (c *turnTaker) acquire(ctx context.Context, mutex *Mutex, wait time.Duration) error {
	mutex.caller = c
	for {
		if err := mutex.acquire(ctx, wait); err != nil {
			return err
		}
		stopped := c.beginWork()
		if stopped == nil {
			return nil
		}
		mutex.grant.Swap(nil).attempt.cancel()
		if wait == lockfsm.NoWait {
			return &RefusedError{Operation: "lock", Subject: c.name, Status: lockfsm.Busy}
		}
		if err := c.await(ctx, stopped, mutex.session.client.closing); err != nil {
			return err
		}
	}
}

// beginWork returns nil if the caller may work, and otherwise a channel that is closed when another one has stopped.
func (c *turnTaker) beginWork() <-chan struct{} {
	c.turns.mutex.Lock()
	defer c.turns.mutex.Unlock()
	switch own := c.turn; {
	case c.working, c.left: // it has called LockAgain
	case own.work.fits(c.shape):
		c.working = true
		own.work.count(c.shape, 1)
		c.endWait()
	default:
		if own.work.stopped == nil {
			own.work.stopped = make(chan struct{})
		}
		return own.work.stopped
	}
	return nil
}

func (c *turnTaker) stopWorking() {
	if !c.working {
		return
	}
	c.working = false
	work := &c.turn.work
	if work.count(c.shape, -1); work.stopped != nil {
		close(work.stopped)
		work.stopped = nil
	}
}
