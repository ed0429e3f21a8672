package jobfence

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

// The queue of this model always delivers a retry that is due before a new job. There are always new jobs.
func TestNewJobsGetHalfOfTheTimeHoweverManyOldOnesFail(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		type failing struct {
			due     time.Duration
			attempt int
		}
		took := rapid.SampledFrom([]time.Duration{0, 100 * time.Millisecond, 10 * time.Second, time.Hour}).Draw(t, "took")
		jobs := slices.Repeat([]failing{{attempt: rapid.IntRange(2, 100).Draw(t, "attempt")}}, rapid.IntRange(2, 300).Draw(t, "jobs"))
		round := time.Duration(len(jobs)) * (took + deliveryCost)
		var schedule retrySchedule
		var now, free time.Duration
		for retries := 0; retries < 20*len(jobs); retries++ {
			next := jobs[0]
			free += max(next.due-now, 0)
			now = max(now, next.due) + took + deliveryCost
			next = failing{now + schedule.delay(time.Time{}.Add(now), next.attempt, took), next.attempt + 1}
			at, _ := slices.BinarySearchFunc(jobs[1:], next.due, func(f failing, due time.Duration) int { return int(f.due - due) })
			jobs = slices.Insert(jobs[1:], at, next)
		}
		require.GreaterOrEqual(t, free, now/2-2*round, "the retries that were due at the start go first")
	})
}

func TestASlowFailureDelaysOnlyItsOwnJob(t *testing.T) {
	var schedule retrySchedule
	now := time.Now()
	require.Equal(t, time.Second, schedule.delay(now, 1, time.Hour), "the first retry is prompt")
	require.Equal(t, time.Hour+deliveryCost, schedule.delay(now, 2, time.Hour))
	require.Equal(t, 2*time.Second, schedule.delay(now, 2, 100*time.Millisecond))
	require.Equal(t, time.Minute, schedule.delay(now.Add(24*time.Hour), 1<<31-1, time.Second))
	require.Len(t, schedule.due, 1)
}
