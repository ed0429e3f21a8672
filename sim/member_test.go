package sim

import (
	"testing"

	"github.com/stretchr/testify/require"

	"lockd/lockfsm"
	"lockd/schedule"
	"lockd/sim/internal/environment"
	"lockd/wire"
)

// A member accepts a late call whose connection has ended, and does not count it as a duplicate.
func TestLateCallsAreTaken(t *testing.T) {
	w, leader := worldWith(t, schedule.ClientReset)
	frame, _ := wire.EncodeCalls(nil, []wire.Call{{ID: 7, Request: lockfsm.Open{Nonce: 7, TTL: 5 * second}}})
	gone := environment.Event{Kind: environment.CallsArrive, Place: int32(leader.place), Number: 1000, Bytes: frame}
	before := leader.lastCall
	leader.Handle(gone)
	require.Equal(t, before, leader.lastCall, "what was sent on an earlier connection does not arrive")
	gone.Late = true
	leader.Handle(gone)
	require.Equal(t, before+1, leader.lastCall)
	require.Zero(t, w.Count(schedule.ClientGhost).Observed)
}
