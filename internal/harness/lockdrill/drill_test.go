package lockdrill

import (
	"testing"

	"github.com/stretchr/testify/require"

	"lockd/lockfsm"
	"lockd/sim/draw"
)

// The two limits that are left out need hundreds of megabytes. The tests of lockfsm reach them.
func TestDrillsReachEveryStatusButThoseOfTheLargestLimits(t *testing.T) {
	reached := &Reached{}
	for seed := range uint64(100) {
		require.NoError(t, Run(draw.New(seed, "test"), reached, nil), "seed %d", seed)
	}
	for status := lockfsm.Busy; status <= lockfsm.InvalidAtLeast; status++ {
		if status != lockfsm.TooManySessions && status != lockfsm.TooManyLocks {
			require.NotZero(t, reached.Statuses[status], "status %d", status)
		}
	}
}

func TestADifferenceNamesTheEntryAndBothValues(t *testing.T) {
	d := &drill{Source: draw.New(1, "test"), reached: &Reached{}}
	d.workload = d.drawWorkload()
	d.begin(0)
	d.Last++
	defer func() {
		require.Regexp(t, `after entry \d+ of version \d, lockfsm.Clock\{\}: .* Last:0 .* should report .* Last:1 `, recover().(difference).Error())
	}()
	d.apply(0, lockfsm.Clock{})
}
