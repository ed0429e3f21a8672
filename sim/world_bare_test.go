package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"lockd/schedule"
)

func TestARunOfBareNodesIsReproducedByItsSchedule(t *testing.T) {
	for seed := range uint64(20) {
		config := Config{Seed: seed, Profile: Raft, Members: 1 + int(seed)%7, Clients: 1, Duration: 10 * time.Minute, Record: true}
		drawn := Run(config)
		require.Equal(t, Pass, drawn.Verdict, "seed %d: %s: %s", seed, drawn.Oracle, drawn.Message)
		config.Schedule = &schedule.Schedule{
			Seed: seed, Profile: Raft, Nodes: config.Members, Clients: 1, Duration: schedule.Duration(config.Duration), Faults: drawn.Strikes,
		}
		require.NoError(t, CheckSchedule(*config.Schedule))
		require.Equal(t, drawn.Hash, Run(config).Hash, "seed %d", seed)
	}
}

func TestBareNodesHaveNoFaultsOfClients(t *testing.T) {
	s := schedule.Schedule{Profile: Raft, Faults: []schedule.Strike{{Fault: schedule.ClientCrash, Number: 1}}}
	require.ErrorContains(t, CheckSchedule(s), "client-crash: the profile raft has no such fault")
}
