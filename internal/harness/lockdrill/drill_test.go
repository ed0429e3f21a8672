package lockdrill

import (
	"testing"

	"github.com/stretchr/testify/require"

	"lockd/lockfsm"
	"lockd/sim/draw"
)

// The two limits that are left out need hundreds of megabytes. The tests of lockfsm reach them. Only a server answers
// Unsupported. The drills also reach every cause of an event.
func TestDrillsReachEveryStatusButThoseOfTheLargestLimits(t *testing.T) {
	reached := &Reached{}
	for seed := range uint64(100) {
		require.NoError(t, Run(draw.New(seed, "test"), reached, nil), "seed %d", seed)
	}
	for status := lockfsm.Busy; status <= lockfsm.Denied; status++ {
		if status != lockfsm.TooManySessions && status != lockfsm.TooManyLocks && status != lockfsm.Unsupported {
			require.NotZero(t, reached.Statuses[status], "status %d", status)
		}
	}
	require.Equal(t, 2*lockfsm.Unattributed-1, reached.Objections)
	for cause := lockfsm.CauseReleased; cause.String() != "unknown"; cause++ {
		require.NotZero(t, reached.Causes[cause], "cause %v", cause)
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
