//go:build unix

package wal

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"lockd/raft"
)

// watchedLog is a log in the directory "data", which the test reaches through the symbolic link "link".
type watchedLog struct {
	*Log
	t      *testing.T
	parent string
	last   raft.Index
}

var watchedMembership = raft.Membership{Members: []raft.Member{{ID: 1, Incarnation: 1}}}

func newWatchedLog(t *testing.T) *watchedLog {
	w := &watchedLog{t: t, parent: t.TempDir(), last: 1}
	w.shell("mkdir data; ln -s data link")
	var err error
	w.Log, _, err = w.openAgain()
	require.NoError(t, err)
	_, err = w.Form(ClusterID{1}, watchedMembership)
	require.NoError(t, err)
	w.write(8)
	return w
}

func (w *watchedLog) openAgain() (*Log, Recovered, error) {
	log, recovered, err := openWatched(filepath.Join(w.parent, "link"), Options{Member: 1, SegmentSize: 8 * sectorSize})
	if err == nil {
		w.t.Cleanup(func() { _ = log.Close() })
	}
	return log, recovered, err
}

func (w *watchedLog) shell(script string) string {
	command := exec.Command("sh", "-ec", script)
	command.Dir = w.parent
	output, err := command.CombinedOutput()
	require.NoError(w.t, err, "%s", output)
	return string(output)
}

func (w *watchedLog) write(records int) {
	for range records {
		w.last++
		require.NoError(w.t, w.Append(raft.Record{Sequence: 1, Term: 1, Entries: []raft.Entry{{Index: w.last, Term: 1}}}))
		require.NoError(w.t, errors.Join(w.Sync(), w.Prepare(), w.Mark()))
	}
}

// churn replaces every file: it rolls segments, takes and receives a snapshot, and rewrites the identity.
func (w *watchedLog) churn() {
	_, _ = w.Scrub().Step() // it reports a missing file, which must not stop the log
	w.write(16)
	require.NoError(w.t, w.SaveSnapshot(raft.Snapshot{Index: w.last, Term: 1, Membership: watchedMembership}))
	w.last++
	received := raft.Snapshot{Index: w.last, Term: 1, Membership: watchedMembership, Data: make([]byte, 2*chunkSize)}
	require.NoError(w.t, w.Append(raft.Record{Sequence: 1, Term: 1, Snapshot: &received, Lease: time.Duration(w.last)}))
	require.NoError(w.t, errors.Join(w.Sync(), w.Release(w.last)))
}

func (w *watchedLog) requireLost(text string) {
	w.t.Helper()
	lost, _ := w.check()
	require.ErrorContains(w.t, lost, text)
}

// requireWhole restarts the log, which must have all its entries, and no warning before or after.
func (w *watchedLog) requireWhole() {
	w.t.Helper()
	require.NoError(w.t, errors.Join(w.check()))
	require.NoError(w.t, w.Close())
	log, recovered, err := w.openAgain()
	require.NoError(w.t, err)
	require.Nil(w.t, recovered.Damaged)
	require.Equal(w.t, w.last, recovered.Stored.Snapshot.Index+raft.Index(len(recovered.Stored.Entries)))
	w.Log = log
	require.NoError(w.t, errors.Join(w.check()))
}

// fileFaults harm the file $f. A touch makes up for a file system's coarse clock.
var fileFaults = map[string]string{
	"deleted":   "rm $f",
	"renamed":   "mv $f $f.old",
	"truncated": ": >$f",
	"linked":    "mv $f moved; ln -s ../moved $f",
	"zeroed":    "dd if=/dev/zero of=$f bs=$(($(wc -c <$f))) count=1 conv=notrunc; touch -t 200101010000 $f",
	"scribbled": "echo scribble | dd of=$f conv=notrunc; touch -t 200101010000 $f",
}

// forEachFileFault does each kind of harm to each kind of file.
func forEachFileFault(t *testing.T, test func(w *watchedLog, name string)) {
	for _, name := range []string{identityFile, snapshotName(1), "0000000000000001.segment", "0000000000000002.segment"} {
		for harm, script := range fileFaults {
			t.Run(name+" "+harm, func(t *testing.T) {
				w := newWatchedLog(t)
				w.shell("f=data/" + name + "; " + script)
				test(w, name)
			})
		}
	}
}

func TestWatchReportsAFileUntilTheLogHasReplacedIt(t *testing.T) {
	forEachFileFault(t, func(w *watchedLog, name string) {
		w.requireLost(name)
		w.requireLost(name)
		w.churn()
		w.requireWhole()
	})
}

func TestWatchRefusesAnIdentityThatLinksToNothing(t *testing.T) {
	w := &watchedLog{t: t, parent: t.TempDir()}
	w.shell("mkdir link; ln -s ../unmounted link/identity")
	_, _, err := w.openAgain()
	require.ErrorIs(t, err, os.ErrNotExist)
}

