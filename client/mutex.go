package client

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"lockd/client/session"
	"lockd/lockfsm"
)

// Mutex is a lock that all clients of the cluster share by its name. Like a sync.Mutex it is not reentrant. Its methods
// may be called from many goroutines.
//
// Unlock belongs to the name, not to a grant. If goroutines share a Mutex, and another client releases the lock of one
// by its token, the late Unlock of that one releases the lock of the next. A Lock of Locks has no such mistake.
type Mutex struct {
	session *Session
	name    string
	value   []byte
	atLeast time.Duration
	grant   atomic.Pointer[grant] // nil: not locked
}

// MutexOption configures a Mutex.
type MutexOption func(*Mutex)

// WithValue sets a text that people see with the lock while it is held: at most 4,096 bytes.
func WithValue(value string) MutexOption {
	return func(m *Mutex) { m.value = []byte(value) }
}

// Mutex returns the lock with this name: 1 to 255 bytes of text without control characters.
func (s *Session) Mutex(name string, options ...MutexOption) *Mutex {
	return newMutex(s, name, options)
}

func newMutex(s *Session, name string, options []MutexOption) *Mutex {
	m := &Mutex{session: s, name: name}
	for _, option := range options {
		option(m)
	}
	return m
}

// Name is the lock's name.
func (m *Mutex) Name() string { return m.name }

// Lock waits until the lock is granted or ctx ends. When ctx ends, Lock returns its error at once, and the request is
// canceled in the background. Other errors are a *RefusedError, ErrLost, ErrUnknownOutcome and ErrClosed.
func (m *Mutex) Lock(ctx context.Context) error { return m.acquire(ctx, lockfsm.Forever) }

// TryLock is Lock without waiting for another holder. If there is one, the error is ErrBusy.
func (m *Mutex) TryLock(ctx context.Context) error { return m.acquire(ctx, lockfsm.NoWait) }

// LockWithin is Lock with a limit on the wait in the queue, by the servers' clock. After that time the error is
// ErrTimedOut. Then the request has certainly left the queue, which is not known when a context ends.
func (m *Mutex) LockWithin(ctx context.Context, wait time.Duration) error {
	if wait <= 0 {
		return m.TryLock(ctx)
	}
	return m.acquire(ctx, wait)
}

func (m *Mutex) acquire(ctx context.Context, wait time.Duration) error {
	const operation = "lock"
	if err := ctx.Err(); err != nil {
		return about(operation, m.name, context.Cause(ctx))
	}
	if err := m.refuse(wait); err != nil {
		return err
	}
	m.session.client.checkUnit("AtLeast", m.atLeast)
	a := m.session.attempt(m, wait)
	event, err := a.granted(ctx)
	if err != nil {
		err = m.waitError(ctx, a, wait, err)
		a.cancel()
		return err
	}
	if _, granted := event.(session.Granted); !granted {
		return m.explainMinimum(ctx, m.outcome(operation, event))
	}
	m.grant.Store(a.grant)
	return nil
}

// waitError is the error of a caller whose wait has ended. It includes problems at the servers, if that was the reason
// and not just another holder.
func (m *Mutex) waitError(ctx context.Context, a *attempt, wait time.Duration, err error) error {
	const operation = "lock"
	if ctx.Err() == nil {
		return about(operation, m.name, err)
	}
	if refusal := a.refusal(); refusal != nil {
		return &OutOfTimeError{Operation: title(operation, m.name), Cause: err, Trouble: refusal}
	}
	if wait == lockfsm.NoWait || m.session.State() == StateJeopardy {
		return m.session.client.outOfTimeError(ctx, title(operation, m.name))
	}
	return about(operation, m.name, err)
}

// refuse returns the error of a request that the servers would refuse.
func (m *Mutex) refuse(wait time.Duration) error {
	status := lockfsm.Validate(lockfsm.Acquire{Name: m.name, Value: m.value, Wait: wait, AtLeast: m.atLeast})
	if status != lockfsm.OK {
		return &RefusedError{Operation: "lock", Subject: m.name, Status: status}
	}
	return nil
}

