package wal_test

import (
	"testing"

	"lockd/raft"
	"lockd/sim/disk"

	"github.com/stretchr/testify/require"
)

// A doubt that was never resolved does not end with a restart, whatever snapshot reached the disk before power failed.
func TestADoubtIsNotEndedByTheTermOfASnapshot(t *testing.T) {
	directory := newDisk(1)
	log := formed(t, directory)
	for index := raft.Index(2); index <= 5; index++ {
		keep(t, log, raft.Record{Term: 2, Entries: entries(2, index, index)})
	}
	keep(t, log, raft.Record{Term: 7, Vote: 2, Entries: entries(7, 6, 30)})
	require.NoError(t, log.Close())
	for _, name := range []string{"0000000000000001.segment", "0000000000000002.segment", "0000000000000003.segment"} {
		if _, err := directory.Open(name); err == nil {
			require.NoError(t, directory.Remove(name))
		}
	}
	require.NoError(t, directory.SyncDir())
	directory.FlipBit("snapshot-0000000000000001", 8*70)
	log, recovered := open(t, directory)
	require.True(t, recovered.Stored.Damage.Doubt)
	// All members have answered: this one is in a new term and receives a snapshot, which reaches the disk. The record
	// of the term does not.
	given := snapshotAt(10, 6)
	require.NoError(t, log.Append(raft.Record{Sequence: 1, Term: raft.TermGap + 7}))
	require.NoError(t, log.Append(raft.Record{Sequence: 2, Term: raft.TermGap + 7, Snapshot: &given}))
	directory.Crash()
	for range 3 {
		log, recovered = open(t, directory)
		require.NotNil(t, recovered.Stored.Damage)
		require.True(t, recovered.Stored.Damage.Doubt, "term %d, nobody has answered since", recovered.Stored.Term)
		require.NoError(t, log.Close())
	}
}

// The record with the doubt of a rewritten log may be lost too, even if no older segment is left.
func TestADoubtOutlivesDamageToItself(t *testing.T) {
	directory := newDisk(1)
	log := formed(t, directory)
	keep(t, log, raft.Record{Term: 7, Vote: 2, Entries: entries(7, 2, 30)})
	require.NoError(t, log.Close())
	for _, name := range []string{"0000000000000001.segment", "0000000000000002.segment"} {
		if directory.Size(name) > 0 {
			require.NoError(t, directory.Remove(name))
		}
	}
	require.NoError(t, directory.SyncDir())
	for range 2 {
		log, recovered := open(t, directory)
		require.True(t, recovered.Stored.Damage.Doubt)
		require.NoError(t, log.Close())
	}
	directory.FlipBit("0000000000000001.segment", 8*100)
	_, recovered := open(t, directory)
	require.NotNil(t, recovered.Stored.Damage)
	require.True(t, recovered.Stored.Damage.Doubt, "%+v %+v", recovered.Stored, recovered.Stored.Damage)
}

