package seedblock

import (
	"testing"

	"github.com/stretchr/testify/require"
)

const table = `profile   nodes  clients  duration  what it is
default   5      8        1m0s      a steady load
swarm     5      8        1m0s      everything is drawn
calm      5      8        1m0s      no faults
thousand  5      1000     1m0s      a long queue
far       5      8        3m0s      long links
disks     5      8        1m0s      bit rot
slow      5      8        1m0s      slow parts
hold      3      5        1m0s      tickets
raft      5      1        10m0s     bare nodes
objects   1      4        3m0s      no cluster
`

func TestProfilesThatSimulateAClusterAreWeighted(t *testing.T) {
	profiles, err := readProfiles(table, "")
	require.NoError(t, err)
	require.Equal(t, []Profile{
		{"default", 1, false, false}, {"swarm", 2, false, false}, {"calm", 1, false, false}, {"thousand", 1, true, false}, {"far", 1, false, false},
		{"disks", 1, false, false}, {"slow", 1, false, false}, {"hold", 1, false, false}, {"raft", 2, false, true},
	}, profiles)
	require.NotEqual(t, profiles[0].Block(1, 3).From, profiles[1].Block(1, 3).From)
	require.Contains(t, profiles[3].Block(1, 1).Arguments(1), "--duration")

	profiles, err = readProfiles(table, "far,swarm")
	require.NoError(t, err)
	require.Equal(t, []Profile{{"far", 1, false, false}, {"swarm", 1, false, false}}, profiles)

	_, err = readProfiles(table, "objects")
	require.ErrorIs(t, err, ErrNoProfile)
}

func TestASmallBlockIsNoFailure(t *testing.T) {
	const vacuous = `{"oracle": "not-vacuous", "campaign": true}`
	outcome, err := Read([]byte(`{"failed": [` + vacuous + `]}`))
	require.NoError(t, err)
	require.Nil(t, outcome.Failure)

	outcome, err = Read([]byte(`{"failed": [` + vacuous + `, {"oracle": "liveness", "message": "stuck\nstacks"}]}`))
	require.NoError(t, err)
	require.Equal(t, "stuck", outcome.Failure.Message)
}
