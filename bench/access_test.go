package main

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"lockd/bench/service"
)

// Otherwise the benchmark would compare three clusters without rules, and meet its target.
func TestTheClusterWithRulesEnforcesThemOnEachKindOfClient(t *testing.T) {
	b, ctx := &bench{options: &options{clients: 2, limit: time.Hour}, folder: t.TempDir()}, t.Context()
	lockd, err := service.Lockd(ctx, b.folder)
	require.NoError(t, err)
	access := comparisons[slices.IndexFunc(comparisons, func(c comparison) bool { return c.name == "access" })]
	system, err := access.variants[2].system(b, lockd.WithServers(1))
	require.NoError(t, err)
	c, err := b.startOne(ctx, system, service.Timing{})
	require.NoError(t, err)
	defer c.Stop()
	require.Equal(t, ruled, c.System.Name)
	require.Greater(t, len(c.Credential(1).Text), 1000, "as long as a real JWT")
	require.NoError(t, accessRoute.await(ctx, c))

	for _, open := range []opener{goSessions, accessRoute.open} { // the libraries call the same route
		group, err := open(ctx, c, b.clients)
		require.NoError(t, err)
		require.ErrorContains(t, group.Sessions[1].Mutex("team-02/a").Lock(ctx), "team-01:worker-1 lacks the right")
		require.NoError(t, group.Sessions[1].Mutex("team-01/a").Lock(ctx))
		group.Close()
	}
}
