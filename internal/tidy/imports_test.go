package tidy

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/tools/go/packages"
)

// allowedImports says which of the project's packages each one may import. Imports point downwards, and a checker never
// imports what it checks. Nil: any package.
var allowedImports = map[string][]string{
	"lockd/raft":                        {},
	"lockd/lockfsm":                     {},
	"lockd/fence":                       {},
	"lockd/fence/sqlfence":              {"lockd/fence"},
	"lockd/fence/objectfence":           {"lockd/fence", "lockd/internal/backoff"},
	"lockd/fence/objectfence/storetest": {"lockd/fence/objectfence"},
	"lockd/fence/grpcfence":             {"lockd/fence"},
	"lockd/fence/jobfence":              {"lockd/client", "lockd/fence", "lockd/fence/objectfence", "lockd/fence/sqlfence"},
	"lockd/fence/jobfence/pgqueue":      {"lockd/fence/jobfence"},
	"lockd/fence/jobfence/queuetest":    {"lockd/fence/jobfence"},
	"lockd/server":                      {"lockd/raft", "lockd/lockfsm"},
	"lockd/client/session":              {"lockd/lockfsm"},
	"lockd/wal":                         {"lockd/raft", "lockd/internal/uring"},
	"lockd/wal/waltest":                 {"lockd/wal"},
	"lockd/wire":                        {"lockd/raft", "lockd/lockfsm", "lockd/server", "lockd/wire/lockdv1"},
	"lockd/wire/lockdv1":                {},
	"lockd/transport": {"lockd/raft", "lockd/lockfsm", "lockd/server", "lockd/wire", "lockd/wire/lockdv1", "lockd/internal/socket",
		"lockd/internal/spelling", "lockd/internal/poller", "lockd/internal/connlimit"},
	"lockd/daemon": {"lockd/internal/firstsnapshot", "lockd/internal/logqueue", "lockd/raft", "lockd/lockfsm", "lockd/server", "lockd/wal", "lockd/wire", "lockd/wire/lockdv1", "lockd/transport",
		"lockd/internal/connlimit", "lockd/internal/boottime"},
	"lockd/client": {"lockd/lockfsm", "lockd/client/session", "lockd/server", "lockd/wire", "lockd/wire/lockdv1", "lockd/internal/boottime",
		"lockd/internal/certificates", "lockd/internal/socket"},
	"lockd/linearizability": {},
	"lockd/schedule":        {},
	"lockd/explore":         {"lockd/raft"},
	"lockd/sim/draw":        {},
	"lockd/sim/agenda":      {"lockd/sim/draw"},
	"lockd/sim/disk":        {"lockd/wal"},
	"lockd/sim": {"lockd/internal/firstsnapshot", "lockd/raft", "lockd/lockfsm", "lockd/server", "lockd/wal", "lockd/sim/agenda", "lockd/sim/disk", "lockd/sim/draw", "lockd/wire",
		"lockd/wire/lockdv1", "lockd/client/session", "lockd/linearizability", "lockd/schedule"},
	"lockd/sim/coroutine": {},
	"lockd/sim/objectstore": {"lockd/sim", "lockd/sim/agenda", "lockd/sim/coroutine", "lockd/sim/draw", "lockd/schedule", "lockd/fence", "lockd/fence/objectfence",
		"lockd/internal/backoff"},
	"lockd/sim/exhibits": {"lockd/sim", "lockd/sim/agenda", "lockd/sim/coroutine", "lockd/sim/draw", "lockd/sim/objectstore", "lockd/schedule",
		"lockd/linearizability", "lockd/fence", "lockd/fence/objectfence", "lockd/internal/backoff"},
	"lockd/cmd/lockd": {"lockd/internal/memory", "lockd/internal/smallfile", "lockd/internal/logqueue", "lockd/client", "lockd/daemon", "lockd/lockfsm", "lockd/raft", "lockd/server", "lockd/wal", "lockd/wire", "lockd/wire/lockdv1",
		"lockd/internal/atomicfile", "lockd/internal/boottime", "lockd/internal/certificates", "lockd/internal/plaintext", "lockd/internal/processors", "lockd/internal/signals", "lockd/internal/spelling",
		"lockd/internal/release", "lockd/internal/supervise"},
	"lockd/cmd/chaos":                nil,
	"lockd/trials":                   {"lockd/client", "lockd/fence", "lockd/raft", "lockd/server", "lockd/linearizability", "lockd/schedule", "lockd/internal/freeport"},
	"lockd/cluster":                  {"lockd/trials"},
	"lockd/internal/misuse":          {"lockd/client", "lockd/lockfsm", "lockd/server", "lockd/trials", "lockd/wire", "lockd/wire/lockdv1"},
	"lockd/internal/firstsnapshot":   {"lockd/lockfsm", "lockd/raft"},
	"lockd/internal/memory":          {},
	"lockd/internal/exitcode":        {"lockd/sim"},
	"lockd/internal/campaign":        {"lockd/sim", "lockd/sim/objectstore", "lockd/schedule", "lockd/internal/exitcode"},
	"lockd/internal/mutation":        {"lockd/internal/campaign", "lockd/internal/exitcode", "lockd/internal/atomicfile", "lockd/internal/smallfile"},
	"lockd/internal/release":         {},
	"lockd/internal/fieldtest":       {},
	"lockd/internal/calltest":        {"lockd/raft", "lockd/lockfsm", "lockd/server", "lockd/internal/fieldtest"},
	"lockd/internal/signals":         {},
	"lockd/internal/supervise":       {"lockd/internal/boottime", "lockd/internal/signals"},
	"lockd/internal/tidy":            {},
	"lockd/internal/atomicfile":      {},
	"lockd/internal/boottime":        {},
	"lockd/internal/certificates":    {"lockd/internal/smallfile"},
	"lockd/internal/certtest":        {},
	"lockd/internal/compat":          {"lockd/internal/freeport"},
	"lockd/internal/compat/baseline": {"lockd/internal/compat"},
	"lockd/internal/freeport":        {},
	"lockd/internal/lockdtest":       {"lockd/client", "lockd/daemon", "lockd/raft", "lockd/internal/freeport"},
	"lockd/internal/logqueue":        {"lockd/internal/signals"},
	"lockd/internal/backoff":         {},
	"lockd/internal/marktest":        {"lockd/fence"},
	"lockd/internal/sqltest":         {"lockd/internal/freeport"},
	"lockd/internal/testtune":        {},
	"lockd/internal/connlimit":       {},
	"lockd/internal/socket":          {},
	"lockd/internal/plaintext":       {},
	"lockd/internal/smallfile":       {},
	"lockd/internal/poller":          {"lockd/internal/uring"},
	"lockd/internal/uring":           {},
	"lockd/internal/processors":      {},
	"lockd/internal/spelling":        {},
	"lockd/examples/shared-file":     {"lockd/client", "lockd/fence"},
}