// A doubt ends with a claim. Its segment stays until the log has reached the claimed end, whatever snapshots there are:
// they say nothing about how far the log had come.
func TestNoSnapshotReleasesTheClaimOfADoubt(t *testing.T) {
	for _, nothing := range []bool{false, true} {
		directory := newDisk(1)
		log := formed(t, directory)
		for index := raft.Index(2); index <= 4; index++ {
			keep(t, log, raft.Record{Term: 2, Entries: entries(2, index, index)})
		}
		had := snapshotAt(400, 7)
		keep(t, log, raft.Record{Term: 7, Snapshot: &had, Entries: entries(7, 401, 500)}) // acknowledged
		require.NoError(t, log.Close())
		for _, name := range []string{"0000000000000001.segment", "0000000000000002.segment", "0000000000000003.segment"} {
			if file, err := directory.Open(name); err == nil && (nothing || name != "0000000000000001.segment") {
				require.NoError(t, file.Close())
				require.NoError(t, directory.Remove(name))
			}
		}
		require.NoError(t, directory.Remove("snapshot-0000000000000190"))
		require.NoError(t, directory.SyncDir())
		if !nothing {
			// the last record that is left, or the mark after it
			directory.FlipBit("0000000000000001.segment", 8*(4*disk.SectorSize+100))
		}
		log, recovered := open(t, directory)
		require.True(t, recovered.Stored.Damage.Doubt)

		// The doubt is over, and a leader of a later term sends a snapshot and the entries after it. It has no entry of
		// its own term yet.
		term := raft.Term(raft.TermGap + 7)
		keep(t, log, raft.Record{Term: term})
		given := snapshotAt(300, 7)
		keep(t, log, raft.Record{Term: term + 1, Snapshot: &given})
		for index := raft.Index(301); index <= 340; index++ {
			keep(t, log, raft.Record{Term: term + 1, Entries: entries(7, index, index)})
		}
		require.NoError(t, log.SaveSnapshot(snapshotAt(330, 7)))
		require.NoError(t, log.Release(330))
		require.NoError(t, log.SaveSnapshot(snapshotAt(338, 7)))
		require.NoError(t, log.Release(338))
		directory.Crash()
		_, recovered = open(t, directory)
		require.NotNil(t, recovered.Stored.Damage, "it had acknowledged up to entry 500, and is at 340")
		require.Equal(t, term, recovered.Stored.Damage.End.Term)
	}
}

// A claim stands on the disk until the record that ends it is durable. A full disk lets a Release come before that.
func TestAClaimIsNotReleasedBeforeItsEndIsDurable(t *testing.T) {
	directory := newDisk(1)
	log := formed(t, directory)
	for index := raft.Index(2); index <= 40; index++ {
		keep(t, log, raft.Record{Term: 1, Entries: entries(1, index, index)})
	}
	require.NoError(t, log.Close())
	directory.FlipBit("0000000000000001.segment", 8*(2*disk.SectorSize+100))
	log, recovered := open(t, directory)
	require.Equal(t, raft.Position{Index: 40, Term: 1}, recovered.Stored.Damage.End)
	for index := raft.Index(len(recovered.Stored.Entries)) + 2; index < 40; index++ {
		keep(t, log, raft.Record{Term: 1, Entries: entries(1, index, index)})
	}
	require.NoError(t, log.SaveSnapshot(snapshotAt(38, 1)))
	require.NoError(t, log.SaveSnapshot(snapshotAt(39, 1)))
	require.NoError(t, log.Append(raft.Record{Sequence: 1, Term: 1, Entries: entries(1, 40, 40)}))
	require.NoError(t, log.Release(39))
	directory.Crash()
	_, recovered = open(t, directory)
	require.True(t, recovered.Stored.Damage != nil || len(recovered.Stored.Entries) == 1, "entry 40 was acknowledged, and is forgotten")
}

// A full disk may have no free space for the record of a snapshot until a segment is deleted.
func TestAnObsoleteSegmentIsReleasedBeforeTheRecordOfASnapshotIsDurable(t *testing.T) {
	directory := newDisk(1)
	log := formed(t, directory)
	for index := raft.Index(2); index <= 30; index++ {
		keep(t, log, raft.Record{Term: 4, Entries: entries(4, index, index)})
	}
	require.NoError(t, log.Close())
	directory.FlipBit("0000000000000001.segment", 8*(3*disk.SectorSize+100))
	log, _ = open(t, directory)
	keep(t, log, raft.Record{Sequence: 1, Term: 5, Entries: entries(5, 4, 4)}) // which ends the claim
	given := snapshotAt(20, 5)
	require.NoError(t, log.Append(raft.Record{Sequence: 2, Term: 6, Snapshot: &given}))
	before := directory.Used()
	require.NoError(t, log.Release(given.Index))
	require.Less(t, directory.Used(), before)

	directory.Crash()
	_, recovered := open(t, directory)
	require.Equal(t, raft.Term(5), recovered.Stored.Term, "the record was not fsynced")
}
