// Package queuetest checks an implementation of jobfence.Queue.
package queuetest

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"lockd/fence/jobfence"
)

// Open returns a new queue that holds these jobs, and whose deliveries have this timeout.
type Open func(t *testing.T, timeout time.Duration, jobs ...jobfence.Job) jobfence.Queue

var (
	first  = jobfence.Job{ID: "video/1", Data: []byte("\x00\xff")}
	second = jobfence.Job{ID: "video/ä 2", Data: []byte("second")}
)

// Run checks that the queues from open meet the requirements of a jobfence.Worker. It takes a few seconds.
func Run(t *testing.T, open Open) {
	t.Run("a silent worker's job is delivered again", open.silence)
	t.Run("an acknowledged job is not", open.ack)
	t.Run("a retry comes after its delay", open.retry)
	t.Run("an extension starts the timeout again", open.extend)
	t.Run("workers get different jobs", open.share)
	t.Run("a wait ends with its context", open.cancel)
}

func (open Open) silence(t *testing.T) {
	queue := open(t, 100*time.Millisecond, first)
	for attempt := 1; attempt <= 2; attempt++ {
		d := next(t, queue)
		require.Equal(t, jobfence.Delivery{Job: first, Attempt: attempt, Timeout: 100 * time.Millisecond, Receipt: d.Receipt}, d)
	}
}

func (open Open) ack(t *testing.T) {
	queue := open(t, 100*time.Millisecond, first, second)
	done := next(t, queue)
	require.NoError(t, done.Ack(t.Context()))
	for range 4 {
		require.NotEqual(t, done.Job, next(t, queue).Job)
	}
}

func (open Open) retry(t *testing.T) {
	const delay = 300 * time.Millisecond
	queue := open(t, time.Hour, first)
	d := next(t, queue)
	asked := time.Now()
	require.NoError(t, d.Retry(t.Context(), delay))
	require.Equal(t, first, next(t, queue).Job)
	require.GreaterOrEqual(t, time.Since(asked), delay)
}

func (open Open) extend(t *testing.T) {
	const timeout = 4 * time.Second
	queue := open(t, timeout, first, second)
	d, other := next(t, queue), next(t, queue)
	require.NoError(t, other.Retry(t.Context(), timeout/8))
	require.NoError(t, next(t, queue).Ack(t.Context())) // so a part of the timeout has passed
	extended := time.Now()
	require.NoError(t, d.Extend(t.Context()))
	require.Equal(t, d.Job, next(t, queue).Job)
	require.GreaterOrEqual(t, time.Since(extended), timeout)
}

func (open Open) share(t *testing.T) {
	jobs, delivered := make([]jobfence.Job, 20), make([]jobfence.Job, 20)
	for i := range jobs {
		jobs[i] = jobfence.Job{ID: fmt.Sprint("video/", i), Data: []byte{byte(i)}}
	}
	queue := open(t, time.Hour, jobs...)
	var workers sync.WaitGroup
	for i := range delivered {
		workers.Go(func() {
			d, err := queue.Next(t.Context())
			assert.NoError(t, err)
			delivered[i] = d.Job
		})
	}
	workers.Wait()
	require.ElementsMatch(t, jobs, delivered)
}

func (open Open) cancel(t *testing.T) {
	queue := open(t, time.Hour)
	ctx, cancel := context.WithCancel(t.Context())
	time.AfterFunc(50*time.Millisecond, cancel)
	_, err := queue.Next(ctx)
	require.Error(t, err)
	require.Error(t, ctx.Err(), "Next did not wait")
}

func next(t *testing.T, queue jobfence.Queue) jobfence.Delivery {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	d, err := queue.Next(ctx)
	require.NoError(t, err)
	return d
}
