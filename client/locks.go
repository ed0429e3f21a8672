package client

import (
	"context"
	"errors"
	"time"

	"lockd/lockfsm"
)

// DefaultTTL is the lease of the sessions that Locks opens, unless TTL says otherwise.
const DefaultTTL = 10 * time.Second

// Locks takes locks, and opens the sessions that this needs: the first one with the first lock, and another one when a
// session is lost. So a program that runs for months works on after each outage. Its methods may be called from many
// goroutines.
//
// Goroutines that ask the same Client for the same name take turns: only one of them at a time holds the lock or waits
// in the servers' queue. The next one begins after the last one has called Unlock, even if that lock was lost. So no
// two of them work under the same name, and each process has one place in the queue.
type Locks struct {
	client *Client
	pool   *sessionPool
}

// LocksOption configures Locks.
type LocksOption func(*locksSettings)

type locksSettings struct{ ttl time.Duration }

// TTL sets for how long the servers keep a lock after they have lost contact with its holder: from a second to a day.
func TTL(ttl time.Duration) LocksOption {
	return func(s *locksSettings) { s.ttl = ttl }
}

// Locks returns the client's locks with these options. It sends nothing, and there is nothing to close: all Locks with
// the same options share their sessions.
func (c *Client) Locks(options ...LocksOption) *Locks {
	settings := locksSettings{ttl: DefaultTTL}
	for _, option := range options {
		option(&settings)
	}
	return &Locks{client: c, pool: c.sessionPool(settings.ttl)}
}

// Do is Locks.Do with the default options.
func (c *Client) Do(ctx context.Context, name string, work func(context.Context) error, options ...MutexOption) error {
	return c.Locks().Do(ctx, name, work, options...)
}

// TryDo is Locks.TryDo with the default options.
func (c *Client) TryDo(ctx context.Context, name string, work func(context.Context) error, options ...MutexOption) error {
	return c.Locks().TryDo(ctx, name, work, options...)
}

// Do waits for its turn, and calls work while it holds the lock. The context of work is a child of ctx, ends when the
// lock is lost, and carries the fencing token: see Token. Then Do gives the lock back, even if ctx has ended.
//
// The error is that of work. If the lock was lost before work returned, the error also matches ErrLost, and if work
// returned nil all the same, ErrLostAfterWork. Test for that before you repeat the work. If work was not called, the
// error is that of Lock.
func (l *Locks) Do(ctx context.Context, name string, work func(context.Context) error, options ...MutexOption) error {
	lock, err := l.Lock(ctx, name, options...)
	if err != nil {
		return err
	}
	return lock.during(ctx, work)
}

// TryDo is Do without waiting for another holder. If there is one, work is not called, and the error is ErrBusy.
func (l *Locks) TryDo(ctx context.Context, name string, work func(context.Context) error, options ...MutexOption) error {
	lock, err := l.TryLock(ctx, name, options...)
	if err != nil {
		return err
	}
	return lock.during(ctx, work)
}

// Lock waits until the lock is granted or ctx ends. If the session is lost while Lock waits, Lock queues again in
// another one. It gives up when no server has let it open a session within the time of WithServerTimeout. So if no
// server can be reached, Lock fails within that time and the TTL. The errors are those of NewSession and Mutex.Lock.
// Under the context of a lock of the same name Lock fails at once, because it would wait for itself.
//
// Call Unlock when the work is done, also if the lock was lost.
func (l *Locks) Lock(ctx context.Context, name string, options ...MutexOption) (*Lock, error) {
	if l.client.heldBy(ctx, name) {
		return nil, about("lock", name, errNested)
	}
	done, err := l.client.turns.wait(ctx, name, l.client.closing)
	if err != nil {
		return nil, about("lock", name, err)
	}
	return l.acquire(ctx, name, lockfsm.Forever, options, done)
}

// TryLock is Lock without waiting for another holder. If there is one, or if another goroutine waits for the lock, the
// error is ErrBusy. If the servers do not answer within the time of WithServerTimeout, the error is an *OutOfTimeError.
func (l *Locks) TryLock(ctx context.Context, name string, options ...MutexOption) (*Lock, error) {
	done, free := l.client.turns.try(name)
	if !free {
		return nil, &RefusedError{Operation: "lock", Subject: name, Status: lockfsm.Busy}
	}
	ctx, cancel := context.WithTimeout(ctx, l.client.serverTimeout())
	defer cancel()
	return l.acquire(ctx, name, lockfsm.NoWait, options, done)
}

// acquire takes the lock for a caller whose turn it is. done ends the turn.
func (l *Locks) acquire(ctx context.Context, name string, wait time.Duration, options []MutexOption, done func()) (*Lock, error) {
	if err := newMutex(nil, name, options).refuse(wait); err != nil {
		done()
		return nil, err
	}
	for {
		session, err := l.pool.enter(ctx)
		if err != nil {
			done()
			return nil, err
		}
		mutex := session.Mutex(name, options...)
		err = mutex.acquire(ctx, wait)
		if err == nil {
			return newLock(ctx, l, mutex, func() { session.leave(); done() }), nil
		}
		session.leave()
		if !needsOtherSession(err) || ctx.Err() != nil || wait == lockfsm.NoWait && mutex.mayBeKept(err) {
			done()
			return nil, err
		}
	}
}

// needsOtherSession reports whether a Lock that failed may succeed in another session. The one that it used was lost,
// or has no room because too many callers chose it at the same time.
func needsOtherSession(err error) bool {
	refusal, is := errors.AsType[*RefusedError](err)
	return errors.Is(err, ErrLost) || is && refusal.Status == lockfsm.TooManyRequests
}

// Token is the fencing token of the lock whose Do, TryDo or Context has made ctx, or zero. Pass it to the resource with
// every operation: see package fence.
func Token(ctx context.Context) uint64 {
	if lock, is := ctx.Value(lockKey{}).(*Lock); is {
		return lock.Token()
	}
	return 0
}

// errNested is returned to a caller that would wait for itself.
var errNested = errors.New("the function that asks for the lock runs under it")
