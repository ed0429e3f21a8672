package shares_test

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"lockd/internal/session/shares"
)

func numbered(from, to int) (parts []string) {
	for i := from; i < to; i++ {
		parts = append(parts, fmt.Sprint(i))
	}
	return parts
}

func (g *group) living() []*worker {
	return slices.DeleteFunc(slices.Clone(g.workers), func(w *worker) bool { return w.dead })
}

// neglect returns for how long a part that is free has been listed by a living, unblocked worker of this release.
func (g *group) neglect(part string) (longest time.Duration) {
	for _, w := range g.living() {
		if !w.old && !w.blocked && slices.Contains(w.parts, part) {
			longest = max(longest, g.now-max(w.listedAt, g.freeFrom[part]))
		}
	}
	return longest
}

// settle requires that the group comes to rest, and that no listed part is free then.
func (g *group) settle(t *testing.T) {
	g.pass(ttl + 10*time.Second)
	require.Empty(t, g.planned, "the group does not come to rest")
	for _, w := range g.workers {
		for _, part := range w.parts {
			require.True(t, len(g.locks[part]) > 0 || g.neglect(part) == 0, "part %s has no owner", part)
		}
	}
}

func (g *group) requireEven(t *testing.T) {
	counts := map[*worker]int{}
	for _, w := range g.workers {
		counts[w] = 0
	}
	for _, requests := range g.locks {
		require.Len(t, requests, 1, "nobody waits")
		counts[requests[0].by]++
	}
	held := slices.Collect(maps.Values(counts))
	require.LessOrEqual(t, slices.Max(held)-slices.Min(held), 1, "%v", held)
}

// disturb lets one thing happen to a group whose usual list has size parts.
func (g *group) disturb(size int, withOld bool) {
	parts := numbered(0, size)
	if g.IntN(2) == 0 {
		parts = numbered(g.IntN(size), size+g.IntN(size))
	}
	living := g.living()
	if len(living) == 0 || len(living) < 8 && g.IntN(3) == 0 {
		g.join(parts, withOld && g.IntN(2) == 0)
		return
	}
	switch w := living[g.IntN(len(living))]; g.IntN(6) {
	case 0:
		w.exit(0)
	case 1:
		w.exit(ttl)
	case 2:
		for range 5 { // a crash loop
			looping := g.join(parts, false)
			g.pass(time.Duration(g.Int64N(int64(2 * time.Second))))
			looping.exit(ttl)
		}
	case 3:
		w.blocked, w.listedAt = !w.blocked, g.now
		w.decideAfter(0)
	case 4:
		for _, r := range w.mine {
			if r.Stage == shares.Held && g.IntN(2) == 0 { // a revocation
				g.end(r)
				w.lose(r)
			}
		}
	case 5:
		if !w.old {
			w.list(parts)
		}
	}
}

func TestEveryListedPartGetsAnOwnerAndTheGroupComesToRest(t *testing.T) {
	var longest time.Duration
	for seed := range uint64(1000) {
		g := newGroup(seed)
		size, withOld := 1+g.IntN(40), seed%4 == 0
		g.onGrant = func(part string) {
			longest = max(longest, g.neglect(part))
			require.Less(t, longest, 2*time.Second+200*time.Millisecond, "seed %d: part %s", seed, part)
		}
		for range 12 {
			g.disturb(size, withOld)
			g.pass(time.Duration(g.Int64N(int64(4*time.Second))) >> g.IntN(8))
		}
		g.settle(t)
		g.join(numbered(0, size), false)
		for _, w := range g.living() {
			if w.blocked = false; w.old {
				w.exit(0)
			} else {
				w.list(numbered(0, size))
			}
		}
		g.settle(t)
		g.requireEven(t)
	}
	t.Logf("the longest time for which a part was free: %v", longest)
}

func TestAJoinMovesTheFewestPartsQuicklyEvenAfterAdoptions(t *testing.T) {
	for seed := range uint64(200) {
		g := newGroup(seed)
		parts, workers := numbered(0, 1+g.IntN(60)), 1+g.IntN(6)
		for range workers {
			g.join(parts, false)
		}
		blocked := g.join(parts, false)
		blocked.blocked = true
		g.settle(t)
		blocked.exit(0)
		g.settle(t)
		g.starts = 0
		g.join(parts, false)
		g.pass(time.Second / 2)
		g.requireEven(t)
		g.settle(t)
		require.Equal(t, len(parts)/(workers+1), g.starts, "seed %d", seed)
	}
}

func TestWorkersThatStartTogetherSeldomCollide(t *testing.T) {
	for workers, size := range map[int]int{3: 10_000, 100: 1000} {
		g, parts := newGroup(1), numbered(0, size)
		for range workers {
			g.join(parts, false)
		}
		g.settle(t)
		g.requireEven(t)
		t.Logf("%d workers: %d requests and %d starts for %d parts", workers, g.requests, g.starts, size)
		require.Less(t, g.requests, 2*size)
	}
}

func TestManyFreePartsAreAdoptedQuicklyAndWithFewCollisions(t *testing.T) {
	for workers, size := range map[int]int{1: 5000, 20: 2000} {
		g, parts := newGroup(1), numbered(0, size)
		for range workers {
			g.join(parts, false)
			g.join(parts, false).blocked = true
		}
		g.pass(2*time.Second + time.Duration(size/2)*time.Millisecond)
		require.Equal(t, size, len(g.locks), "%d workers", workers)
		require.Less(t, g.requests, 2*size)
	}
}

// Each decision looks at all parts, so a start is linear only if a longer list needs no more decisions.
func TestALongerListNeedsNoMoreDecisions(t *testing.T) {
	for _, size := range []int{5000, 100_000} {
		view := shares.NewView(1)
		view.List(0, numbered(0, size))
		view.Seated(1, true)
		view.Synced(0)
		taken := view.Decide(time.Second, nil, func(string) bool { return false }).Take
		require.Equal(t, 9, size/len(taken), size)
		require.Equal(t, time.Duration(size)*4*time.Microsecond, view.Pause(), size)
	}
}
