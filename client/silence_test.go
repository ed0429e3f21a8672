package client_test

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"lockd/client"
	"lockd/internal/harness/fixture"
	"lockd/internal/harness/lockdtest"
	"lockd/raft"
)

func connectTo(t *testing.T, cluster *lockdtest.Server, endpoints []string, options ...client.Option) *client.Client {
	c, err := client.New(endpoints, append([]client.Option{client.WithDialer(cluster.Dial)}, options...)...)
	require.NoError(t, err)
	t.Cleanup(func() { _ = c.Close() })
	return c
}

// silence cuts a member off from everybody, without an end to any connection.
func silence(t *testing.T, cluster *lockdtest.Server, member raft.ID) {
	silent, clients := cluster.Host(member), cluster.Network.Host("127.0.0.1")
	t.Cleanup(silent.Cut(clients))
	t.Cleanup(clients.Cut(silent))
	for other := range cluster.Members {
		if other != member {
			t.Cleanup(silent.Cut(cluster.Host(other)))
			t.Cleanup(cluster.Host(other).Cut(silent))
		}
	}
}

func TestALoneWaiterLeavesASilentLeaderWithinFiveSeconds(t *testing.T) {
	forEachChannel(t, func(t *testing.T, options []client.Option) {
		for ttl, leaderIsEndpoint := range map[time.Duration]bool{time.Minute: true, time.Hour: false} {
			t.Run(ttl.String(), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) { waitAtASilentLeader(t, ttl, leaderIsEndpoint, options) })
			})
		}
	})
}

func waitAtASilentLeader(t *testing.T, ttl time.Duration, leaderIsEndpoint bool, options []client.Option) {
	cluster := lockdtest.StartThree(t)
	leader := cluster.Leader()
	var endpoints []string
	for id := raft.ID(1); id <= 3; id++ {
		if id != leader || leaderIsEndpoint {
			endpoints = append(endpoints, cluster.Nodes[id].ClientAddress())
		}
	}
	_, err := cluster.Client().Grab(t.Context(), "app/a", client.GrabOptions{TTL: 2 * time.Second})
	require.NoError(t, err)
	locks, done := connectTo(t, cluster, endpoints, options...).Locks(client.TTL(ttl)), make(chan error)
	go func() { done <- locks.Do(t.Context(), "app/a", noWork) }()
	<-time.After(100 * time.Millisecond)
	silence(t, cluster, leader)
	began := time.Now()
	require.NoError(t, <-done)
	require.Less(t, time.Since(began), 5*time.Second)
}

func TestAReleaseLeavesASilentConnectionWithinFiveSeconds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := lockdtest.StartThree(t)
		lock, err := cluster.Client().Locks(client.TTL(time.Hour)).Lock(t.Context(), "a")
		require.NoError(t, err)
		leader, host := cluster.Nodes[cluster.Leader()].ClientAddress(), cluster.Network.Host("127.0.0.1")
		synctest.Wait()
		remote, i := host.Connections(), -1
		host.Sever(true, func() bool { i++; return remote[i].String() == leader })
		began := time.Now()
		require.NoError(t, lock.Unlock(t.Context()))
		require.Less(t, time.Since(began), 5*time.Second)
	})
}

func TestAMemberThatHasBecomeSlowIsNotDroppedAgainAndAgain(t *testing.T) {
	forEachChannel(t, func(t *testing.T, options []client.Option) {
		synctest.Test(t, func(t *testing.T) {
			cluster := lockdtest.Start(t)
			block(t, cluster.Client())
			var log fixture.Buffer
			logger := client.WithLogger(slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelDebug})))
			c := connectTo(t, cluster, cluster.Endpoints(), append([]client.Option{logger}, options...)...)
			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
			defer cancel()
			time.AfterFunc(time.Second, func() { cluster.Host(1).Delay(cluster.Network.Host("127.0.0.1"), 1200*time.Millisecond) })
			require.ErrorIs(t, c.Locks(client.TTL(time.Hour)).Do(ctx, "app/a", noWork), context.DeadlineExceeded)
			require.LessOrEqual(t, strings.Count(log.String(), "connection ended"), 1, log.String())
		})
	})
}

func TestWatchesLeaveAMemberThatAWaiterHasFoundSilent(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := lockdtest.StartThree(t)
		leader := cluster.Leader()
		_, err := cluster.Client().Grab(t.Context(), "app/a", client.GrabOptions{TTL: 2 * time.Second})
		require.NoError(t, err)
		c := connectTo(t, cluster, []string{cluster.Nodes[leader].ClientAddress(), cluster.Nodes[leader%3+1].ClientAddress()})
		go c.Locks(client.TTL(time.Hour)).Do(t.Context(), "app/a", noWork)
		<-time.After(100 * time.Millisecond)
		var silentSince time.Time
		for event, err := range c.Watch(t.Context(), "app/a") {
			require.NoError(t, err)
			if silentSince.IsZero() {
				silence(t, cluster, leader)
				silentSince = time.Now()
			} else if event.Kind == client.EventGranted {
				break
			}
		}
		require.Less(t, time.Since(silentSince), 5*time.Second)
	})
}
