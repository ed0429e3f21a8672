package overview

import (
	"testing"

	"github.com/stretchr/testify/require"

	"lockd/internal/product/clusterversion"
	"lockd/raft"
	"lockd/server"
)

func TestOnlyAnOldBinaryIsBlamed(t *testing.T) {
	leader := func(members ...server.Progress) server.Inspected {
		return server.Inspected{Node: raft.Status{ID: 1, Role: raft.Leader}, Version: 5, Supports: 9, Members: members}
	}
	const notInForce = "it needs cluster version 7, which is not yet in force"
	const silent = notInForce + ", because member 3 has not been heard from: start it or remove it"
	const old = "it needs a newer binary on member 2: upgrade it or remove it"
	for name, test := range map[string]struct {
		statuses Statuses
		says     string
	}{
		"never heard":       {Statuses{leader(server.Progress{Member: 3})}, silent},
		"heard, then gone":  {Statuses{leader(server.Progress{Member: 3, Supports: 9})}, silent},
		"presumed alive":    {Statuses{leader(server.Progress{Member: 3, Active: true})}, silent},
		"up, but cut off":   {Statuses{leader(server.Progress{Member: 3}), {Node: raft.Status{ID: 3}, Supports: 9}}, silent},
		"new enough for it": {Statuses{leader(server.Progress{Member: 2, Supports: 7, Active: true}, server.Progress{Member: 3})}, silent},
		"only a follower":   {Statuses{{Node: raft.Status{ID: 2}, Supports: 9, Unreached: []server.Unreached{{Member: 3}}}}, silent},
		"old":               {Statuses{leader(server.Progress{Member: 2, Supports: 5, Active: true})}, old},
		"old and silent": {
			Statuses{leader(server.Progress{Member: 2, Supports: 5, Active: true}, server.Progress{Member: 3})},
			old + ". Also, member 3 has not been heard from: start it or remove it",
		},
		"nothing known": {nil, notInForce + ": try again, and see lockd status if that lasts"},
	} {
		require.Equal(t, test.says, clusterversion.Explain("it", 7, test.statuses.Binaries()), name)
	}
}
