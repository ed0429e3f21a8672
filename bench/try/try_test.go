package try

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"

	"lockd/bench/internal/servers"
	"lockd/bench/service"
	"lockd/fence"
)

func TestWrongLocksAreDescribed(t *testing.T) {
	needBinaries(t)
	for flaw, want := range map[string]struct {
		no, words string
		proxied   bool
	}{
		"none":                {"unguarded", "lockd's too", true},
		"no-expiry":           {"crash", "lacks an expiry", false},
		"no-renewal":          {"renewal unguarded", "its lease is not renewed", false},
		"release-by-name":     {"late-unlock unguarded", "around the late unlock", false},
		"restarting-counter":  {"unguarded tokens", "one counter that survives restarts", false},
		"local":               {"exclusion unguarded", "the lock may be local to a process", false},
		"late-expiry":         {"crash network unguarded", "an expiry", true},
		"late-token":          {"unguarded tokens", "in the same atomic step as the grant", true},
		"release-after-check": {"late-unlock network unguarded", "around the late unlock", true},
	} {
		t.Run(flaw, func(t *testing.T) {
			redis := start(t, servers.Installed(service.Redis))
			t.Parallel()
			driver := fmt.Sprintf("/usr/bin/python3 ../../bench/try/testdata/wrong.py %s redis://%s", flaw, redis.Endpoints[0])
			flags := []string{seed(0), crashing(t, redis)}
			if want.proxied {
				flags = append(flags, proxying(redis.Endpoints...)...)
			}
			answers, output := try(t, driver, flags...)
			t.Log(output)
			require.Equal(t, want.no, with(answers, "no"))
			require.Contains(t, strings.Join(strings.Fields(output), " "), want.words)
		})
	}
}

func TestTheClientsOfLockdRaiseNoAlarmOnBusyCores(t *testing.T) {
	needBinaries(t)
	system, err := service.Lockd(t.Context(), t.TempDir())
	require.NoError(t, err)
	saturateCores(t)
	runs := map[string]func(t *testing.T, seedFlag string){}
	for language, driver := range map[string]string{
		"go":         filepath.Join(*binaries, "lockd") + " %[1]s",
		"python":     "LOCKD_URLS=http://%[2]s python3 ../../clients/python/driver.py",
		"typescript": "LOCKD_URLS=http://%[2]s node ../../clients/typescript/driver.mjs",
	} {
		cluster, err := system.Start(t.Context(), t.TempDir(), service.Timing{})
		require.NoError(t, err)
		t.Cleanup(cluster.Stop)
		runs[language] = func(t *testing.T, seedFlag string) {
			t.Parallel()
			command := fmt.Sprintf(driver, strings.Join(cluster.Endpoints(), " "), strings.Join(cluster.HTTPEndpoints(), ",http://"))
			crash := fault(t, func() { assert.NoError(t, servers.Crash(t.Context(), cluster)) })
			flags := append(proxying(slices.Concat(cluster.Endpoints(), cluster.HTTPEndpoints())...), crash, "--duration=200s", seedFlag)
			answers, output := try(t, command, flags...)
			t.Log(output)
			require.Equal(t, "unguarded", with(answers, "no"))
			require.Empty(t, with(answers, "not tested"))
		}
	}
	// The languages begin each seed together. One that ran ahead would restart its servers while the others still start
	// dozens of drivers. Such a restart outlasts the lease, which leaves outage untested.
	for i := range *seeds {
		t.Run(seed(i), func(t *testing.T) {
			for language, run := range runs {
				t.Run(language, func(t *testing.T) { run(t, seed(i)) })
			}
		})
	}
}

func TestAGuardTakesTheRevisionsOfEtcd(t *testing.T) {
	needBinaries(t)
	etcd, err := clientv3.NewFromURLs(start(t, servers.Etcd).Endpoints)
	require.NoError(t, err)
	defer etcd.Close()
	ctx, guard, writes := t.Context(), fence.New(), 0
	write := func() error { writes++; return nil }
	lockAndLose := func() (guardedWrite func() error) {
		session, err := concurrency.NewSession(etcd)
		require.NoError(t, err)
		defer session.Close()
		mutex := concurrency.NewMutex(session, "report.doc")
		require.NoError(t, mutex.Lock(ctx))
		return func() error {
			token := fence.Token(mutex.Header().Revision) // of a concurrency.Mutex, after Lock
			return guard.Do(ctx, "report.doc", token, write)
		}
	}
	first := lockAndLose()
	require.NoError(t, first())
	require.NoError(t, lockAndLose()())
	require.ErrorIs(t, first(), fence.ErrStale)
	require.Equal(t, 2, writes)
}
