package trials

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"lockd/schedule"
)

// madeUp returns the kinds of the further strikes, if each kind makes a difference after so many of them.
func madeUp(ctx context.Context, s schedule.Schedule, needs map[schedule.Fault]int) (struck []schedule.Fault) {
	makeUp(ctx, s, func() (unseen []schedule.Fault) {
		for fault, count := range needs {
			if count > 0 {
				unseen = append(unseen, fault)
			}
		}
		return unseen
	}, func(_ context.Context, further schedule.Strike) {
		needs[further.Fault]--
		struck = append(struck, further.Fault)
	})
	return struck
}

func TestFaultsThatMissedAreMadeUp(t *testing.T) {
	s := DrawSchedule(664837, 3, 20, 2*time.Minute)
	require.Empty(t, madeUp(t.Context(), s, nil))
	require.ElementsMatch(t, []schedule.Fault{schedule.ClientCut, schedule.ClientCut, schedule.Handover},
		madeUp(t.Context(), s, map[schedule.Fault]int{schedule.ClientCut: 2, schedule.Handover: 1}))
}

func TestAFaultThatDoesNotWorkIsGivenUp(t *testing.T) {
	for _, fault := range injectable() {
		require.Len(t, madeUp(t.Context(), DrawSchedule(1, 3, 20, 2*time.Minute), map[schedule.Fault]int{fault: 1000}), maxMakeUps, fault)
	}
}

func TestNoFaultIsMadeUpForAnEditedScheduleOrAfterCancellation(t *testing.T) {
	s := DrawSchedule(1, 3, 20, 2*time.Minute)
	cancelled, cancel := context.WithCancel(t.Context())
	cancel()
	require.Empty(t, madeUp(cancelled, s, map[schedule.Fault]int{schedule.ClientCut: 1}))

	s.Faults = s.Faults[1:]
	require.Empty(t, madeUp(t.Context(), s, map[schedule.Fault]int{schedule.ClientCut: 1}))
}
