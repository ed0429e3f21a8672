package client

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"lockd/lockfsm"
)

// Three other clients hold the lock for 100 ms at a time, so no request waits for much longer than 300 ms.
func TestCallersWithDeadlinesThatShareAClientAreServed(t *testing.T) {
	for name, shape := range map[string][]MutexOption{"exclusive": nil, "seats": {Seats(2)}, "readers": {Shared()}} {
		t.Run(name, func(t *testing.T) {
			flowing(t, func(t *testing.T, n *heldBack) {
				work := func(d time.Duration) func(context.Context) error {
					return func(context.Context) error { n.advance(d); return nil }
				}
				running, stop := context.WithCancel(t.Context())
				var workers, requests sync.WaitGroup
				for range 3 {
					c := n.client()
					workers.Go(func() {
						for c.Do(running, "a", work(100*time.Millisecond)) == nil {
						}
					})
				}
				const count = 300
				var served atomic.Int64
				shared := n.client()
				for range count {
					n.advance(10 * time.Millisecond)
					requests.Go(func() {
						ctx, cancel := context.WithTimeout(t.Context(), time.Second)
						defer cancel()
						if shared.Do(ctx, "a", work(2*time.Millisecond), shape...) == nil {
							served.Add(1)
						}
					})
				}
				requests.Wait()
				stop()
				workers.Wait()
				require.EqualValues(t, count, served.Load())
			})
		})
	}
}

func join(all *turns, count int) (callers []*turnTaker) {
	for range count {
		callers = append(callers, all.join("a", lockfsm.Exclusive))
	}
	return callers
}

func placesOf(callers []*turnTaker) (indexes []int) {
	for i, c := range callers {
		if c.asking {
			indexes = append(indexes, i)
		}
	}
	return indexes
}

func TestTheCallersOfANameHaveBoundedPlaces(t *testing.T) {
	var all turns
	callers := join(&all, maxPlaces+3)
	require.Len(t, placesOf(callers), maxPlaces)
	require.Nil(t, all.try("a", lockfsm.Shared))

	callers[maxPlaces].leave()
	require.Nil(t, callers[0].beginWork())
	require.Equal(t, []int{1}, placesOf(callers[maxPlaces:]), "a grant frees a place for the oldest caller that waits")
	for _, c := range callers {
		c.leave()
	}
	require.Empty(t, all.byName)
}

func TestCallersStepBackAtALimitAndReturnInTheirOrder(t *testing.T) {
	var all turns
	callers := join(&all, 6)
	for _, refused := range []int{2, 5, 3, 4, 1} {
		require.True(t, callers[refused].stepBack())
	}
	require.False(t, callers[0].stepBack(), "nobody would call it back")
	for i, want := range [][]int{{1, 2}, {2, 3, 4}} {
		if granted := i == 0; granted {
			require.Nil(t, callers[i].beginWork())
		}
		callers[i].leave()
		require.Equal(t, want, placesOf(callers))
	}
}

func TestCallersWorkTogetherOnlyAsTheirShapesAllow(t *testing.T) {
	writer, reader, one, two := lockfsm.Exclusive, lockfsm.Shared, lockfsm.Seats(1), lockfsm.Seats(2)
	together := map[[2]lockfsm.Shape]bool{{reader, reader}: true, {two, two}: true}
	for _, first := range []lockfsm.Shape{writer, reader, one, two} {
		for _, second := range []lockfsm.Shape{writer, reader, one, two} {
			var all turns
			lost, next := all.join("a", first), all.join("a", second)
			require.Nil(t, lost.beginWork())
			stopped := next.beginWork()
			require.Equal(t, together[[2]lockfsm.Shape{first, second}], stopped == nil, "%v beside %v", second, first)
			lost.leave()
			require.True(t, stopped == nil || isClosed(stopped))
			require.Nil(t, next.beginWork())
		}
	}
}

func TestMoreCallersWaitThanAClientHasPlaces(t *testing.T) {
	flowing(t, func(t *testing.T, n *heldBack) {
		const callers = maxPlaces + 50
		c, holder, outcomes := n.client(), mustLock(t, n.client(), "a"), make(chan error)
		for range callers {
			go func() { outcomes <- c.Do(t.Context(), "a", func(context.Context) error { return nil }) }()
		}
		synctest.Wait()
		require.Equal(t, 50, c.turns.byName["a"].waiters.Len())
		require.NoError(t, holder.Unlock(t.Context()))
		for range callers {
			require.NoError(t, <-outcomes)
		}
	})
}

// All names share one mutex, so the cost must not grow with the length of the queue.
func BenchmarkGivingUpBehindManyWaiters(b *testing.B) {
	var all turns
	join(&all, 100_000)
	for b.Loop() {
		all.join("a", lockfsm.Exclusive).leave()
	}
}
