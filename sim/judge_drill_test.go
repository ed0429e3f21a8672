package sim

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"lockd/internal/harness/trace"
	"lockd/lockfsm"
	"lockd/sim/draw"
)

func TestEachFailureOfADrillSaysThatItIsOne(t *testing.T) {
	j := newWorld(Config{Seed: 1, Profile: Calm, Members: 3, Clients: 3, Duration: second}, nil).judge
	drill := func(run func(draw.Draws, *trace.Steps) error) func() {
		return func() { j.drill("a part", Protocol, 1, run) }
	}
	require.PanicsWithValue(t, violation{oracle: Protocol, message: "in a drill of a part, it differs"}, drill(func(draw.Draws, *trace.Steps) error { return errors.New("it differs") }))
	require.PanicsWithValue(t,
		violation{oracle: Assertion, message: "in a drill of a part, lockfsm: broken invariant: entries are applied in the order of the log, each once"},
		drill(func(draw.Draws, *trace.Steps) error {
			lockfsm.New().Advance(0, 0, &lockfsm.Applied{})
			return nil
		}))
	require.PanicsWithValue(t, "a bug of the drill", drill(func(draw.Draws, *trace.Steps) error { panic("a bug of the drill") }))
}

func TestAnAssertionInADrillCountsUnderAnyOracle(t *testing.T) {
	j := newWorld(Config{Seed: 1, Profile: Calm, Members: 3, Clients: 3, Duration: second, Judge: Bounded}, nil).judge
	require.NotPanics(t, func() {
		j.drill("a part", Protocol, 1, func(draw.Draws, *trace.Steps) error { return errors.New("it differs") })
	})
	require.Panics(t, func() {
		j.drill("a part", Protocol, 1, func(draw.Draws, *trace.Steps) error {
			lockfsm.New().Advance(0, 0, &lockfsm.Applied{})
			return nil
		})
	})
}
