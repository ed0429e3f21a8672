package raft

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// newGroupWithOneSeed returns members that all have the same seed. Their clocks, disks and messages take the same time.
func newGroupWithOneSeed(size int, tune func(*Config)) *group {
	c := &group{nodes: make([]*Node, size), outputs: make([]Output, size)}
	for i := range c.nodes {
		config := DefaultConfig(ID(i+1), uint64(i+1), 1)
		config.Random = rand.NewPCG(1, 2)
		if tune != nil {
			tune(&config)
		}
		c.nodes[i] = New(config, foundation(size), 0)
	}
	return c
}

// elect lets time pass until there is a leader, and returns how long that took.
func (c *group) elect(most time.Duration) (took time.Duration, elected bool) {
	for took < most {
		took = c.nodes[0].Deadline()
		for _, n := range c.nodes {
			took = min(took, n.Deadline())
		}
		for _, n := range c.nodes {
			n.Step(took, Timeout{})
		}
		c.settle()
		if slices.ContainsFunc(c.nodes, func(n *Node) bool { return n.Role() == Leader }) {
			return took, true
		}
	}
	return took, false
}

func TestMembersWithOneSeedWaitDifferentlyAfterFailedElections(t *testing.T) {
	timeoutOf := func(id ID) time.Duration {
		config, stored := testConfig(id, 0), foundation(3)
		config.Random, stored.Term = rand.NewPCG(1, 2), 10
		return New(config, stored, 0).randomizedTimeout
	}
	require.NotEqual(t, timeoutOf(1), timeoutOf(2))
}

// Members with one seed draw the same election timeouts. Without a remedy, each would vote for itself for ever.
func TestMembersWithOneSeedElectALeader(t *testing.T) {
	for _, size := range []int{2, 3, 4, 5, 7} {
		took, elected := newGroupWithOneSeed(size, nil).elect(time.Minute)
		require.True(t, elected, "%d members", size)
		require.Less(t, took, 5*time.Second, "%d members", size)
	}
}

func TestNewNamesWhatIsWrongWithAConfig(t *testing.T) {
	for sentence, spoil := range map[string]func(*Config){
		"raft: zero is no member: Config.ID is missing":                                                         func(c *Config) { c.ID = 0 },
		"raft: Config.Random is missing: each member draws from a source of its own, seeded anew at each start": func(c *Config) { c.Random = nil },
		"raft: a heartbeat of 1s does not fit into an election timeout of 300ms":                                func(c *Config) { c.Heartbeat = time.Second },
		"raft: no clock drifts by 0 parts in a million: Config.Drift is 1000 by default":                        func(c *Config) { c.Drift = 0 },
		"raft: Config.ChunkBytes is 0, and must be at least 1: DefaultConfig has a value":                       func(c *Config) { c.ChunkBytes = 0 },
		"raft: Config.MaxInflightBytes is 0, and must be at least 65536: DefaultConfig has a value":             func(c *Config) { c.MaxInflightBytes = 0 },
	} {
		config := DefaultConfig(1, 1, 1)
		New(config, foundation(3), 0)
		spoil(&config)
		require.PanicsWithValue(t, sentence, func() { New(config, foundation(3), 0) })
	}
}

// A program that does not use incarnations sets all of them to zero.
func TestIncarnationsMayAllBeZero(t *testing.T) {
	stored := foundation(1)
	stored.Snapshot.Membership.Members[0].Incarnation = 0
	n := New(DefaultConfig(1, 0, 1), stored, 0)
	(&group{nodes: []*Node{n}, outputs: make([]Output, 1)}).elect(time.Second)
	require.Equal(t, Leader, n.Role())
}
