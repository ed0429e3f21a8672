package client

import (
	"context"
	"errors"
	"fmt"
)

// holding is a *Lock or a *LockSet.
type holding interface {
	Held() bool
	Context() context.Context
	Unlock(context.Context) error
	ended() error
}

// during calls work while the lock is held, and unlocks.
func during(ctx context.Context, l holding, work func(context.Context) error) (err error) {
	held := l.Context()
	working, cancel := context.WithCancelCause(context.WithValue(ctx, lockKey{}, held.Value(lockKey{})))
	unwatch := context.AfterFunc(held, func() { cancel(context.Cause(held)) })
	defer func() { // also if work panics
		unwatch()
		cancel(context.Canceled)
		switch lost := unlockAfterWork(ctx, l); {
		case lost != nil && err == nil:
			err = fmt.Errorf("%w: %w", ErrLostAfterWork, lost)
		case lost != nil:
			err = errors.Join(err, lost)
		}
	}()
	err = work(&leaseContext{working, l, cancel})
	if errors.Is(err, ErrLostAfterWork) {
		return foreignLoss{err}
	}
	return err
}

// foreignLoss passes on the ErrLostAfterWork of another Do, such as a nested one. It matches all that the error does
// except that, because this call's work has failed or has never run.
type foreignLoss struct{ error }

func (e foreignLoss) Is(target error) bool {
	return target != ErrLostAfterWork && errors.Is(e.error, target)
}
func (e foreignLoss) As(target any) bool { return errors.As(e.error, target) }

// unlockAfterWork unlocks, and returns an error if the lock was lost before. What happens to it afterwards does not
// matter to the work: the lock is given back in the background, or ends with its session.
func unlockAfterWork(ctx context.Context, l holding) error {
	held := l.Held()
	err := l.Unlock(withoutCause{ctx}) // the cause may be the loss of another lock
	if !held || showsEarlierLoss(err) {
		return err
	}
	return nil
}

// showsEarlierLoss reports whether the error of an Unlock says that others had ended the lock, which a client may learn
// only then.
func showsEarlierLoss(err error) bool {
	if err == nil || errors.Is(err, ErrUnknownOutcome) {
		return false
	}
	return isStale(err) ||
		errors.Is(err, ErrReleasedByOthers) || errors.Is(err, ErrClosedByOthers) || errors.Is(err, ErrRevoked)
}
