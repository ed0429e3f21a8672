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
// many that fail fast, would take all of a worker's time. So a job waits four times as long as a round of all failing
// jobs takes, which limits them to a quarter of the time. One that is faster than the average counts the others as if
// they were as fast, so that a slow job does not hold it up. Such jobs take another quarter at most.
type retrySchedule struct {
	postponed []retry       // in the order in which they are due
	cost      time.Duration // of them all
}

type retry struct {
	due  time.Time
	cost time.Duration // of the attempt before it
}

// delay returns how long from now a job is to wait, whose attempt has failed after it took that long.
func (s *retrySchedule) delay(now time.Time, attempt int, took time.Duration) time.Duration {
	if attempt <= 1 {
		return usualDelay(attempt) // one prompt retry for each new job starves nobody
	}
	cost := took + deliveryCost
	// A retry that has fallen due during this attempt has had no chance yet, and still counts.
	for len(s.postponed) > 0 && s.postponed[0].due.Before(now.Add(-cost)) {
		s.cost -= s.postponed[0].cost
		s.postponed = s.postponed[1:]
	}
	round := min(s.cost, time.Duration(len(s.postponed))*cost)
	delay := max(usualDelay(attempt), 4*round+cost)
	s.add(retry{due: now.Add(delay), cost: cost})
	return delay
}

func (s *retrySchedule) add(r retry) {
	at, _ := slices.BinarySearchFunc(s.postponed, r, func(a, b retry) int { return a.due.Compare(b.due) })
	s.postponed = slices.Insert(s.postponed, at, r)
	s.cost += r.cost
}