func TestWatchReportsAnotherSnapshotUnderTheName(t *testing.T) {
	w := newWatchedLog(t)
	require.NoError(t, w.SaveSnapshot(raft.Snapshot{Index: w.last, Term: 1, Membership: watchedMembership}))
	w.shell("cp data/" + snapshotName(1) + " old; mv old data/" + snapshotName(w.last))
	w.requireLost("was replaced")
}

func TestWatchLetsNoRestartForgetSilently(t *testing.T) {
	forEachFileFault(t, func(w *watchedLog, _ string) {
		w.write(1)
		require.NoError(w.t, w.Close())
		_, recovered, err := w.openAgain()
		if err == nil && recovered.Stored.Damage == nil {
			require.Len(w.t, recovered.Stored.Entries, int(w.last-1))
		}
	})
}

func TestWatchMarksAnOldCopyOfTheEndBeforeACrash(t *testing.T) {
	for laterRecords := range 2 {
		w := newWatchedLog(t)
		w.shell("cp data/*2.segment old")
		w.write(1)
		require.NoError(t, errors.Join(w.check()))
		w.shell("cp old data/*2.segment")
		w.write(laterRecords)
		w.requireLost("2.segment was replaced")
		w.shell("cp -R data crashed")
		crashed := OS(filepath.Join(w.parent, "crashed"))
		_, _, err := Open(crashed, Options{Member: 1})
		require.ErrorContains(t, err, incompleteFile)
		salvage, err := OpenSalvage(crashed)
		require.NoError(t, err)
		require.ErrorContains(t, salvage.Damage[len(salvage.Damage)-1], incompleteFile)
		require.NotEmpty(t, salvage.Entries)
		require.NoError(t, salvage.Close())
		w.write(8)
		w.requireLost("2.segment was replaced") // the hole is still there when the segment is sealed
	}
}

func TestWatchRemembersAHoleThatLaterRecordsFollow(t *testing.T) {
	w := newWatchedLog(t)
	w.shell("cp data/*2.segment old")
	require.NoError(t, errors.Join(w.check()))
	w.write(1)
	w.shell("cp old data/*2.segment")
	w.requireLost("2.segment was replaced")
	w.write(1)
	w.requireLost("2.segment was replaced")
}

func TestWatchFindsAHoleAfterAnEarlierSectorWasRepaired(t *testing.T) {
	w := newWatchedLog(t)
	w.shell("cp data/*2.segment old")
	w.write(1)
	require.NoError(t, errors.Join(w.check()))
	w.shell("f=$(echo data/*2.segment); " + fileFaults["scribbled"])
	w.requireLost("2.segment was overwritten")
	w.shell("cp old data/*2.segment")
	w.write(1)
	w.requireLost("2.segment was replaced")
}

func TestWatchMarksTheLossOfSealedSegmentsOnlyIfNoEntryFollows(t *testing.T) {
	for _, restarts := range []bool{false, true} {
		for laterEntries := range 2 {
			w := newWatchedLog(t)
			for w.tail.number == 2 {
				require.NoError(t, errors.Join(w.Append(raft.Record{Sequence: 1, Term: 1}), w.Sync()))
			}
			w.write(laterEntries)
			if restarts {
				w.requireWhole()
			}
			w.shell("rm data/*[12].segment")
			require.NoError(t, w.Close())
			if _, recovered, err := w.openAgain(); laterEntries == 0 {
				require.ErrorContains(t, err, incompleteFile)
			} else {
				require.NotNil(t, recovered.Stored.Damage, err)
			}
		}
	}
}

func TestWatchMarksTheLossOfAClaim(t *testing.T) {
	w := newWatchedLog(t)
	require.NoError(t, w.Close())
	w.shell("f=$(echo data/*3.segment); " + fileFaults["scribbled"])
	log, recovered, err := w.openAgain()
	require.NoError(t, err)
	require.True(t, recovered.Stored.Damage.Doubt)
	w.Log = log
	w.write(8)
	w.shell("rm data/*[1-4].segment")
	require.NoError(t, w.Close())
	_, _, err = w.openAgain()
	require.ErrorContains(t, err, incompleteFile)
}

func TestWatchStaysDurableInADirectoryThatIsMoved(t *testing.T) {
	for away, back := range map[string]string{
		"mv data away":                           "mv away data",
		"mv data away; mkdir data":               "rmdir data; mv away data",
		"mkdir other; rm link; ln -s other link": "rmdir other; rm link; ln -s data link",
	} {
		w := newWatchedLog(t)
		w.shell(away)
		w.churn()
		w.requireLost("moved or hidden")
		w.shell(back)
		w.requireWhole()
	}
}

func TestWatchGoesOnWithoutItsDirectory(t *testing.T) {
	w := newWatchedLog(t)
	w.shell("rm -r data")
	for range 4 {
		w.churn()
		w.requireLost("directory was deleted")
	}
	require.Less(t, len(w.directory.(*watchedDirectory).expected), 8)
	require.NoError(t, w.Close())
	require.Equal(t, "link\n", w.shell("ls"))
}

