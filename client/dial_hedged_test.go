package client

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestTheCallersDialerIsNeitherCutShortNorWaitedForInVain(t *testing.T) {
	const quick, slow, vanished, refused = time.Millisecond, 7 * time.Second, time.Hour, -1
	for name, c := range map[string]struct {
		attempts []time.Duration // how long each takes to connect
		want     time.Duration
	}{
		"quick":                        {[]time.Duration{quick}, quick},
		"a slow tunnel":                {[]time.Duration{slow, slow, refused, slow}, slow},
		"an address that has moved":    {[]time.Duration{vanished, quick}, connectTimeout + quick},
		"a name that is stale, long":   {[]time.Duration{vanished, vanished, refused, quick}, 4*connectTimeout + quick},
		"a slow tunnel that has moved": {[]time.Duration{vanished, slow, slow, slow}, 4*connectTimeout + slow},
	} {
		synctest.Test(t, func(t *testing.T) {
			var calls, running atomic.Int32
			d := newDialer(func(ctx context.Context, _ string) (net.Conn, error) {
				running.Add(1)
				defer running.Add(-1)
				takes := c.attempts[calls.Add(1)-1]
				if takes == refused {
					return nil, errors.New("refused")
				}
				select {
				case <-ctx.Done():
					return nil, ctx.Err()
				case <-time.After(takes):
				}
				connection, _ := net.Pipe()
				context.AfterFunc(ctx, func() { _ = connection.Close() })
				return connection, nil
			})
			began := time.Now()
			connection, err := d.dial(t.Context(), "lockd.example:7400", nil)
			require.NoError(t, err, name)
			require.Equal(t, c.want, time.Since(began), name)
			synctest.Wait()
			require.Zero(t, running.Load(), name)
			require.NoError(t, connection.SetDeadline(time.Time{}), "%s: a connection that is bound to its context is closed", name)
		})
	}
}

func TestADialerThatIgnoresItsContextIsNotCalledAgainAfterThatHasEnded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), connectTimeout/2)
		defer cancel()
		stuck := make(chan struct{})
		defer close(stuck)
		_, err := dialHedged(ctx, func(context.Context) (net.Conn, error) {
			select {
			case <-stuck:
			case <-time.After(time.Hour):
			}
			return nil, errors.New("too late")
		})
		require.ErrorIs(t, err, context.DeadlineExceeded)
	})
}

// The dialer's return and the end of the context come at the same moment, so either may be seen first.
func TestADialThatRunsOutOfTimeFailsWithTheCause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancelCause(t.Context())
		cancel(errNoAnswer)
		_, err := dialHedged(doneOnlyForTheDialer{ctx}, func(context.Context) (net.Conn, error) { return nil, ctx.Err() })
		require.Equal(t, errNoAnswer, err)
	})
}

// doneOnlyForTheDialer is a context that has ended, although nobody who waits for it has been told.
type doneOnlyForTheDialer struct{ context.Context }

func (doneOnlyForTheDialer) Done() <-chan struct{} { return nil }
