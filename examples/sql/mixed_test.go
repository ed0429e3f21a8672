package main

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"lockd/fence"
	"lockd/fence/sqlfence"
	"lockd/internal/harness/fixture"
)

const release = "7dba1b7c" // 0.4.0

// worker is a process that reads tokens, one in a line. Under each it reads the document, writes it back one letter
// longer, and answers "committed" or "stale".
type worker struct {
	*fixture.Child
	tokens io.Writer
}

func (w worker) present(t *testing.T, token fence.Token) {
	_, err := fmt.Fprintln(w.tokens, token)
	require.NoError(t, err, "%s", &w.Errors)
}

func TestLanguagesAndReleasesShareARow(t *testing.T) {
	python := cmp.Or(os.Getenv("PYTHON"), "python3")
	needNode(t)
	need(t, "psycopg and pymysql for $PYTHON", python, "-c", "import psycopg, pymysql")
	need(t, "the commit of 0.4.0 (git fetch --unshallow)", "git", "cat-file", "-e", release)
	old := checkOutRelease(t)
	newGo, oldGo := buildWorker(t, ".", "raise.go"), buildWorker(t, old+"/examples/sql", "tx.go")

	eachServer(t, func(t *testing.T, d database, guard sqlfence.Guard) {
		const script = "testdata/mixed/mixed_worker.py"
		source := d.server.Source(d.server.Address(t))
		workers := map[string]worker{
			"Go":           d.startWorker(t, newGo, string(d.dialect), d.server.Driver, source),
			"Go 0.4.0":     d.startWorker(t, oldGo, string(d.dialect), d.server.Driver, source),
			"Python":       d.startWorker(t, "env", "PYTHONPATH=../../clients/python", python, "-B", script, "raise_mark"),
			"Python 0.4.0": d.startWorker(t, "env", "PYTHONPATH="+old+"/clients/python", python, "-B", script, "SQLGuard"),
			"Node":         d.startWorker(t, "node", nodeTests+"worker.mjs"),
		}
		commits := writeAtOnce(t, workers, earlier) + refuseEachOther(t, workers, later)
		var length int
		require.NoError(t, guard.DB.QueryRow("SELECT length(body) FROM document").Scan(&length))
		require.Equal(t, commits, length, "updates were lost")
		t.Logf("%d commits, none lost", commits)
	})
}

// writeAtOnce gives all workers the same token, so that only the lock on the mark's row keeps them apart.
func writeAtOnce(t *testing.T, workers map[string]worker, token fence.Token) (commits int) {
	for range 200 {
		for _, w := range workers {
			w.present(t, token)
		}
		for name, w := range workers {
			require.Equal(t, "committed", w.Line(), name)
			commits++
		}
	}
	return commits
}

// refuseEachOther has each worker raise the mark by one, after which all must find the token before it stale.
func refuseEachOther(t *testing.T, workers map[string]worker, token fence.Token) (commits int) {
	for name, holder := range workers {
		holder.present(t, token)
		require.Equal(t, "committed", holder.Line(), name)
		for lateName, late := range workers {
			late.present(t, token-1)
			require.Equal(t, "stale", late.Line(), "%s after %s", lateName, name)
		}
		token++
	}
	return len(workers)
}

// checkOutRelease returns a directory with the tree of the release, to which the workers are added.
func checkOutRelease(t *testing.T) string {
	tree := t.TempDir()
	output, err := exec.Command("sh", "-c", `git -C ../.. archive "$0" | tar -xC "$1"`, release, tree).CombinedOutput()
	require.NoError(t, err, "%s", output)
	require.NoError(t, os.CopyFS(tree+"/examples/sql/testdata", os.DirFS("testdata")))
	return tree
}

func buildWorker(t *testing.T, module, guard string) string {
	program := filepath.Join(t.TempDir(), "worker")
	command := exec.Command("go", "build", "-C", module+"/testdata/mixed", "-o", program, "worker.go", guard)
	output, err := command.CombinedOutput()
	require.NoError(t, err, "%s", output)
	return program
}

func (d database) startWorker(t *testing.T, program string, arguments ...string) worker {
	command := exec.Command(program, arguments...)
	command.Env = append(os.Environ(), "LOCKD_TEST_DATABASE="+d.url(t))
	tokens, err := command.StdinPipe()
	require.NoError(t, err)
	return worker{fixture.StartChild(t, command, 5*time.Minute), tokens}
}