// outcome converts an event other than the expected one to an error.
func (m *Mutex) outcome(operation string, event session.Event) error {
	switch e := event.(type) {
	case session.Refused:
		return &RefusedError{Operation: operation, Subject: m.name, Status: e.Result.Status}
	case session.Rejected:
		return fromSession(operation, m.name, e.Err)
	case session.Lost:
		return about(operation, m.name, m.session.loss())
	case session.Unknown:
		if err := m.session.Err(); err != nil {
			return about(operation, m.name, fmt.Errorf("%w: %w", err, ErrUnknownOutcome))
		}
		return about(operation, m.name, ErrUnknownOutcome)
	}
	panic(fmt.Sprintf("client: %T is no answer to %s", event, operation))
}

// Unlock releases the lock. From this call on the lock is not held, whatever the servers answer. Unlock returns when
// they have answered. If ctx ends first, or has ended already, it gives them a second in all. Then it returns the error
// of ctx and continues in the background. Other errors:
// ErrNotHeld if the lock was not held, ErrLost if it was lost before, ErrClosed if the end of the session has released
// it, and a *RefusedError if another client has released it by its token. That can go unnoticed if the request had to
// be repeated while a Lock of the session has been waiting for more than a thousand requests.
func (m *Mutex) Unlock(ctx context.Context) error {
	const operation = "unlock"
	g := m.grant.Swap(nil)
	if g == nil {
		return about(operation, m.name, ErrNotHeld)
	}
	if err := g.attempt.release(); err != nil {
		return about(operation, m.name, err)
	}
	event, err := g.attempt.released(ctx)
	if err != nil {
		return about(operation, m.name, err)
	}
	switch event.(type) {
	case session.Released:
		return nil
	case session.Lost:
		if m.session.Err() == nil { // another client has released it; this is the servers' answer in that case
			return &RefusedError{Operation: operation, Subject: m.name, Status: lockfsm.StaleToken}
		}
	}
	return m.outcome(operation, event)
}

// Token is the fencing token of the latest grant until Unlock, or zero. It may be passed to the resource even if the
// lock is lost: the resource then refuses it.
func (m *Mutex) Token() uint64 {
	if g := m.grant.Load(); g != nil {
		return g.token
	}
	return 0
}

// Place is the position of the latest granted request in the servers' log until Unlock, or zero. Requests for one lock
// are granted in the order of their places.
func (m *Mutex) Place() uint64 {
	if g := m.grant.Load(); g != nil {
		return g.place
	}
	return 0
}

// Held reports whether the lock is held at this moment, by the clock. It becomes false before another client can be
// granted the lock. A virtual machine that its host has paused is the exception, because no clock there counts the
// pause. Held never blocks and sends nothing.
func (m *Mutex) Held() bool {
	g := m.grant.Load()
	return g != nil && g.held()
}

// Context returns a context that lasts for as long as the lock is held. Its cause is an ErrLost if the session or the
// lock was lost, ErrClosed if the caller closed the session, and context.Canceled after Unlock. If the lock is not
// held, the context has already ended with the cause ErrNotHeld.
func (m *Mutex) Context() context.Context {
	if g := m.grant.Load(); g != nil {
		return g.context()
	}
	ctx, end := context.WithCancelCause(context.Background())
	end(ErrNotHeld)
	return ctx
}

// Locker returns the Mutex for code without contexts and errors. It waits for ever and panics on any error. A lost lock
// is only noticed by Unlock, which is too late if the code must be sure to hold it.
func (m *Mutex) Locker() sync.Locker { return locker{m} }

type locker struct{ mutex *Mutex }

func (l locker) Lock() { must(l.mutex.Lock(context.Background())) }

func (l locker) Unlock() { must(l.mutex.Unlock(context.Background())) }

func must(err error) {
	if err != nil {
		panic("client: " + err.Error())
	}
}
