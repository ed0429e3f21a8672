package formation

import (
	"encoding/hex"
	"testing"

	"github.com/stretchr/testify/require"

	"lockd/lockfsm"
	"lockd/raft"
)

func TestANewClusterBeginsInTheVersionOfTheFloor(t *testing.T) {
	for _, above := range []lockfsm.Token{0, 35} {
		a, b, c := promisedAbove(above)
		meetAll(a, b, c)
		first := settle(t, a).FirstSnapshot()
		require.Equal(t, lockfsm.FloorVersion, lockfsm.SnapshotNeeds(first.Data))
		require.Greater(t, first.Index, raft.Index(1<<20), "it repeats no session of an earlier cluster")
		require.NoError(t, CheckAbove(1, above, first.Index))
	}
}

func TestAClusterWithAnInitialMemberOfThePreviousReleaseBeginsAsThatExpects(t *testing.T) {
	a, b, old := promisedAbove(0)
	old.config.Supports = lockfsm.FloorVersion - 1
	meetAll(a, b, old)
	target := settle(t, a)
	expected, _ := randomStart(target.Membership)
	require.Equal(t, expected, target.Cluster)
	require.Equal(t, target, settle(t, old))
}

// Each initial member computes the ID and the snapshot by itself, and they may run different releases.
func TestAClusterWithAFloorBeginsAlikeInEveryRelease(t *testing.T) {
	m := raft.Membership{Members: []raft.Member{{ID: 1, Incarnation: 2}}}
	cluster, _ := floorHash(m)
	require.Equal(t, "24d77804133c96bd109fde7ea426e6b7", hex.EncodeToString(cluster[:]))
	require.Equal(t, "0cbba3d7a9ffc0a7010000cbb9be8f8ed9d9fb1400000000000000000000000000000000000000000000", hex.EncodeToString(Target{cluster, m}.FirstSnapshot().Data))
}

func TestALaterRecoveryOfABackupHasHigherTokensWhateverItDraws(t *testing.T) {
	const in2027 lockfsm.UnixTime = 1_800_000_000_000
	last := func(draw uint64, now lockfsm.UnixTime) lockfsm.Token {
		epoch, err := lockfsm.NextEpoch(35, draw)
		require.NoError(t, err)
		first := RecoveredSnapshot(epoch, lockfsm.Lowest, lockfsm.Settings{}, now)
		require.EqualValues(t, epoch+1, first.Index, "sessions stay apart without a clock")
		machine, err := lockfsm.Restore(first.Data)
		require.NoError(t, err)
		return machine.Last()
	}
	require.Greater(t, last(0, in2027+1), last(1<<52-1, in2027))
}
