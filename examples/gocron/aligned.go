package lockdgocron

import (
	"time"

	"github.com/go-co-op/gocron/v2"
)

// Aligned makes a gocron.DurationJob of that interval run at the same times on all copies: at the multiples of the
// interval, by the wall clock. Without it each copy counts from its own start, finds the lock free, and runs the job.
//
//	scheduler.NewJob(gocron.DurationJob(interval), task, gocron.WithName("report"), lockdgocron.Aligned(interval))
func Aligned(interval time.Duration) gocron.JobOption {
	return gocron.WithStartAt(gocron.WithStartDateTimePast(time.Now().Truncate(interval)))
}
