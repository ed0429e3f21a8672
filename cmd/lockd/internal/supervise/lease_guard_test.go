package supervise

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// sent is an ending with the time since the beginning.
type sent struct {
	ending ending
	at     time.Duration
}

// watchLease runs a guard over a lease with the given remaining time at each moment.
func watchLease(ttl time.Duration, left func(at time.Duration) time.Duration, lost <-chan struct{}) (received []sent) {
	began := time.Now()
	endings, stop := make(chan ending), make(chan struct{})
	g := &leaseGuard{
		left:    func() time.Duration { return max(0, left(time.Since(began))) },
		margins: marginsFor(ttl), healthy: func() {}, lost: lost, endings: endings, stop: stop,
	}
	go func() {
		g.watch()
		close(endings)
	}()
	for e := range endings {
		received = append(received, sent{e, time.Since(began)})
	}
	close(stop)
	return received
}

func TestWithoutRenewalsTheGroupIsEndedBeforeTheLease(t *testing.T) {
	for _, c := range []struct{ ttl, terminated, killed time.Duration }{
		{2 * time.Second, 1500 * time.Millisecond, 1900 * time.Millisecond},
		{15 * time.Second, 11250 * time.Millisecond, 14250 * time.Millisecond},
		{time.Hour, time.Hour - 11*time.Second, time.Hour - time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			received := watchLease(c.ttl, func(at time.Duration) time.Duration { return c.ttl - at }, nil)
			require.Equal(t, []sent{{terminate, c.terminated}, {kill, c.killed}}, received)
		})
	}
}

func TestARenewalAfterTERMDoesNotStopTheEnding(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		received := watchLease(2*time.Second, func(at time.Duration) time.Duration {
			if at > 1600*time.Millisecond {
				return time.Hour
			}
			return 2*time.Second - at
		}, nil)
		require.Equal(t, []sent{{terminate, 1500 * time.Millisecond}, {kill, 1900 * time.Millisecond}}, received)
	})
}

func TestARenewalInTimeKeepsTheCommandRunning(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		received := watchLease(2*time.Second, func(at time.Duration) time.Duration {
			renewed := min(at, time.Minute).Truncate(time.Second)
			return renewed + 2*time.Second - at
		}, nil)
		require.Equal(t, []sent{{terminate, time.Minute + 1500*time.Millisecond}, {kill, time.Minute + 1900*time.Millisecond}}, received)
	})
}

func TestALockThatIsKnownToBeLostIsEndedAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lost := make(chan struct{})
		time.AfterFunc(time.Second, func() { close(lost) })
		received := watchLease(time.Minute, func(at time.Duration) time.Duration {
			if at >= time.Second {
				return 0
			}
			return time.Minute
		}, lost)
		require.Equal(t, []sent{{terminate, time.Second}, {kill, time.Second}}, received)
	})
}

// A machine that slept finds the lease over while the timers believe that no time has passed.
func TestAfterASleepOfTheMachineTheGuardSoonLooksAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		received := watchLease(time.Hour, func(at time.Duration) time.Duration {
			if at > 10*time.Minute {
				return 0
			}
			return time.Hour - at
		}, nil)
		require.Len(t, received, 2)
		require.LessOrEqual(t, received[1].at, 10*time.Minute+maxSleep)
	})
}

func TestARevokedLockIsTerminatedAtOnceAndKilledWithinItsLease(t *testing.T) {
	for _, c := range []struct{ end, killed time.Duration }{{15 * time.Second, 5 * time.Second}, {4 * time.Second, 3 * time.Second}} {
		synctest.Test(t, func(t *testing.T) {
			revoked := make(chan struct{})
			time.AfterFunc(time.Second, func() { close(revoked) })
			received := watchLease(20*time.Second, func(at time.Duration) time.Duration {
				if at < time.Second {
					return 20 * time.Second
				}
				return c.end - at
			}, revoked)
			require.Equal(t, []sent{{terminate, time.Second}, {kill, c.killed}}, received)
		})
	}
}
