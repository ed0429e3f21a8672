package client

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"lockd/lockfsm"
)

// Lock is a lock that was acquired through Locks. It represents one grant: its token never changes, and Unlock never
// releases a later grant of the same name. It is safe for concurrent use.
type Lock struct {
	locks *Locks
	mutex *Mutex
	grant *grant
	outer *Lock                  // whose context this one was taken under
	set   *LockSet               // that it is a part of, or nil
	done  atomic.Pointer[func()] // ends its use of sessions; nil: it was unlocked
}

func newLock(ctx context.Context, locks *Locks, mutex *Mutex, done func()) *Lock {
	l := &Lock{locks: locks, mutex: mutex, grant: mutex.grant.Load()}
	l.outer, _ = ctx.Value(lockKey{}).(*Lock)
	l.done.Store(&done)
	return l
}

// Name returns the lock's name.
func (l *Lock) Name() string { return l.mutex.name }

// Token returns the fencing token of the grant. It is safe to pass the token to the resource even if the lock is lost,
// because the resource rejects stale tokens.
func (l *Lock) Token() uint64 { return l.grant.token }

// Seat returns the number of the holder's seat in a semaphore, starting at 1, or zero if the lock is not a semaphore.
// See Seats.
func (l *Lock) Seat() int { return int(l.grant.seat) }

// Held reports whether the lock is held now, according to the local clock. See Mutex.Held.
func (l *Lock) Held() bool { return l.grant.held() }

// Left returns how long the lock remains held if no further renewal is acknowledged, or zero if the lock is not held.
// After a revocation, RevokedError.Left returns how much time the holder has left to stop its work.
func (l *Lock) Left() time.Duration { return l.grant.left() }

// Context returns a context that is canceled when the lock is no longer held, and that carries the lock's token. See
// Mutex.Context and Token.
func (l *Lock) Context() context.Context { return context.WithValue(l.grant.context(), lockKey{}, l) }

// Unlock releases the lock, like Mutex.Unlock. Call it even if the lock was lost, so that other goroutines in this
// process can acquire the same name. If the lock was already lost, the error matches ErrLost. Call Unlock only after
// the work has stopped: if the lock was revoked, Unlock lets the servers grant it to the next waiter at once.
func (l *Lock) Unlock(ctx context.Context) error {
	if done := l.endTurn(); done != nil {
		defer (*done)()
	}
	return l.explainStale(l.mutex.Unlock(ctx))
}

// explainStale turns the refusal of a release into the loss that it shows.
func (l *Lock) explainStale(err error) error {
	if isStale(err) {
		return about("unlock", l.Name(), ErrReleasedByOthers)
	}
	return err
}

func isStale(err error) bool {
	refusal, is := errors.AsType[*RefusedError](err)
	return is && refusal.Status == lockfsm.StaleToken
}

// endTurn lets other callers of this process work under the name. That comes before the release is sent, because the
// next grant may arrive before the answer. It returns done, or nil if it was called before.
func (l *Lock) endTurn() *func() {
	done := l.done.Swap(nil)
	if done != nil {
		l.mutex.caller.leave()
	}
	return done
}

func (l *Lock) ended() error { return l.grant.ended() }

func (l *Lock) unlocked() bool { return l.done.Load() == nil }

// LockAgain reacquires the lock if it was lost, and returns the new grant. The new grant replaces l, so unlock only the
// new one. LockAgain waits for the lock as Locks.Lock does. If the lock was acquired with AtLeast, LockAgain also waits
// until the minimum hold time of the lost grant is over. While LockAgain waits, the caller still counts as a holder
// within this process (see Locks), so no other goroutine can start to work in its place. LockAgain does not release an
// old grant that was revoked. The lock (or the seat) then stays taken until the lease of that grant has expired. With a
// semaphore, the new grant may have a different seat.
//
// If LockAgain fails, the caller must still unlock l. If l is still held, LockAgain returns l. If l was already
// unlocked, LockAgain returns ErrNotHeld. Do not call LockAgain on the same Lock from several goroutines at once.
func (l *Lock) LockAgain(ctx context.Context) (*Lock, error) {
	if l.unlocked() {
		return nil, about("lock", l.Name(), ErrNotHeld)
	}
	if l.Held() {
		return l, nil
	}
	options := []MutexOption{WithValue(string(l.mutex.value)), AtLeast(l.mutex.atLeast), AtMost(l.mutex.atMost), withShape(l.mutex.shape)}
	call := acquisition{client: l.locks.client, mutex: newMutex(nil, l.Name(), options), wait: lockfsm.Forever, pool: l.locks.pool}
	call.mutex.maxWait = l.mutex.maxWait
	l.mutex.hold.Swap(nil).endReplaced()
	if err := call.mutex.observeWait(ctx, call.client, func() error { return call.run(ctx) }); err != nil {
		return nil, err
	}
	call.mutex.caller = l.mutex.caller // which has remained a holder in the local queue
	again := newLock(ctx, l.locks, call.mutex, call.pooled.leave)
	before, leave := l.done.Swap(nil), *again.done.Load()
	if before == nil { // l was unlocked meanwhile
		_ = again.Unlock(ctx) // it is given back in the background otherwise
		return nil, about("lock", l.Name(), ErrNotHeld)
	}
	both := func() { leave(); (*before)() }
	again.done.Store(&both)
	again.outer = l.outer
	return again, nil
}

// lockKey is the key of the innermost *Lock in a context.
type lockKey struct{}

// heldBy reports whether the function that a context was made for runs under this client's lock of that name.
func (c *Client) heldBy(ctx context.Context, name string) bool {
	lock, _ := ctx.Value(lockKey{}).(*Lock)
	for ; lock != nil; lock = lock.outer {
		if lock.covers(name) && lock.mutex.session.client == c && !lock.unlocked() {
			return true
		}
	}
	return false
}

// covers reports whether name is that of the lock, or of another one in its set.
func (l *Lock) covers(name string) bool {
	if l.set == nil {
		return l.Name() == name
	}
	return slices.ContainsFunc(l.set.parts, func(part *Lock) bool { return part.Name() == name })
}
