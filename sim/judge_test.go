package sim

import (
	"testing"

	"github.com/stretchr/testify/require"

	"lockd/lockfsm"
	"lockd/sim/internal/cluster"
	"lockd/sim/internal/consensus"
	"lockd/sim/internal/environment"
)

// The oracles must pass correct cases, and name what is wrong in the others.
func TestCalibration(t *testing.T) {
	for _, e := range calibrationCases() {
		require.Equal(t, e.oracle, judgeThatFires(e.do), e.what)
	}
	require.NoError(t, Calibrate())
}

// Cluster time never falls along the log.
func TestClusterTimeIsJudged(t *testing.T) {
	b := modelWithWaiters()
	b.apply(entry(8, second, lockfsm.Clock{}), proposalTime{})
	require.Equal(t, Monotonic, judgeThatFires(func() { b.apply(entry(9, second-1, lockfsm.Clock{}), proposalTime{}) }))
}

// A run in which no time passes any more ends.
func TestEndlessEventsAtOneInstantFail(t *testing.T) {
	w, leader := worldWith(t)
	again := func() bool {
		w.Plan(w.Now(), environment.Event{Kind: cluster.MemberDrain, Place: int32(leader.place), Boot: leader.Boot() + 1})
		return false
	}
	require.Equal(t, Liveness, judgeThatFires(func() { w.runUntil(w.Now()+second, again) }))
}

// Config.Judge and the reports use the names of this package for the oracles of package consensus.
func TestOraclesOfConsensusHaveTheReleasedNames(t *testing.T) {
	for inner, released := range map[consensus.Oracle]Oracle{
		consensus.Election: Election, consensus.Completeness: Completeness, consensus.Matching: Matching,
		consensus.Monotonic: Monotonic, consensus.Loyalty: Loyalty, consensus.Stability: Stability,
		consensus.Removal: Removal, consensus.Leasing: Leasing, consensus.Durability: Durability,
		consensus.Recovery: Recovery, consensus.Assertion: Assertion, cluster.Scrubbing: Scrubbing,
	} {
		require.EqualValues(t, released, inner)
	}
}
