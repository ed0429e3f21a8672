package client

import (
	"context"
	"errors"

	"lockd/lockfsm"
)

// Seats makes the lock a semaphore with at most n holders, from 1 to 10,000. Each holder gets the lowest free seat (see
// Seat) and a token of its own. Treat each seat as a resource of its own (see fence.SeatKey): otherwise the newest
// holder would fence out the others.
//
// Callers may disagree about n. One enters while the holders are fewer than its own n and than that of every holder.
// Exclusive and shared requests for the name wait until all seats are free, and later requests wait behind them.
//
// All members of the cluster must support this option. Otherwise the error matches errors.ErrUnsupported and names the
// members that are too old or have not been heard from.
func Seats(n int) MutexOption { return withShape(lockfsm.Seats(n)) }

// Shared holds the lock together with any other callers that use this option, as the read side of a reader-writer lock
// whose writers use no option. A reader waits behind a waiting writer. Readers that hold the lock together have the
// same token, which is for the shared reads of package fence. A reader can't upgrade its lock: it has to unlock first.
//
// Shared can't be combined with Seats. All members of the cluster must support it, as for Seats.
func Shared() MutexOption { return withShape(lockfsm.Shared) }

// withShape leaves a shape that is refused if options contradict each other.
func withShape(shape lockfsm.Shape) MutexOption {
	return func(m *Mutex) {
		invalid := lockfsm.Seats(0)
		if m.shape == invalid || m.shape != lockfsm.Exclusive && (m.shape == lockfsm.Shared) != (shape == lockfsm.Shared) {
			m.shape = invalid
		} else {
			m.shape = shape
		}
	}
}

// Seat returns the number of the permit, from 1, of the lock whose token Token returns. It is zero unless that lock is
// a semaphore.
func Seat(ctx context.Context) int {
	if lock, is := ctx.Value(lockKey{}).(*Lock); is {
		return lock.Seat()
	}
	return 0
}

// errMutexInUse is returned instead of a second grant, which would replace the first, so that nobody could unlock that.
var errMutexInUse = errors.New("this Mutex already holds or awaits a seat or a shared lock: use one Mutex for each holder")

// reserve sets asking, unless the Mutex is in use.
func (m *Mutex) reserve() bool {
	if m.asking.Swap(true) {
		return false
	}
	free := !m.Held()
	m.asking.Store(free)
	return free
}
