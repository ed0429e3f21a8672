//go:build unix

// Package recipes_test runs the recipes of docs/use/transactions.md with their frameworks, and stops their holders.
//
// RECIPES_PYTHON names an interpreter with the frameworks, and RECIPES_NODE_MODULES a directory with pg and lockd.
// .ci/run transactions sets both.
package recipes_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"lockd/internal/harness/fixture"
	"lockd/internal/harness/lockdtest"
)

const deposits = 1000

type recipe struct {
	heading string
	server  *server
	driver  string // of Python; empty for Node
}

var recipes = []recipe{
	{"Django", postgres, "psycopg2"},
	{"Django", mysql, "pymysql"},
	{"Django with ATOMIC_REQUESTS", postgres, "psycopg2"},
	{"Django with ATOMIC_REQUESTS", mysql, "pymysql"},
	{"SQLAlchemy", postgres, "psycopg2"},
	{"SQLAlchemy", mysql, "pymysql"},
	{"SQLAlchemy with asyncio", postgres, "asyncpg"},
	{"SQLAlchemy with asyncio", mysql, "aiomysql"},
	{"Node with pg", postgres, ""},
}

var (
	guardCall = regexp.MustCompile(`(?m)^ .*(raise_mark|raiseMark).*\n`)
	forUpdate = regexp.MustCompile(`\.select_for_update\(\)|, with_for_update=True`)
)

func TestMain(m *testing.M) {
	defer fixture.StopDatabases()
	m.Run()
}

func TestRecipes(t *testing.T) {
	lockd := lockdtest.Start(t).Configs[1].HTTPAddress
	for _, r := range recipes {
		run := func(variant, code string, test func(*testing.T, *bank)) {
			t.Run(strings.Join([]string{r.heading, r.server.scheme, variant}, ","), func(t *testing.T) {
				t.Parallel()
				test(t, openBank(t, r, r.command(t, code), lockd))
			})
		}
		printed := r.code(t)
		plainRead := forUpdate.ReplaceAllString(printed, "") // FOR UPDATE would hide a guard that locks nothing
		run("as printed", printed, losesNone)
		run("unguarded", guardCall.ReplaceAllString(plainRead, ""), losesSome)
		if r.server == postgres && plainRead != printed {
			run("plain read", plainRead, losesNone)
		}
	}
}

func losesNone(t *testing.T, b *bank) {
	require.Equal(t, "stale", b.stopHolder("call"))
	require.Zero(t, lostDeposits(t, b))
}

func losesSome(t *testing.T, b *bank) { require.Positive(t, lostDeposits(t, b)) }

func lostDeposits(t *testing.T, b *bank) int {
	for i, moment := range []string{"read", "write", "commit"} {
		b.stopHolder(moment)
		b.depositUpTo(deposits * (i + 1) / 3)
	}
	lost := deposits - b.balance()
	t.Logf("%s: %d of %d deposits are lost", t.Name(), lost, deposits)
	return lost
}

// code returns the first block of code below the recipe's heading.
func (r recipe) code(t *testing.T) string {
	page, err := os.ReadFile("../../../docs/use/transactions.md")
	require.NoError(t, err)
	match := regexp.MustCompile("(?s)\n## " + r.heading + "\n.*?```\\w+\n(.*?)```").FindSubmatch(page)
	require.NotNil(t, match, r.heading)
	return string(match[1])
}

// command returns the command of a depositor that runs code, or skips the test.
func (r recipe) command(t *testing.T, code string) []string {
	directory := t.TempDir()
	if r.driver == "" {
		modules := os.Getenv("RECIPES_NODE_MODULES")
		skipUnless(t, modules != "", "RECIPES_NODE_MODULES is not set")
		require.NoError(t, os.Symlink(modules, filepath.Join(directory, "node_modules")))
		return []string{"node", "depositor.mjs", r.heading, fixture.WriteFile(t, directory, "recipe.mjs", []byte(code))}
	}
	python := os.Getenv("RECIPES_PYTHON")
	skipUnless(t, exec.Command(python, "-c", "import "+r.driver).Run() == nil, "no RECIPES_PYTHON with "+r.driver)
	return []string{python, "depositor.py", r.heading, fixture.WriteFile(t, directory, "recipe.py", []byte(code))}
}

func skipUnless(t *testing.T, condition bool, reason string) {
	if !condition {
		fmt.Fprintf(os.Stderr, "SKIPPED %s: %s\n", t.Name(), reason) // what Skip says is shown only with -v
		t.Skip(reason)
	}
}

// TestRaiseMark runs the tests of the Python call with the servers that they need.
func TestRaiseMark(t *testing.T) {
	python := os.Getenv("RECIPES_PYTHON")
	skipUnless(t, python != "", "RECIPES_PYTHON is not set")
	command := exec.Command(python, "-m", "unittest", "test_fence_transaction")
	command.Stderr = os.Stderr // it says which drivers are skipped
	command.Env = environment("LOCKD_TEST_POSTGRES="+postgres.Address(t), "LOCKD_TEST_MYSQL="+mysql.Address(t),
		"LOCKD_TEST_MARIADB="+fixture.MariaDB.Address(t))
	require.Zero(t, fixture.StartChild(t, command, patience).ExitCode())
}
