package fence

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

var errDisk = errors.New("the disk says no")

// powerLossMachine is a machine with a durable guard that can lose power. Its disk keeps only what was fsynced: the
// content of a file at its last fsync, under the name it had at the last fsync of the directory.
type powerLossMachine struct {
	prefix    string // of its directories; there is a new one after each loss of power
	losses    int
	guard     *Guard
	syncFails bool

	synced  map[*os.File][]byte
	renamed *os.File // the file of marks as the running system sees it
	placed  *os.File // the file of marks as the disk has it
	newest  *os.File // the file that was fsynced last
}

func newPowerLossMachine(t *rapid.T, prefix string) *powerLossMachine {
	machine := &powerLossMachine{prefix: prefix, synced: make(map[*os.File][]byte)}
	machine.open(t)
	return machine
}

func (f *powerLossMachine) directory() string { return fmt.Sprint(f.prefix, f.losses) }

func (f *powerLossMachine) open(t *rapid.T) {
	guard, err := open(f.directory(), disk{writeAt: (*os.File).WriteAt, sync: f.sync, rename: f.rename})
	require.NoError(t, err)
	f.guard = guard
}

func (f *powerLossMachine) reopen(t *rapid.T) {
	require.NoError(t, f.guard.Close())
	f.open(t)
}

// losePower restarts the machine with what the disk kept, and possibly a part of one append.
func (f *powerLossMachine) losePower(t *rapid.T) {
	kept := f.synced[f.placed]
	require.NoError(t, f.guard.Close())
	f.losses++
	f.syncFails = false
	require.NoError(t, os.Mkdir(f.directory(), 0o700))
	tail := rapid.OneOf(
		rapid.SliceOfN(rapid.Byte(), 0, recordSize-1),
		rapid.Just(make([]byte, recordSize)),
	).Draw(t, "tail")
	require.NoError(t, os.WriteFile(filepath.Join(f.directory(), marksName), append(kept[:len(kept):len(kept)], tail...), 0o600))
	f.open(t)
}

func (f *powerLossMachine) sync(file *os.File) error {
	if f.syncFails {
		return errDisk
	}
	information, err := file.Stat()
	if err != nil {
		return err
	}
	if information.IsDir() {
		f.placed = f.renamed
		return nil
	}
	content := make([]byte, information.Size())
	if _, err := file.ReadAt(content, 0); err != nil {
		return err
	}
	f.synced[file] = content
	f.newest = file
	return nil
}

func (f *powerLossMachine) rename(from, to string) error {
	f.renamed = f.newest
	return os.Rename(from, to)
}