func TestImportsPointDownwards(t *testing.T) {
	loaded, err := packages.Load(&packages.Config{Mode: packages.NeedName | packages.NeedImports}, "lockd/...")
	require.NoError(t, err)
	for _, p := range loaded {
		allowed, known := allowedImports[p.PkgPath]
		require.True(t, known, "%s has no row in allowedImports: add it, and to ARCHITECTURE.md", p.PkgPath)
		for _, path := range slices.Sorted(maps.Keys(p.Imports)) {
			if strings.HasPrefix(path, "lockd/") && allowed != nil {
				require.Contains(t, allowed, path, "%s must not import %s", p.PkgPath, path)
			}
		}
	}
}

// TestNames forbids package names under which anything can hide, and tests that wait for time to pass.
func TestNames(t *testing.T) {
	const root = "../.."
	require.NoError(t, filepath.WalkDir(root, func(path string, entry os.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() {
			if entry.Name() == "node_modules" || entry.Name() == ".git" {
				return filepath.SkipDir // not part of this project
			}
			require.NotContains(t, []string{"util", "utils", "common", "types", "core", "manager"}, entry.Name(), path)
			return nil
		}
		if strings.HasSuffix(path, "_test.go") {
			source, err := os.ReadFile(path)
			require.NoError(t, err)
			require.NotContains(t, string(source), "time."+"Sleep(", "%s waits for time to pass instead of for a condition", path)
		}
		return nil
	}))
}
