package main

import (
	"context"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"lockd/client"
	"lockd/cmd/lockd/internal/clitest"
	"lockd/cmd/lockd/internal/setup"
)

// These programs take the lock that their argument names. They run in the directory clients.
const (
	lockInPython     = "import sys; sys.path.insert(0, 'python'); import lockd\nwith lockd.lock(sys.argv[1]): pass"
	lockInTypeScript = `require("./typescript/dist/index.js").lock(process.argv[1]).then((lock) => lock.release())`
)

func TestOneVariableConnectsEveryClient(t *testing.T) {
	into := t.TempDir()
	succeed(t, "setup 127.0.0.1 --base-port "+strconv.Itoa(freeBasePort(t))+" --into "+into)
	succeed(t, "access add billing --into "+into)
	succeed(t, "access add video --secret --into "+into)
	prepare(t, "serve", "--config", filepath.Join(into, "member-1", setup.ConfigName), "--data", t.TempDir()).run()
	bootstrap(t, into)
	for team, identity := range map[string]string{"billing": "cert:billing", "video": "secret:video"} {
		moved := filepath.Join(t.TempDir(), "with space")
		require.NoError(t, os.Rename(filepath.Join(into, team), moved))
		config := filepath.Join(moved, setup.ConfigName)
		t.Setenv("LOCKD_CONFIG", config)
		require.Zero(t, lockd(os.Environ(), "list", "--timeout", deadline.String()).code)
		for language, lock := range map[string]func(*testing.T, string){
			"shell":      lockInShell,
			"go":         lockInGo,
			"python":     lockWith(*python, "-B", "-c", lockInPython),
			"typescript": lockWith("node", "--eval", lockInTypeScript),
		} {
			name := team + "/" + language
			t.Run(name, func(t *testing.T) {
				lock(t, name)
				require.Contains(t, lockd(os.Environ(), "history", name).out, identity)
			})
		}
	}
}

// freeBasePort returns the first of as many free ports in a row as a member has.
func freeBasePort(t *testing.T) int {
	for {
		free := clitest.FreeAddresses(t, setup.HTTPPortOffset+1)
		first, last := netip.MustParseAddrPort(free[0]).Port(), netip.MustParseAddrPort(free[setup.HTTPPortOffset]).Port()
		if last == first+setup.HTTPPortOffset {
			return int(first)
		}
	}
}

func lockInShell(t *testing.T, name string) {
	require.Equal(t, outcome{}, prepare(t, "lock", name, "--", "true").run().wait())
}

func lockInGo(t *testing.T, name string) {
	reached, err := client.FromEnvironment()
	require.NoError(t, err)
	defer reached.Close()
	require.NoError(t, reached.Locks().Do(within(t), name, func(context.Context) error { return nil }))
}

func lockWith(program string, arguments ...string) func(*testing.T, string) {
	return func(t *testing.T, name string) {
		if *python == "" {
			t.Skip("needs the flag -python, Node.js and clients/build npm")
		}
		command := exec.CommandContext(within(t), program, append(arguments, name)...)
		command.Dir = "../../clients"
		output, err := command.CombinedOutput()
		require.NoError(t, err, "%s", output)
		require.Empty(t, string(output))
	}
}
