package wal_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"lockd/raft"
	"lockd/sim/disk"
	"lockd/wal"
)

// restful returns a log in use, with several sealed segments and two snapshots, and its last index.
func restful(t testing.TB, directory wal.FS) (*wal.Log, raft.Index) {
	log := formed(t, directory)
	for index := raft.Index(2); index <= 30; index++ {
		keep(t, log, raft.Record{Term: 1, Vote: 1, Entries: entries(1, index, index)})
	}
	require.NoError(t, log.SaveSnapshot(snapshotAt(4, 1)))
	large := snapshotAt(6, 1)
	large.Data = slices.Repeat([]byte("state"), 50_000)
	require.NoError(t, log.SaveSnapshot(large))
	require.NoError(t, log.Release(6))
	return log, 30
}

// pass runs one pass, and returns the damage that it found.
func pass(t testing.TB, scrub *wal.Scrub) (damages []*wal.DamageError) {
	t.Helper()
	for {
		over, err := scrub.Step()
		if err != nil {
			var damage *wal.DamageError
			require.ErrorAs(t, err, &damage)
			damages = append(damages, damage)
		}
		if over {
			return damages
		}
	}
}

// scrubFiles are the names of the files that a scrub reads: all snapshots, and all segments but the last two, of which
// one is in use and one is next.
func scrubFiles(t testing.TB, directory *disk.Disk) (names []string) {
	all, err := directory.List()
	require.NoError(t, err)
	var segments []string
	for _, name := range all {
		switch {
		case strings.HasPrefix(name, "snapshot-"):
			names = append(names, name)
		case strings.HasSuffix(name, ".segment"):
			segments = append(segments, name)
		}
	}
	return append(names, segments[:len(segments)-2]...)
}

func TestAScrubFindsNothingInASoundLog(t *testing.T) {
	directory := newDisk(1)
	log, last := restful(t, directory)
	scrub := log.Scrub()
	require.Empty(t, pass(t, scrub))
	require.NoError(t, log.Close())
	log, _ = open(t, directory)
	keep(t, log, raft.Record{Term: 1, Vote: 1, Entries: entries(1, last+1, last+9)})
	scrub = log.Scrub()
	require.Empty(t, pass(t, scrub), "after a restart")
	require.Empty(t, pass(t, scrub), "and again")
	require.Zero(t, log.Cure())
}

// Whichever bit flips in a file at rest, a pass reports the file, once. A snapshot at the log's end replaces it, and
// the next Open finds no damage.
func TestAnyFlippedBitAtRestIsFoundAndReplaced(t *testing.T) {
	for _, place := range []float64{0, 0.01, 0.3, 0.6, 0.999} {
		directory := newDisk(1)
		_, _ = restful(t, directory)
		for i, name := range scrubFiles(t, directory) {
			t.Run(fmt.Sprint(name, place), func(t *testing.T) {
				directory := newDisk(1)
				log, last := restful(t, directory)
				scrub := log.Scrub()
				directory.FlipBit(name, int64(place*8*float64(directory.Size(name)))+int64(i)%8)
				damages := pass(t, scrub)
				require.Len(t, damages, 1)
				require.Equal(t, name, damages[0].File)
				require.Empty(t, pass(t, scrub), "it is told once")
				require.LessOrEqual(t, log.Cure(), last)

				require.NoError(t, log.SaveSnapshot(snapshotAt(max(log.Cure(), 7), 1)))
				require.NoError(t, log.Release(max(log.Cure(), 7)))
				require.Zero(t, log.Cure())
				found, healed := log.Rot()
				require.EqualValues(t, []uint64{1, 1}, []uint64{found, healed})
				require.Empty(t, pass(t, scrub))
				require.NoError(t, log.Close())
				_, recovered := open(t, directory)
				require.Nil(t, recovered.Damaged)
				require.Nil(t, recovered.Stored.Damage)
				require.Equal(t, last, recovered.Stored.Snapshot.Index+raft.Index(len(recovered.Stored.Entries)))
			})
		}
	}
}

