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
			took    time.Duration
		}
		times := rapid.SliceOfN(rapid.SampledFrom([]time.Duration{0, 100 * time.Millisecond, 10 * time.Second, time.Hour}), 1, 4).Draw(t, "times")
		jobs, attempt := make([]failing, rapid.IntRange(2, 300).Draw(t, "jobs")), rapid.IntRange(2, 100).Draw(t, "attempt")
		var round time.Duration
		for i := range jobs {
			jobs[i] = failing{attempt: attempt, took: times[i%len(times)]}
			round += jobs[i].took + deliveryCost
		}
		var schedule retrySchedule
		var now, free time.Duration
		for retries := 0; retries < 20*len(jobs); retries++ {
			next := jobs[0]
			free += max(next.due-now, 0)
			now = max(now, next.due) + next.took + deliveryCost
			next = failing{now + schedule.delay(time.Time{}.Add(now), next.attempt, next.took), next.attempt + 1, next.took}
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
	require.Len(t, schedule.postponed, 1)
}

func TestManyFastFailuresDelayASlowJobOnlyByTheirOwnTime(t *testing.T) {
	var schedule retrySchedule
	now := time.Now()
	for range 1000 {
		schedule.delay(now, 100, 0)
	}
	require.Less(t, schedule.delay(now, 2, 30*time.Second), time.Minute)
}
