package jobfence

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"lockd/client"
	"lockd/fence"
)

const (
	// A job that was not done comes again after retryStep for each delivery so far, and after maxRetryDelay at most.
	retryStep     = time.Second
	maxRetryDelay = time.Minute

	// receiptTimeout bounds the last call to the queue for a delivery, and so delays the end of Run at most.
	receiptTimeout = 5 * time.Second
)

// Worker does the jobs of a queue. All fields but Logger are required.
type Worker struct {
	Queue   Queue
	Locks   *client.Locks
	Handler Handler
	Logger  *slog.Logger // gets failures; nil: slog.Default()
}

// Run does one job after the other until ctx ends. It outlasts outages of the queue, the lock service and the store:
// a failure is logged, and its job is delivered again. To do several jobs at a time, call Run from several goroutines.
func (w Worker) Run(ctx context.Context) {
	for ctx.Err() == nil {
		delivery, err := w.Queue.Next(ctx)
		if err == nil {
			w.process(ctx, delivery)
		} else if ctx.Err() == nil {
			w.warn("can't get a job from the queue", "error", err)
			wait(ctx, retryStep)
		}
	}
}

// process tries a job, and tells the queue the outcome, even if ctx has ended.
func (w Worker) process(ctx context.Context, d Delivery) {
	failure := w.handle(ctx, d)
	delay := min(time.Duration(d.Attempt)*retryStep, maxRetryDelay)
	telling, cancel := context.WithTimeout(context.WithoutCancel(ctx), receiptTimeout)
	defer cancel()
	var err error
	switch {
	case failure == nil:
		err = d.Ack(telling)
	case errors.Is(failure, fence.ErrStale), errors.Is(failure, client.ErrLost):
		w.warn("the lock of a job was lost; the job is left to another worker", "job", d.Job.ID, "error", failure)
	case ctx.Err() != nil:
		err = d.Retry(telling, 0)
	case errors.Is(failure, client.ErrBusy):
		err = d.Retry(telling, delay)
	default:
		w.warn("a job failed, and will be delivered again", "job", d.Job.ID, "attempt", d.Attempt, "error", failure)
		err = d.Retry(telling, delay)
	}
	if err != nil {
		w.warn("can't tell the queue the outcome of a job", "job", d.Job.ID, "error", err)
	}
}

// handle calls the handler under the job's lock. It returns nil if the result is stored, whatever became of the lock.
func (w Worker) handle(ctx context.Context, d Delivery) error {
	stored := false
	err := w.Locks.TryDo(ctx, d.Job.ID, func(ctx context.Context) error {
		stop := w.keepExtending(ctx, d)
		defer stop()
		err := w.Handler(ctx, d.Job)
		stored = err == nil
		return err
	})
	if stored {
		return nil
	}
	return err
}

// keepExtending extends a delivery until ctx ends or stop has returned. Since ctx ends with the lock, a handler that
// hangs after the loss does not keep the job from other workers.
func (w Worker) keepExtending(ctx context.Context, d Delivery) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var extending sync.WaitGroup
	extending.Go(func() {
		for wait(ctx, d.Timeout/3) {
			if err := extend(ctx, d); err != nil && ctx.Err() == nil {
				w.warn("can't extend the delivery of a job", "job", d.Job.ID, "error", err)
			}
		}
	})
	return func() {
		cancel()
		extending.Wait()
	}
}

func extend(ctx context.Context, d Delivery) error {
	ctx, cancel := context.WithTimeout(ctx, d.Timeout)
	defer cancel()
	return d.Extend(ctx)
}

func (w Worker) warn(message string, attributes ...any) {
	cmp.Or(w.Logger, slog.Default()).Warn(message, attributes...)
}

// wait reports whether ctx has outlasted the duration.
func wait(ctx context.Context, duration time.Duration) bool {
	select {
	case <-time.After(duration):
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}
