//go:build unix

package compat

import (
	"context"
	"fmt"
	"net/http"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"lockd/internal/harness/testbed"
	"lockd/lockfsm"
	"lockd/trials"
)

func TestReleasedBinaryIsUpgradedUnderLoadAndThenRevokes(t *testing.T) {
	forEachBinary(t, func(t *testing.T, released build) {
		current := currentBuild(t)
		members := startMixed(t, threeOf(released))
		c := members.through(current)
		holders := map[string]*holder{"old": startHolder(t, members.through(released), "old"), "new": startHolder(t, c, "new")}
		tokens := map[string]string{"old": holders["old"].token(), "new": holders["new"].token()}
		traffic := startTraffic(t, members)

		for _, next := range members.Members {
			for _, leader := range members.Members {
				members.makeLeader(c, leader)
				traffic.awaitGrants(t)
				if !canRevoke(released) {
					requireRefusals(t, members, released, next.ID-1, tokens["old"])
				}
			}
			members.upgrade(next, current)
		}
		_, err := c.awaitNewestVersion()
		require.NoError(t, err)
		traffic.finish(t)

		for name, h := range holders {
			succeed(t, c.client("check", name, tokens[name]))
			succeed(t, c.client("revoke", name, "--reason", "upgraded"))
			require.Equal(t, exitLost, h.ExitCode())
		}
		overdue := c.client("lock", "--ttl", "5s", "--at-most", "1s", "limited", "--", "sleep", "60")
		said, _ := overdue.CombinedOutput()
		require.Equal(t, exitLost, overdue.ProcessState.ExitCode(), "%s", said)
		for _, n := range members.Members {
			require.Empty(t, n.Deaths())
		}
	})
}

// The other two members keep the cluster version at that of the release.
func TestReleasedBinaryCanBeInstalledAgain(t *testing.T) {
	forEachBinary(t, func(t *testing.T, released build) {
		members := startMixed(t, threeOf(released))
		traffic, changed := startTraffic(t, members), members.Members[0]
		for _, next := range []build{currentBuild(t), released, currentBuild(t)} {
			members.upgrade(changed, next)
			members.makeLeader(members.through(currentBuild(t)), changed)
			traffic.awaitGrants(t)
		}
		traffic.finish(t)
		require.Empty(t, changed.Deaths())
	})
}

// Releases before 0.7.0 ignore the number of the last record that this tree saves at a stop, and leave it outdated or
// erase it. If that looked like a loss on all members, the cluster would never serve again.
func TestReleasedBinaryInBetweenLetsNobodyAbstain(t *testing.T) {
	directory := releasedBinaries(t)
	forEachRelease(t, func(t *testing.T, r release, f facts) {
		current, released := currentBuild(t), build{directory: filepath.Join(directory, string(r))}
		members := startMixed(t, threeOf(released))
		traffic := startTraffic(t, members)
		for _, m := range members.Members { // one at a time, or the cluster version would rise
			for _, next := range []build{current, released} {
				members.upgrade(m, next)
				traffic.awaitGrants(t)
			}
		}
		traffic.finish(t)

		builds := []build{current}
		if f.ClusterVersion == int(lockfsm.Newest) { // otherwise the release can't run the upgraded cluster
			builds = append(builds, released, current)
		}
		for _, next := range builds {
			for _, m := range members.Members {
				m.Terminate()
				<-m.Ended()
			}
			for _, m := range members.Members {
				m.Restart(next.lockd())
			}
			for _, m := range members.Members {
				m.AwaitReady()
				require.NotContains(t, m.Logged(), "abstains")
			}
		}
	})
}

func canRevoke(released build) bool {
	version := filepath.Base(released.directory)
	return version != "0.1.0" && version != "0.2.0"
}

// requireRefusals checks that nobody revokes a lock or grants one with a maximum time, and that commands and upgraded
// members say why.
func requireRefusals(t *testing.T, members mixedCluster, released build, upgraded int, token string) {
	c := members.through(currentBuild(t))
	for _, words := range [][]string{
		{"revoke", "old", "--reason", "too early"},
		{"lock", "--at-most", "1s", "limited", "--", "true"},
	} {
		_, err := output(c.client(words[0], words[1:]...))
		assert.ErrorContains(t, err, "needs a newer binary on member")
	}
	oldestLeads := filepath.Base(released.directory) == "0.1.0" && leaderOf(t, c) > upgraded
	for _, n := range members.Members[:upgraded] {
		for path, body := range map[string]string{
			"/v2/revoke": fmt.Sprintf(`{"name": "old", "token": %q}`, token),
			"/v2/hold":   `{"tickets": [{"name": "limited", "atMostMs": 1000}]}`,
		} {
			_, text, err := request(http.MethodPost, "http://"+n.HTTP+path, body)
			require.NoError(t, err)
			if path == "/v2/revoke" && oldestLeads {
				assert.Contains(t, text, "404 page not found") // the leader's own answer, which a follower passes on
				continue
			}
			assert.Contains(t, text, "upgrade it", path)
		}
	}
	succeed(t, c.client("check", "old", token))
}

// traffic is clients that contend for a few locks without a pause.
type traffic struct {
	*testbed.Load
	history *trials.History
}

func startTraffic(t *testing.T, members mixedCluster) traffic {
	const clients, locks = 8, 3
	running := traffic{testbed.NewLoad(t.Context()), trials.NewHistory()}
	for number := range clients {
		session, err := members.connect().NewSession(t.Context(), holderTTL)
		require.NoError(t, err)
		mutex := session.Mutex("shared/" + strconv.Itoa(number%locks))
		running.Go(func(ctx context.Context) error {
			if err := mutex.Lock(ctx); err != nil {
				return err
			}
			hold := trials.Hold{Lock: mutex.Name(), Client: number, Token: mutex.Token(), Place: mutex.Place()}
			hold.Granted = running.history.Now()
			hold.Released = running.history.Now()
			hold.Trouble = mutex.Unlock(context.WithoutCancel(ctx))
			running.history.Add(hold)
			return nil
		})
	}
	return running
}

func (r traffic) awaitGrants(t *testing.T) {
	enough := r.history.Grants() + 100
	require.Eventually(t, func() bool { return r.history.Grants() >= enough || r.Err() != nil }, time.Minute, pollInterval)
	require.NoError(t, r.Err())
}

func (r traffic) finish(t *testing.T) {
	r.awaitGrants(t)
	r.Stop()
	require.NoError(t, r.Wait())
	verdict := r.history.Judge()
	require.Empty(t, verdict.Violations)
	t.Logf("%d grants", verdict.Grants)
}