func TestWatchLeavesTheFilesOfAnotherNodeAlone(t *testing.T) {
	for _, empty := range []string{"rm -r data; mkdir data", "rm data/*"} {
		w := newWatchedLog(t)
		before := w.shell(empty + "; cp '" + newWatchedLog(t).parent + "'/data/* data; cksum data/*")
		w.churn()
		w.requireLost("replaced")
		require.NoError(t, w.Close())
		require.Equal(t, before, w.shell("cksum data/*"))
	}
}

func TestWatchKeepsASecondProcessOutOfAnEmptiedDirectory(t *testing.T) {
	w := newWatchedLog(t)
	w.shell("rm data/*")
	_, _, err := w.openAgain()
	require.ErrorIs(t, err, ErrInUse)
	require.NoError(t, w.Close())
	_, _, err = w.openAgain()
	require.ErrorContains(t, err, incompleteFile, "or it could bootstrap a new cluster")
}

func TestWatchRaisesNoFalseAlarm(t *testing.T) {
	w := newWatchedLog(t)
	stop, alarm := make(chan struct{}, 1), make(chan error, 1)
	go func() {
		var err error
		for err == nil && len(stop) == 0 {
			err = errors.Join(w.check())
		}
		alarm <- err
	}()
	const harmless = "touch data/* data/notes.new; chmod g+r data/*; chown -R $(id -u) data; cp -R data backup; ln -f data/* backup"
	for range 8 {
		w.churn()
		w.shell(harmless)
	}
	stop <- struct{}{}
	require.NoError(t, <-alarm)
	w.requireWhole()
	w.shell(harmless)
	w.requireWhole()
}

func TestWatchReportsWhatElseWouldFailTheNextOpen(t *testing.T) {
	for says, harm := range map[string]func(*watchedLog){
		"was recovered":            func(w *watchedLog) { w.shell("touch data/successor") },
		"9.segment would be taken": func(w *watchedLog) { w.shell("touch data/0000000000000009.segment") },
		"LOCK would be taken":      func(w *watchedLog) { w.shell("rm data/LOCK; mkdir data/LOCK") },
		"no space":                 func(w *watchedLog) { w.full.Store(true) },
		"is corrupt":               func(w *watchedLog) { _ = w.markDamaged(scrubFile{snapshot: 1}, 0, "") },
		"permission denied": func(w *watchedLog) {
			if os.Geteuid() == 0 {
				w.t.Skip("root may write every file")
			}
			w.shell("chmod 400 data/identity")
		},
	} {
		t.Run(says, func(t *testing.T) {
			w := newWatchedLog(t)
			harm(w)
			lost, unusable := w.check()
			require.NoError(t, lost)
			require.ErrorContains(t, unusable, says)
		})
	}
}

func TestWatchKeepsDirectWrites(t *testing.T) {
	require.Implements(t, (*directWriter)(nil), newWatchedLog(t).tail.file)
}

func TestWatchAcceptsAnotherInodeOnlyForAClosedFile(t *testing.T) {
	w := newWatchedLog(t)
	w.shell("for f in data/identity data/snapshot-* data/*1.segment; do cp -p $f copy; mv copy $f; done")
	require.NoError(t, errors.Join(w.check()))
	w.shell("cp -p data/*2.segment copy; mv copy data/*2.segment")
	w.requireLost("2.segment was replaced")
	w.write(8)
	w.requireLost("2.segment was replaced")
}

func TestWatchRefusesNoDirectoryThatIsWholeAtClose(t *testing.T) {
	for away, back := range map[string]string{"mv data/*2.segment .": "mv *.segment data", "rm data/*3.segment": ""} {
		w := newWatchedLog(t)
		w.shell(away)
		w.requireLost("segment was deleted")
		w.shell(back)
		require.NoError(t, w.Close())
		_, recovered, err := w.openAgain()
		require.NoError(t, err, away)
		require.Len(t, recovered.Stored.Entries, int(w.last-1))
	}
}

// meddling runs a function before the first rename.
type meddling struct {
	resolver
	once func()
}

func (m meddling) Rename(from, to string) error {
	m.once()
	return m.resolver.Rename(from, to)
}

func TestWatchWritesADeletedUnfinishedFileAgain(t *testing.T) {
	w := newWatchedLog(t)
	directory := w.directory.(*watchedDirectory)
	directory.files = meddling{directory.files, sync.OnceFunc(func() { w.shell("rm data/*.new") })}
	w.churn()
	w.requireWhole()
}

func TestWatchDiscardsNothingInAnIntactDirectory(t *testing.T) {
	w := newWatchedLog(t)
	_, err := w.directory.Create("missing/file") // as if the file system reported ENOENT by mistake
	require.ErrorIs(t, err, os.ErrNotExist)
}
