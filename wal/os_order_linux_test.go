//go:build amd64 || arm64

package wal

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"lockd/raft"
)

// tracedDirectory is the environment variable that makes the test binary run tracedLife in a directory, and exit.
const tracedDirectory = "WAL_TEST_TRACED_DIRECTORY"

// Go runs init on the main thread, which is the one that is traced.
func init() {
	if directory := os.Getenv(tracedDirectory); directory != "" {
		tracedLife(directory)
		os.Exit(0)
	}
}

// tracedLife uses a log on the operating system's files, and prints a line whenever a call has returned.
func tracedLife(directory string) {
	returned := func(call string, err error) {
		if err != nil {
			panic(fmt.Sprintf("%s: %v", call, err))
		}
		fmt.Printf("-- %s returns", call)
	}
	membership := raft.Membership{Members: []raft.Member{{ID: 1, Incarnation: 1}}}
	log, _, err := Open(withoutDirectWrites{OS(directory)}, Options{Member: 1, SegmentSize: 2 * sectorSize})
	returned("Open", err)
	_, err = log.Form(ClusterID{1}, membership)
	returned("Form", err)
	returned("Append", log.Append(raft.Record{Sequence: 1, Term: 2, Vote: 1}))
	returned("Sync", log.Sync())
	returned("Release", log.Release(1))
}

// withoutDirectWrites makes the calls the same on every file system. TestADirectWriteIsSynced covers the other way.
type withoutDirectWrites struct{ FS }

func (w withoutDirectWrites) Create(name string) (File, error) {
	file, err := w.FS.Create(name)
	return struct{ File }{file}, err
}

// A power loss on ext4 or XFS hides many a missing fsync, since the next one commits the whole journal. And the
// simulator does not run os.go. So this test reads what the kernel is asked for: a file is fsynced before it is
// renamed, and the directory before the call returns.
func TestTheKernelIsAskedForEachFsyncInOrder(t *testing.T) {
	directory := filepath.Join(t.TempDir(), "directory")
	require.NoError(t, os.Mkdir(directory, 0o700))
	self, err := os.Executable()
	require.NoError(t, err)
	child := exec.Command(self)
	child.Env = append(os.Environ(), tracedDirectory+"="+directory)

	calls := strings.ReplaceAll(strings.Join(trace(t, child), "\n"), strings.Repeat("0", 15), "")
	require.Equal(t, strings.Join([]string{
		"fsync directory",
		"create identity.new", "write identity.new", "fsync identity.new", "rename identity.new", "fsync directory",
		"-- Open returns",

		"fsync directory",
		"create snapshot-1.new", "write snapshot-1.new", "fsync snapshot-1.new", "rename snapshot-1.new",
		"fsync directory",
		"create 1.segment", "fsync directory", "write 1.segment", "fsync 1.segment", // the zeros
		"write 1.segment", "fsync 1.segment", "write 1.segment", // the first record, and the mark
		"create identity.new", "write identity.new", "fsync identity.new", "rename identity.new", "fsync directory",
		"-- Form returns",

		"create 2.segment", "fsync directory", "write 2.segment", "fsync 2.segment",
		"-- Append returns",

		"write 2.segment", "fsync 2.segment",
		"write identity", "fsync identity",
		"-- Sync returns",

		"remove 1.segment", "fsync directory",
		"-- Release returns",
	}, "\n"), calls)
}
