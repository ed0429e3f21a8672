package jobfence

import (
	"context"
	"time"
)

// Job is a piece of work.
type Job struct {
	// ID is the name of the job's lock and of its result, for example "video/17". Jobs with the same ID are one job,
	// also if they come from different queues.
	ID string
	// Data says what to do.
	Data []byte
	// Attempt is 1 when the job is delivered for the first time, and rises with each delivery. That includes those in
	// which a worker crashed, found the lock busy, or could not reach lockd or the store. A Worker sets it for its
	// handler; a Queue need not.
	Attempt int
}

// Queue delivers each job again and again until it is acknowledged. Package queuetest checks an implementation.
type Queue interface {
	// Next waits for a delivery until ctx ends. It may be called from many goroutines.
	Next(ctx context.Context) (Delivery, error)
}

// Delivery is a job that a queue has handed to a worker.
type Delivery struct {
	Job     Job
	Attempt int           // 1 for the first delivery of the job
	Timeout time.Duration // positive: the job is delivered again after the worker has been silent for so long
	Receipt
}

// Receipt tells a queue what became of a delivery. A call that fails or comes late may cause or delay another
// delivery, and does no other harm.
type Receipt interface {
	// Extend starts the timeout of the delivery again.
	Extend(ctx context.Context) error
	// Ack removes the job from the queue.
	Ack(ctx context.Context) error
	// Retry ends the delivery, and asks for another one after the delay.
	Retry(ctx context.Context, delay time.Duration) error
}
