package client_test

import (
	"context"
	"math"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"lockd/client"
)

// Each of these waits for app/a, under a deadline that is later than its limit.
var waitsWithLimit = map[string]func(context.Context, *client.Client, *client.Session, time.Duration) error{
	"Do": func(ctx context.Context, c *client.Client, _ *client.Session, limit time.Duration) error {
		return c.Do(ctx, "app/a", noWork, client.MaxWait(limit))
	},
	"DoAll": func(ctx context.Context, c *client.Client, _ *client.Session, limit time.Duration) error {
		return c.DoAll(ctx, []string{"app/0", "app/a", "app/b"}, noWork, client.MaxWait(limit))
	},
	"Mutex": func(ctx context.Context, _ *client.Client, s *client.Session, limit time.Duration) error {
		mutex := s.Mutex("app/a", client.MaxWait(limit))
		defer mutex.Unlock(ctx)
		return mutex.Lock(ctx)
	},
	"LockWithin": func(ctx context.Context, _ *client.Client, s *client.Session, limit time.Duration) error {
		mutex := s.Mutex("app/a")
		defer mutex.Unlock(ctx)
		return mutex.LockWithin(ctx, limit)
	},
}

func TestALimitedWaitLastsUntilItsLimit(t *testing.T) {
	t.Parallel()
	const limit = 2 * time.Second
	for name, wait := range waitsWithLimit {
		for _, roundTrip := range []time.Duration{150 * time.Millisecond, 600 * time.Millisecond} {
			t.Run(name+"/"+roundTrip.String(), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					cluster := startAt(t, roundTrip)
					ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
					defer cancel()
					c, other := cluster.Client(), cluster.Client()
					session, err := c.NewSession(ctx, time.Hour)
					require.NoError(t, err)
					require.NoError(t, wait(ctx, c, session, time.Nanosecond), "the lock is free")

					unblock, began := block(t, other), time.Now()
					require.ErrorIs(t, wait(ctx, c, session, limit), client.ErrTimedOut)
					require.WithinRange(t, time.Now(), began.Add(limit), began.Add(limit+3*roundTrip))
					require.Empty(t, waitersAt(t, other))

					ended := make(chan error)
					go func() { ended <- wait(ctx, c, session, limit) }()
					<-time.After(limit - 50*time.Millisecond)
					unblock()
					require.NoError(t, <-ended, "the lock is freed shortly before the limit")
				})
			})
		}
	}
}

func TestMaxWaitLimitsAllOfAWaitAndNothingElse(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startAt(t, 0)
		ctx, c, limit := t.Context(), cluster.Client(), client.MaxWait(time.Second)
		longWork := func(ctx context.Context) error { <-time.After(5 * time.Second); return ctx.Err() }
		require.NoError(t, c.Do(ctx, "app/a", longWork, limit))
		require.NoError(t, c.DoAll(ctx, []string{"app/a", "app/b"}, longWork, limit))
		fails := func(after time.Duration, with error, call func() error) error {
			t.Helper()
			began, err := time.Now(), call()
			require.ErrorIs(t, err, with)
			require.WithinRange(t, time.Now(), began.Add(after), began.Add(after+100*time.Millisecond))
			return err
		}

		unblock := block(t, cluster.Client())
		fails(0, client.ErrBusy, func() error { return c.TryDo(ctx, "app/a", noWork, limit) })
		fails(0, client.ErrTimedOut, func() error { return c.Do(ctx, "app/a", noWork, client.MaxWait(0)) })
		for _, long := range []time.Duration{client.Forever, math.MaxInt64} {
			short, cancel := context.WithTimeout(ctx, time.Second)
			defer cancel()
			fails(time.Second, context.DeadlineExceeded, func() error { return c.Do(short, "app/a", noWork, client.MaxWait(long)) })
		}

		_, err := cluster.Client().Locks().Lock(ctx, "app/b")
		require.NoError(t, err)
		time.AfterFunc(800*time.Millisecond, unblock)
		fails(time.Second, client.ErrTimedOut, func() error { return c.DoAll(ctx, []string{"app/a", "app/b"}, noWork, limit) })

		defer c.TakeAllPlaces("app/c")()
		fails(time.Second, client.ErrTimedOut, func() error { return c.Do(ctx, "app/c", noWork, limit) })

		silence(t, cluster, 1)
		err = fails(2*time.Second, context.DeadlineExceeded, func() error { return c.Do(ctx, "app/a", noWork, limit) })
		require.ErrorAs(t, err, new(*client.OutOfTimeError), "the lock is not known to be taken")
	})
}
