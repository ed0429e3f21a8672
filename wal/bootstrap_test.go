package wal_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"lockd/raft"
	"lockd/sim/disk"
	"lockd/wal"
)

func newDisks(seed uint64) (disks []*disk.Disk, directories map[raft.ID]wal.FS) {
	directories = map[raft.ID]wal.FS{}
	for id := range raft.ID(3) {
		disks = append(disks, newDisk(seed+uint64(id)))
		directories[id+1] = disks[id]
	}
	return disks, directories
}

// identities returns the identities of the members, and requires that each member knows all of them.
func identities(t *testing.T, directories map[raft.ID]wal.FS) (found []wal.Identity) {
	t.Helper()
	var first raft.Membership
	for id := raft.ID(1); id <= raft.ID(len(directories)); id++ {
		log, recovered, err := wal.Open(directories[id], wal.Options{Member: id})
		require.NoError(t, err)
		require.NoError(t, log.Close())
		membership := recovered.Stored.Snapshot.Membership
		if id == 1 {
			first = membership
		}
		require.Equal(t, first, membership)
		require.Equal(t, raft.Member{ID: id, Incarnation: recovered.Identity.Incarnation}, membership.Members[id-1])
		require.NotZero(t, recovered.Identity.Incarnation)
		found = append(found, recovered.Identity)
	}
	return found
}

// A bootstrap that was interrupted is completed by the next call, and an existing cluster stays as it is.
func TestBootstrapFoundsOneCluster(t *testing.T) {
	stopped := 0
	for operation := 0; ; operation++ {
		disks, directories := newDisks(uint64(operation))
		disks[operation%3].FailAt(operation / 3)
		err := wal.Bootstrap(directories)
		if err != nil {
			stopped++
		}
		for _, d := range disks {
			d.Crash()
		}
		require.NoError(t, wal.Bootstrap(directories), "after %v", err)
		founded := identities(t, directories)
		require.NoError(t, wal.Bootstrap(directories))
		require.Equal(t, founded, identities(t, directories))
		if err == nil && operation > 3 {
			break
		}
	}
	require.Greater(t, stopped, 30)
}

func TestBootstrapLeavesARunningMemberAlone(t *testing.T) {
	_, directories := newDisks(1)
	require.NoError(t, wal.Bootstrap(directories))
	log, _, err := wal.Open(directories[2], wal.Options{Member: 2})
	require.NoError(t, err)
	require.NoError(t, wal.Bootstrap(directories))
	require.NoError(t, log.Sync())
}

// A member that has lost its directory has lost its promises. Bootstrapping the cluster again would hide that.
func TestBootstrapRefusesAMemberWithoutItsDirectory(t *testing.T) {
	_, directories := newDisks(1)
	require.NoError(t, wal.Bootstrap(directories))
	lost := directories[2]
	directories[2] = newDisk(9)
	require.ErrorContains(t, wal.Bootstrap(directories), "remove a member that has lost its directory")
	require.ErrorIs(t, wal.Bootstrap(map[raft.ID]wal.FS{1: lost}), wal.ErrWrongMember)

	_, others := newDisks(5)
	require.NoError(t, wal.Bootstrap(others))
	directories[2] = others[2]
	require.ErrorContains(t, wal.Bootstrap(directories), "cluster")
	require.Panics(t, func() { _ = wal.Bootstrap(nil) })
}

// A node created without what the log holds could vote for another candidate in the same term.
func TestANodeThatForgetsItsLogIsStopped(t *testing.T) {
	log := formed(t, newDisk(1))
	keep(t, log, raft.Record{Sequence: 1, Term: 5, Vote: 2})
	forgetful := raft.New(raft.DefaultConfig(1, 11, 1), raft.Stored{}, 0)
	forgetful.Step(0, raft.Receive{Envelope: raft.Envelope{From: 3, To: 1, Incarnation: 33, Message: &raft.Vote{Term: 5, LastIndex: 1, LastTerm: 1}}})
	var output raft.Output
	forgetful.Drain(&output)
	require.PanicsWithValue(t, "wal: append of a vote for 3 after one for 2 in term 5: raft.New must be given what Open has returned, at each start",
		func() { _ = log.Append(output.Record) })
}

// Appending the record of every Output, and reporting its sequence, does no harm when there was nothing to write.
func TestAnEmptyRecordIsNone(t *testing.T) {
	directory := newDisk(1)
	log := formed(t, directory)
	keep(t, log, raft.Record{Sequence: 1, Term: 5, Vote: 2})
	keep(t, log, raft.Record{})
	directory.Crash()
	_, recovered := open(t, directory)
	require.EqualValues(t, 5, recovered.Stored.Term)
	require.EqualValues(t, 2, recovered.Stored.Vote)
}