// The system's memory has the right content of a write that went to a wrong place. The scrub reads from the device.
func TestAScrubFindsAMisdirectedWrite(t *testing.T) {
	directory := newDisk(1)
	log := formed(t, directory)
	keep(t, log, raft.Record{Term: 1, Vote: 1, Entries: entries(1, 2, 2)})
	directory.Misdirect(rand.New(rand.NewPCG(1, 1)))
	for index := raft.Index(3); index <= 20; index++ {
		keep(t, log, raft.Record{Term: 1, Vote: 1, Entries: entries(1, index, index)})
	}
	require.NotEmpty(t, directory.MisdirectedFiles())
	damages := pass(t, log.Scrub())
	require.NotEmpty(t, damages)
	require.Equal(t, directory.MisdirectedFiles()[0], damages[0].File)
}

// The damaged file stays until the snapshot that replaces it is durable. A snapshot that does not reach its index
// replaces nothing.
func TestWhatIsDamagedStaysUntilItIsReplaced(t *testing.T) {
	directory := newDisk(1)
	log, _ := restful(t, directory)
	segment := slices.DeleteFunc(scrubFiles(t, directory), func(name string) bool { return strings.HasPrefix(name, "snapshot-") })[2]
	directory.FlipBit(segment, 1000)
	damages := pass(t, log.Scrub())
	require.Len(t, damages, 1)
	cure := log.Cure()
	require.Equal(t, damages[0].Last, cure)

	require.NoError(t, log.SaveSnapshot(snapshotAt(cure-1, 1)))
	require.NoError(t, log.Release(30))
	require.NotZero(t, directory.Size(segment))
	require.NoError(t, log.SaveSnapshot(snapshotAt(cure, 1)))
	require.NoError(t, log.Release(30))
	require.Zero(t, directory.Size(segment))
	require.Zero(t, log.Cure())
}

// The newest snapshot is corrupted and the state has not changed since: the same snapshot is written again, and the
// older one stays.
func TestADamagedNewestSnapshotIsWrittenAgain(t *testing.T) {
	directory := newDisk(1)
	log := formed(t, directory)
	keep(t, log, raft.Record{Term: 1, Vote: 1, Entries: entries(1, 2, 9)})
	require.NoError(t, log.SaveSnapshot(snapshotAt(9, 1)))
	directory.FlipBit("snapshot-0000000000000009", 300)
	require.Len(t, pass(t, log.Scrub()), 1)
	require.EqualValues(t, 9, log.Cure())
	require.NoError(t, log.SaveSnapshot(snapshotAt(8, 1)))
	require.EqualValues(t, 9, log.Cure(), "an older one is no cure")
	require.NoError(t, log.SaveSnapshot(snapshotAt(9, 1)))
	require.Zero(t, log.Cure())
	require.NotZero(t, directory.Size("snapshot-0000000000000001"))
	directory.Crash()
	_, recovered := open(t, directory)
	require.Nil(t, recovered.Damaged)
	require.Equal(t, snapshotAt(9, 1), recovered.Stored.Snapshot)
}

// Files are deleted in the middle of a pass. That is no damage, even if they were corrupt.
func TestWhatGoesDuringAPassIsNoDamage(t *testing.T) {
	for steps := range 12 {
		directory := newDisk(1)
		log, last := restful(t, directory)
		scrub := log.Scrub()
		for range steps {
			_, err := scrub.Step()
			require.NoError(t, err)
		}
		for _, name := range scrubFiles(t, directory) {
			directory.FlipBit(name, 1)
		}
		require.NoError(t, log.SaveSnapshot(snapshotAt(last-1, 1)))
		require.NoError(t, log.SaveSnapshot(snapshotAt(last, 1)))
		require.NoError(t, log.Release(last))
		if steps > 0 {
			require.Empty(t, pass(t, scrub))
		}
		require.Empty(t, pass(t, scrub))
	}
}

