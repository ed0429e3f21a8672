package jobfence

import (
	"slices"
	"time"
)

const (
	// A job that was not done comes again after retryStep for each delivery so far, up to maxRetryDelay.
	retryStep     = time.Second
	maxRetryDelay = time.Minute

	// deliveryCost stands for the calls to the queue that each delivery takes.
	deliveryCost = 5 * time.Millisecond
)

// usualDelay returns how long a job waits after an attempt, unless that would starve other jobs.
func usualDelay(attempt int) time.Duration {
	return time.Duration(min(attempt, int(maxRetryDelay/retryStep))) * retryStep
}

// retrySchedule chooses the delays after which one worker's failed jobs come again.
//
// Queues like JetStream always deliver a retry that is due before a new job. So a few jobs that keep failing slowly, or
// many that fail fast, would take all of a worker's time. The schedule therefore gives each of N failing jobs at most
// one part in 2N of the time, and so leaves half of it to new jobs.
type retrySchedule struct {
	due []time.Time // of the retries that it has postponed, in order
}

// delay returns how long from now a job is to wait, whose attempt has failed after it took that long.
func (s *retrySchedule) delay(now time.Time, attempt int, took time.Duration) time.Duration {
	if attempt <= 1 {
		return usualDelay(attempt) // one prompt retry for each new job starves nobody
	}
	s.due = s.due[s.position(now):]
	delay := max(usualDelay(attempt), time.Duration(2*len(s.due)+1)*(took+deliveryCost))
	s.due = slices.Insert(s.due, s.position(now.Add(delay)), now.Add(delay))
	return delay
}

// position returns the number of retries that are due before a time.
func (s *retrySchedule) position(at time.Time) int {
	position, _ := slices.BinarySearchFunc(s.due, at, time.Time.Compare)
	return position
}
