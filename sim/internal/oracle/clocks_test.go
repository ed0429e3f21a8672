package oracle

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"lockd/sim/draw"
	"lockd/sim/internal/environment"
)

// leaderModel is consensus reduced to its clocks: one leader at a time counts cluster time as raft does, and any clock
// may have any fault.
type leaderModel struct {
	now       time.Duration
	drift     int64
	heartbeat time.Duration
	clocks    []environment.Clock
	watched   []leaderClock
	last      []time.Duration // what each node's clock showed at its last step
	leader    int
	cluster   time.Duration // cluster time
	ahead     time.Duration
	client    environment.Clock // a client's
}

func newLeaderModel(t *rapid.T) *leaderModel {
	r := &leaderModel{drift: rapid.SampledFrom([]int64{100, 1000, 50_000}).Draw(t, "drift"), heartbeat: 50 * time.Millisecond}
	for range 3 {
		r.clocks = append(r.clocks, r.newClock(t))
	}
	r.client = r.newClock(t)
	r.watched, r.last = make([]leaderClock, 3), make([]time.Duration, 3)
	for i := range r.clocks {
		r.last[i] = r.clocks[i].Read(0)
		r.watched[i].begin(0, r.last[i])
	}
	return r
}

func (r *leaderModel) newClock(t *rapid.T) environment.Clock {
	drift := rapid.SampledFrom([]int64{-r.drift, 0, r.drift}).Draw(t, "rate")
	return environment.NewClock(time.Duration(rapid.Int64Range(0, int64(time.Hour)).Draw(t, "boot")), drift, r.drift)
}

// step is a step of a member. The leader counts cluster time in it.
func (r *leaderModel) step(member int) {
	shown := r.clocks[member].Read(r.now)
	if member == r.leader {
		r.cluster += min(shown-r.last[member], r.heartbeat)
	}
	r.last[member] = shown
	r.ahead += r.watched[member].step(r.now, shown, r.heartbeat, r.drift, member == r.leader)
}

// pass lets some time pass, and then something happens.
func (r *leaderModel) pass(t *rapid.T) {
	r.now += time.Duration(rapid.Int64Range(0, int64(80*time.Millisecond)).Draw(t, "passing"))
	i := rapid.IntRange(0, 2).Draw(t, "member")
	switch rapid.IntRange(0, 9).Draw(t, "what") {
	case 0:
		bendAtWill(t, &r.clocks[i], r.now)
	case 1:
		bendAtWill(t, &r.client, r.now)
	case 2:
		r.step(i)
		r.leader = i
	default:
		r.step(i)
		r.step(r.leader)
	}
}

func bendAtWill(t *rapid.T, c *environment.Clock, now time.Duration) {
	switch rapid.IntRange(0, 3).Draw(t, "how") {
	case 0:
		c.Jump(now, time.Duration(rapid.Int64Range(0, int64(time.Minute)).Draw(t, "by")))
	case 1:
		c.SetRate(now, rapid.Uint64Range(1, 5*draw.Million).Draw(t, "rate"))
	case 2:
		c.Freeze(now)
	case 3:
		c.Thaw(now)
	}
}

// Whatever faults the clocks have, no session ends before earliestExpiry, and no client then has more left of its lease
// than overstay.
func TestBoundsHoldForFaultyClocks(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r := newLeaderModel(t)
		for range rapid.IntRange(0, 5).Draw(t, "before") {
			r.pass(t)
		}
		ttl := time.Duration(rapid.Int64Range(int64(time.Millisecond), int64(time.Second)).Draw(t, "ttl"))
		believed := ttl * draw.Million / time.Duration(draw.Million+r.drift) * time.Duration(draw.Million-r.drift) / draw.Million
		made := clockTotals{ahead: r.ahead, behind: r.client.Behind(r.now)}
		until := r.client.Read(r.now) + believed
		for range rapid.IntRange(0, 5).Draw(t, "on its way") {
			r.pass(t)
		}
		renewed, ahead := r.now, r.ahead
		r.step(r.leader)
		deadline := r.cluster + ttl
		for range 200 {
			r.pass(t)
			r.step(r.leader)
			if r.cluster >= deadline {
				require.GreaterOrEqual(t, r.now, earliestExpiry(renewed, ttl, r.ahead-ahead, r.drift))
				left := until - r.client.Read(r.now)
				require.LessOrEqual(t, left, made.since(r.ahead, r.client.Behind(r.now), r.drift))
				return
			}
		}
	})
}

// Without clock faults the bounds are the promises themselves, but for the rounding.
func TestBoundsAreExactForCorrectClocks(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r := newLeaderModel(t)
		for range 100 {
			r.now += time.Duration(rapid.Int64Range(0, int64(80*time.Millisecond)).Draw(t, "passing"))
			if i := rapid.IntRange(0, 2).Draw(t, "member"); rapid.Bool().Draw(t, "elected") {
				r.leader = i
			}
			r.step(r.leader)
		}
		require.Zero(t, r.ahead)
		require.Zero(t, r.client.Behind(r.now))
	})
	require.Equal(t, time.Second+9*time.Second-clockSlack, earliestExpiry(time.Second, 9090*time.Millisecond, 0, 10_000))
	require.Equal(t, clockSlack, overstay(0, 0, 1000))
}

// The bound is tight: a leader whose clock is as fast as allowed, and jumps again and again, meets it but for a few
// steps.
func TestEarliestExpiryIsSharp(t *testing.T) {
	const drift, heartbeat, ttl, stride = 50_000, 50 * time.Millisecond, 2 * time.Second, 10 * time.Millisecond
	c, w := environment.NewClock(0, drift, drift), leaderClock{}
	var cluster, ahead, last time.Duration
	for now := stride; ; now += stride {
		if now%(10*stride) == 0 {
			c.Jump(now, time.Hour)
		}
		shown := c.Read(now)
		cluster += min(shown-last, heartbeat)
		ahead += w.step(now, shown, heartbeat, drift, true)
		last = shown
		if cluster >= ttl {
			require.InDelta(t, now, earliestExpiry(0, ttl, ahead, drift), float64(3*stride))
			return
		}
	}
}

// A jump costs the sessions at most one heartbeat, however far it goes, and nothing if the member does not lead.
func TestJumpCountsAsOneHeartbeat(t *testing.T) {
	for _, leads := range []bool{true, false} {
		c, w := environment.NewClock(0, 0, 1000), leaderClock{}
		c.Jump(time.Millisecond, time.Hour)
		c.Jump(2*time.Millisecond, time.Hour)
		ahead := w.step(3*time.Millisecond, c.Read(3*time.Millisecond), 50*time.Millisecond, 1000, leads)
		if leads {
			require.InDelta(t, 47*time.Millisecond, ahead, float64(5*time.Microsecond))
		} else {
			require.Zero(t, ahead)
		}
		require.Zero(t, w.step(103*time.Millisecond, c.Read(103*time.Millisecond), 50*time.Millisecond, 1000, leads), "later steps make up for nothing")
	}
}
