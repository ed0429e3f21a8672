package clienttest_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"lockd/client"
	"lockd/client/clienttest"
	"lockd/fence"
)

func TestNoUpdateIsLost(t *testing.T) {
	clienttest.Simulate(t, func(t *clienttest.Run) {
		guard, counter, added := fence.New(), 0, 0 // stands for your database
		t.Copies(3, func(ctx context.Context, c *clienttest.Copy) {
			access := func(ctx context.Context, do func() error) error {
				return c.Call(ctx, func(ctx context.Context) error {
					return guard.Do(ctx, "counter", fence.Token(client.Token(ctx)), do)
				})
			}
			for ctx.Err() == nil {
				err := c.Do(ctx, "counter", func(ctx context.Context) error {
					var seen int
					if err := access(ctx, func() error { seen = counter; return nil }); err != nil {
						return err
					}
					return access(ctx, func() error { counter, added = seen+1, added+1; return nil })
				})
				if err == nil {
					c.Progress()
				}
			}
		})
		if counter != added {
			t.Errorf("the counter is %d after %d updates", counter, added)
		}
	}, clienttest.Crashes())
}

func TestWorkStopsWhenItsMachineIsCutOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := clienttest.Start(t)
		c := cluster.Client()
		err := c.Do(t.Context(), "report", func(ctx context.Context) error {
			cluster.Cut(c)
			<-ctx.Done() // after ten virtual seconds
			return ctx.Err()
		})
		if !errors.Is(err, client.ErrLost) {
			t.Fatalf("Do returned: %v", err)
		}
	})
}

func TestALateWriteIsRefused(t *testing.T) {
	t.Parallel()
	cluster := clienttest.Start(t)
	slow, next := cluster.Client(), cluster.Client() // two copies of your program

	guard, report := fence.New(), ""
	write := func(text string, token uint64) error { // the code under test
		return guard.Do(t.Context(), "report", fence.Token(token), func() error {
			report = text
			return nil
		})
	}

	err := slow.Do(t.Context(), "report", func(ctx context.Context) error {
		cluster.Expire(slow)
		err := next.TryDo(t.Context(), "report", func(ctx context.Context) error {
			return write("new", client.Token(ctx))
		})
		if err != nil {
			t.Fatal(err)
		}
		return write("late", client.Token(ctx))
	})
	if !errors.Is(err, client.ErrLost) || !errors.Is(err, fence.ErrStale) || report != "new" {
		t.Fatalf("the report is %q, and Do returned: %v", report, err)
	}
}

func TestWorkOutlastsAFailoverAndAShortOutage(t *testing.T) {
	t.Parallel()
	cluster := clienttest.Start(t)
	locks := cluster.Client().Locks(client.TTL(time.Minute))
	err := locks.Do(t.Context(), "report", func(ctx context.Context) error {
		cluster.Failover()
		cluster.Stop()
		cluster.Restart()
		return ctx.Err()
	})
	if err != nil {
		t.Fatal(err)
	}
}
