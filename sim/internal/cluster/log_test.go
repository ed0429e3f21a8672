package cluster

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"lockd/raft"
)

// A leader steps down if its disk takes half an election timeout for a record. That is no election forced by others,
// and a slow disk of a follower does not count.
func TestSlowDisksOfLeadersAreCounted(t *testing.T) {
	r := newRun()
	r.runFor(t, 5*time.Second)
	at := slices.IndexFunc(r.adders, func(a *adder) bool { return a.node.Role() == raft.Leader })
	leader, follower := r.adders[at].Member, r.adders[(at+1)%len(r.adders)].Member
	for _, m := range []*Member{leader, follower} {
		m.queuedSince, m.syncEnds = r.Now(), r.Now()+leader.election/4
		m.noteStall()
		require.Zero(t, r.cluster.LeaderStalls())
	}
	follower.syncEnds = r.Now() + leader.election/2
	follower.noteStall()
	require.Zero(t, r.cluster.LeaderStalls())
	leader.syncEnds = r.Now() + leader.election/2
	leader.noteStall()
	require.Equal(t, 1, r.cluster.LeaderStalls())
}
