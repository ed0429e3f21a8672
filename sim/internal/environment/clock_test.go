package environment

import (
	"math/big"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"lockd/sim/draw"
)

// dumbClock adds up what a clock must show, nanosecond by nanosecond.
type dumbClock struct {
	rate, least uint64
	parts       uint64 // of a nanosecond, in a draw.Million
	lag         uint64 // parts
	shown       []time.Duration
}

func (d *dumbClock) tick() {
	d.parts += d.rate
	d.lag += max(d.least, d.rate) - d.rate
	d.note()
}

func (d *dumbClock) note() {
	d.shown = append(d.shown, time.Duration(d.parts/draw.Million))
}

// first returns the first instant, from one on, at which a value was shown.
func (d *dumbClock) first(instant time.Duration, from int) time.Duration {
	for at := from; at < len(d.shown); at++ {
		if d.shown[at] >= instant {
			return time.Duration(at)
		}
	}
	return Never
}

// Whatever faults a clock has, it shows the sum of the small steps, and when is the inverse of read.
func TestClockMatchesSmallSteps(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		boot := rapid.Int64Range(0, 1000).Draw(t, "boot")
		drift := rapid.Int64Range(-100_000, 100_000).Draw(t, "drift")
		c := NewClock(time.Duration(boot), drift, 100_000)
		twin := &dumbClock{rate: uint64(draw.Million + drift), least: 900_000, parts: uint64(boot) * draw.Million}
		twin.note()
		now, pieces := 0, 0
		for range rapid.IntRange(1, 8).Draw(t, "changes") {
			for range rapid.IntRange(0, 100).Draw(t, "passing") {
				twin.tick()
				now++
				require.Equal(t, twin.shown[now], c.Read(time.Duration(now)))
			}
			bendBoth(t, &c, twin, now)
			pieces++
			require.Equal(t, twin.shown[now], c.Read(time.Duration(now)))
		}
		require.InDelta(t, float64(twin.lag)/draw.Million, float64(c.Behind(time.Duration(now))), float64(pieces+1))
		require.GreaterOrEqual(t, uint64(c.Behind(time.Duration(now)))*draw.Million, twin.lag)
		instant := twin.shown[now] + time.Duration(rapid.Int64Range(-20, 100).Draw(t, "instant"))
		for range 1000 {
			twin.tick()
		}
		expected := twin.first(instant, now)
		if expected == Never && c.rate != 0 {
			return // the twin has not come so far
		}
		require.Equal(t, expected, c.When(instant))
	})
}

func bendBoth(t *rapid.T, c *Clock, twin *dumbClock, now int) {
	at := time.Duration(now)
	switch rapid.IntRange(0, 3).Draw(t, "how") {
	case 0:
		by := rapid.Int64Range(0, 300).Draw(t, "by")
		c.Jump(at, time.Duration(by))
		twin.parts += uint64(by) * draw.Million
		twin.shown[now] = time.Duration(twin.parts / draw.Million)
	case 1:
		rate := rapid.Uint64Range(1, 10_000_000).Draw(t, "rate")
		c.SetRate(at, rate)
		twin.rate = rate
	case 2:
		c.Freeze(at)
		twin.rate = 0
	case 3:
		c.Thaw(at)
		twin.rate = c.ownRate
	}
}

// The clock is exact over hours, and at rates far from one: it is compared with big.Int.
func TestClockOverHours(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		c := NewClock(time.Duration(rapid.Int64Range(0, int64(time.Hour)).Draw(t, "boot")), 0, 1000)
		changed := time.Duration(rapid.Int64Range(0, int64(time.Hour)).Draw(t, "changed"))
		rate := rapid.Uint64Range(1, 100*draw.Million).Draw(t, "rate")
		c.SetRate(changed, rate)
		at := changed + time.Duration(rapid.Int64Range(0, int64(2*time.Hour)).Draw(t, "passing"))
		exact := new(big.Int).Mul(big.NewInt(int64(at-changed)), new(big.Int).SetUint64(rate))
		require.Equal(t, exact.Div(exact, big.NewInt(draw.Million)).Int64(), int64(c.Read(at)-c.Read(changed)))

		instant := c.shown + time.Duration(rapid.Int64Range(1, int64(24*time.Hour)).Draw(t, "instant"))
		when := c.When(instant)
		if when != Never {
			require.GreaterOrEqual(t, c.Read(when), instant)
			require.Less(t, c.Read(when-1), instant)
		}
	})
}

func TestFrozenClock(t *testing.T) {
	c := NewClock(time.Minute, 0, 1000)
	c.Freeze(time.Second)
	require.Equal(t, time.Minute+time.Second, c.Read(time.Hour))
	require.Equal(t, Never, c.When(time.Minute+time.Second+1))
	require.Equal(t, time.Second, c.When(time.Minute+time.Second), "what it shows already is no news")
	c.Thaw(3 * time.Second)
	require.Equal(t, time.Minute+2*time.Second, c.Read(4*time.Second), "it does not make up for it")
	require.Equal(t, 1998*time.Millisecond, c.Behind(4*time.Second), "two seconds, of which the drift excuses two milliseconds")
}

func TestJumpingClock(t *testing.T) {
	c := NewClock(time.Minute, 0, 1000)
	c.Jump(time.Second, time.Hour)
	require.Equal(t, time.Second, c.When(time.Minute+30*time.Minute), "what is jumped over comes with the jump")
	require.Equal(t, 2*time.Second, c.When(time.Minute+time.Hour+2*time.Second))
	require.Panics(t, func() { c.Jump(2*time.Second, -1) }, "it never goes back")
	require.Panics(t, func() { c.Read(time.Second - 1) }, "nor does true time")
	require.Zero(t, c.Behind(time.Hour))
}
