package daemon_test

import (
	"context"
	"crypto/tls"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"lockd/client"
	"lockd/internal/daemon"
	"lockd/internal/testkit/lockdtest"
	"lockd/raft"
)

// orchestrated returns members that wait for Init and join by themselves, and a client of them.
func orchestrated(t *testing.T, size int) (*cluster, *client.Client) {
	c := newCluster(t, 0)
	c.Server = lockdtest.New(t, size, func(config *daemon.Config) { config.AwaitInit, config.AutoJoin = true, true }).StartAll()
	user := c.Client()
	return c, user
}

func (c *cluster) awaitNotReady(id raft.ID, why string) {
	await(c.t, func() bool {
		err := c.Nodes[id].Ready(context.Background())
		return err != nil && strings.Contains(err.Error(), why)
	})
}

func voters(t *testing.T, c *cluster, user *client.Client, at raft.ID) map[raft.ID]uint64 {
	seen, err := user.Status(within(t), c.Configs[at].ClientAddress)
	require.NoError(t, err)
	incarnations := map[raft.ID]uint64{}
	for _, m := range seen.Node.Membership.Members {
		incarnations[m.ID] = m.Incarnation
	}
	return incarnations
}

func TestEmptyMembersWaitForInit(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, user := orchestrated(t, 3)
		for round, above := range []uint64{0, 35} {
			for id := range c.Members {
				c.awaitNotReady(id, "wait for lockd init")
			}
			for range 2 { // the second call changes nothing
				last, err := user.Init(within(t), above)
				require.NoError(t, err)
				require.GreaterOrEqual(t, last, above)
			}
			require.NoError(t, user.Do(within(t), "job", func(ctx context.Context) error {
				require.Equal(t, round == 0, client.Token(ctx) == 1)
				return nil
			}))
			for id := range c.Members {
				c.StopMember(id)
				c.Wipe(id)
			}
			c.StartAll()
			user = c.Client()
		}
	})
}

// The clients for Python and TypeScript give up on a call after a second, so a later answer would not reach them.
func TestAHoldLearnsAtOnceThatTheClusterIsNotFormed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, _ := orchestrated(t, 3)
		c.awaitNotReady(1, "wait for lockd init")
		began := time.Now()
		require.Contains(t, c.post(1, "/v1/hold", `{"name": "a"}`).Message, "wait for lockd init")
		require.Contains(t, c.post(1, "/v2/hold", `{"tickets": [{"name": "a"}]}`).Message, "wait for lockd init")
		require.Less(t, time.Since(began), time.Second)
	})
}

func TestEmptiedMembersReplaceThemselves(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, user := orchestrated(t, 5)
		_, err := user.Init(within(t), 0)
		require.NoError(t, err)
		held, err := user.Locks().Lock(within(t), "job")
		require.NoError(t, err)
		for _, id := range []raft.ID{1, 2} {
			c.awaitReady(id)
			c.StopMember(id)
			c.Wipe(id)
		}
		c.StartAll()
		for _, id := range []raft.ID{1, 2} {
			c.awaitReady(id)
			require.Equal(t, c.Nodes[id].Incarnation(), voters(t, c, user, id)[id], "it is ready only when it votes")
		}
		await(t, func() bool { return len(voters(t, c, user, 3)) == 5 })
		require.True(t, held.Held())
		require.NoError(t, held.Unlock(within(t)))
	})
}

func TestANewMemberJoinsByItselfIfTheClusterAllowsIt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		for allowed, outcome := range map[bool]string{true: "cluster joined", false: "member 2 is unknown to the cluster"} {
			c := newCluster(t, 0)
			c.Server = lockdtest.New(t, 1, func(config *daemon.Config) { config.AutoJoin = allowed }).StartAll()
			c.awaitReady(1)
			m := c.NewLayout(2)
			config := c.Place(c.Configs[1], m)
			config.AutoJoin, config.Members = true, maps.Clone(c.Members)
			config.Members[2] = m.Peer
			c.Configs[2] = config
			c.StartMember(2)
			if !allowed {
				c.awaitLog(1, outcome)
				continue
			}
			c.awaitLog(2, outcome)
			c.awaitReady(2)
			user := c.Client()
			require.Equal(t, []raft.ID{1, 2}, slices.Sorted(maps.Keys(voters(t, c, user, 2))))
		}
	})
}

func TestSettingsThatContradictOrchestrationAreRefused(t *testing.T) {
	for says, change := range map[string]func(*daemon.Config){
		"needs TLS":                         func(c *daemon.Config) { c.Members = map[raft.ID]string{1: "192.0.2.1:7401"} },
		"unless they listen on loopback":    func(c *daemon.Config) { c.PeerAddress = "192.0.2.1:7401" },
		"TLS with certificates":             func(c *daemon.Config) { c.PeerAddress, c.PeerTLS = "192.0.2.1:7401", &tls.Config{} },
		"at which the others can reach":     func(c *daemon.Config) { c.Members = map[raft.ID]string{1: "0.0.0.0:7401"} },
		"join and auto-join exclude":        func(c *daemon.Config) { c.Join = true },
		"pass the token to lockd init --ab": func(c *daemon.Config) { c.Above = 35 },
	} {
		config := daemon.Config{
			Member: 1, Members: map[raft.ID]string{1: "127.0.0.1:1"}, ClientAddress: "127.0.0.1:0", Directory: t.TempDir(),
			AwaitInit: true, AutoJoin: true,
		}
		change(&config)
		_, err := daemon.Start(config)
		require.ErrorContains(t, err, says)
	}
}