// After a damaged log was rewritten, its old segments are known to be damaged. They are not read again, after any
// number of restarts.
func TestAScrubSkipsSegmentsFromBeforeARewrite(t *testing.T) {
	directory := newDisk(1)
	log, _ := restful(t, directory)
	directory.FlipBit(scrubFiles(t, directory)[3], 5000)
	require.NoError(t, log.Close())
	for range 2 {
		log, recovered := open(t, directory)
		require.NotNil(t, recovered.Stored.Damage)
		require.Empty(t, pass(t, log.Scrub()))
		require.NoError(t, log.Close())
	}
}

// A damaged snapshot that was replaced does not come back after a loss of power, as it would if its removal was not
// fsynced.
func TestWhatWasReplacedDoesNotComeBack(t *testing.T) {
	for seed := range uint64(20) {
		directory := newDisk(seed)
		log := formed(t, directory)
		keep(t, log, raft.Record{Term: 1, Vote: 1, Entries: entries(1, 2, 9)})
		directory.FlipBit("snapshot-0000000000000001", 300)
		require.Len(t, pass(t, log.Scrub()), 1)
		require.NoError(t, log.SaveSnapshot(snapshotAt(9, 1)))
		require.Zero(t, log.Cure())
		directory.Crash()
		log, _ = open(t, directory)
		require.Empty(t, pass(t, log.Scrub()))
	}
}

// A node that has joined has an empty snapshot at index 0.
func TestTheSnapshotOfAJoinedLogIsReplacedToo(t *testing.T) {
	directory := newDisk(1)
	log, _ := open(t, directory)
	_, err := log.Join(cluster)
	require.NoError(t, err)
	directory.FlipBit("snapshot-0000000000000000", 1)
	require.Len(t, pass(t, log.Scrub()), 1)
	require.EqualValues(t, 1, log.Cure())
	require.NoError(t, log.SaveSnapshot(snapshotAt(1, 1)))
	require.Zero(t, log.Cure())
	require.Zero(t, directory.Size("snapshot-0000000000000000"))
}

// Segments go oldest first, so the cure of one that holds only votes must cover the entries of those before it.
func TestACureCoversTheSegmentsBeforeTheDamagedOne(t *testing.T) {
	directory := newDisk(1)
	log, last := restful(t, directory)
	for term := raft.Term(2); term < 60; term++ {
		keep(t, log, raft.Record{Term: term})
	}
	names := scrubFiles(t, directory)
	directory.FlipBit(names[len(names)-1], 0)
	require.Len(t, pass(t, log.Scrub()), 1)
	require.Equal(t, last, log.Cure())
	require.NoError(t, log.SaveSnapshot(snapshotAt(last, 1)))
	require.NoError(t, log.Release(last))
	require.Zero(t, log.Cure())
}

// Here the damaged segment ends at the index of the snapshot, so nothing after it shows which term that entry had.
func TestEntriesThatASnapshotHasReplacedDoNotComeBackAfterADamagedSegmentIsReleased(t *testing.T) {
	for _, term := range []raft.Term{3, 5} { // below and above that of the entries
		d := newDisk(1)
		log := formed(t, d)
		keep(t, log, raft.Record{Sequence: 1, Term: 2, Entries: entries(2, 2, 2)})
		for index := raft.Index(3); index <= 9; index++ {
			keep(t, log, raft.Record{Sequence: uint64(index), Term: 4, Entries: entries(4, index, index)})
		}
		d.FlipBit("0000000000000001.segment", 512*8*3+900)
		require.NotEmpty(t, pass(t, log.Scrub()))
		snapshot := snapshotAt(7, term)
		require.NoError(t, log.Append(raft.Record{Sequence: 10, Term: 5, Snapshot: &snapshot}))
		require.NoError(t, log.Release(snapshot.Index))
		d.Crash()

		salvage, err := wal.OpenSalvage(d)
		require.NoError(t, err)
		require.Empty(t, salvage.Entries, "term %d", term)
		require.NoError(t, salvage.Close())
		_, recovered := open(t, d)
		require.Empty(t, recovered.Damaged, "the damaged segment is gone")
		require.Equal(t, snapshot.Index, recovered.Stored.Snapshot.Index)
		require.Empty(t, recovered.Stored.Entries, "term %d", term)
	}
}
