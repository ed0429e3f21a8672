package client

import (
	"context"
	"errors"
	"time"

	"lockd/internal/session/shares"
	"lockd/internal/sys/backoff"
)

// hold calls work under a part's lock, and unlocks when the part has been told to stop and work has returned, or when
// work has failed too often. It calls ended as soon as the lock is no longer held, and tells it whether the lock was
// lost.
func (w *worker) hold(ctx context.Context, part string, lock *Lock, ended func(lost bool)) {
	unlocked, gaveUp := make(chan struct{}), make(chan struct{})
	w.working.Go(func() {
		defer close(unlocked)
		_ = during(ctx, lock, func(ctx context.Context) error { // a lost lock stops only this part
			if w.keepWorking(ctx, part); ctx.Err() == nil {
				close(gaveUp)
			}
			return nil
		})
	})
	select {
	case <-ctx.Done():
	case <-lock.Context().Done():
	}
	lost := !isClosed(gaveUp) && (ctx.Err() == nil || errors.Is(context.Cause(ctx), ErrLost))
	defer time.AfterFunc(w.locks.pool.ttl, func() {
		w.logger().Warn("Spread's work has not returned one TTL after it was told to stop", "lock", lock.Name())
	}).Stop()
	<-lock.Context().Done()
	ended(lost)
	select {
	case <-unlocked:
	case <-time.After(w.locks.pool.ttl): // work hangs, and the part may be in no other worker's list
		_ = lock.Unlock(ctx) // it was lost
	}
}

// keepWorking returns when ctx is done, or when the part must be released.
func (w *worker) keepWorking(ctx context.Context, part string) {
	for ctx.Err() == nil {
		began := w.now()
		err := w.call(ctx, part)
		if ctx.Err() != nil {
			return
		}
		var pause time.Duration
		w.update(func() { pause = w.view.Failed(w.now(), part, w.now()-began) })
		if pause == 0 {
			w.logger().Error("Spread's work has failed, so its part is released", "lock", w.lockName(part), "error", err)
			return
		}
		w.logger().Error("Spread's work has failed, and is called again", "lock", w.lockName(part), "error", err)
		backoff.Sleep(ctx, backoff.WithJitter(backoff.From(ctx), pause))
	}
}

// call calls work once, and returns when that has failed, or has returned and ctx is done. Work that returns early
// without an error must count as a success too, or it would never end a trial.
func (w *worker) call(ctx context.Context, part string) error {
	defer time.AfterFunc(shares.Proof, func() { w.noteSuccess(ctx, part) }).Stop()
	err := w.work(ctx, part)
	if err == nil {
		<-ctx.Done()
	} else if failsStop(ctx, err) {
		w.logger().Error("Spread's work has failed while it was stopping", "lock", w.lockName(part), "error", err)
	}
	return err
}

// noteSuccess ignores a call that hangs after it was told to stop, because the record may be about a later grant.
func (w *worker) noteSuccess(ctx context.Context, part string) {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	if ctx.Err() == nil && w.view.Worked(part) {
		wakeUp(w.changed)
	}
}

// failsStop reports whether an error of work has spoiled an orderly stop, as a failed checkpoint does. After a loss,
// errors are to be expected.
func failsStop(ctx context.Context, err error) bool {
	cause := context.Cause(ctx)
	return cause != nil && !errors.Is(cause, ErrLost) && !errors.Is(err, cause) && !errors.Is(err, ctx.Err())
}
