package wal_test

import (
	"os"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"lockd/raft"
	"lockd/wal"
)

var (
	founders = raft.Membership{Members: []raft.Member{{ID: 1, Incarnation: 11}, {ID: 2, Incarnation: 22}, {ID: 3, Incarnation: 33}}}
	unsorted = raft.Membership{Members: []raft.Member{founders.Members[2], founders.Members[0], founders.Members[1]}}
)

// The initial members may be given in any order, and are read back after a restart.
func TestFoundersMayBeGivenInAnyOrder(t *testing.T) {
	given := slices.Clone(unsorted.Members)
	directory := newDisk(1)
	log, _ := open(t, directory)
	require.NoError(t, log.Promise(unsorted))
	directory.Crash()
	log, recovered := open(t, directory)
	require.Equal(t, founders, recovered.Identity.Promised)
	require.NoError(t, log.Promise(unsorted), "the same promise")

	stored, err := log.Form(cluster, unsorted)
	require.NoError(t, err)
	require.Equal(t, founders, stored.Snapshot.Membership)
	require.Equal(t, given, unsorted.Members, "the caller's list stays as it is")
	later := snapshotAt(1, 1)
	later.Index, later.Membership = 2, unsorted
	require.NoError(t, log.SaveSnapshot(later))
	directory.Crash()
	_, recovered = open(t, directory)
	require.Nil(t, recovered.Damaged)
	require.Equal(t, founders, recovered.Stored.Snapshot.Membership)
}

// A promised membership with addresses takes more space than one without.
func TestAPromiseKeepsAddresses(t *testing.T) {
	told := raft.Membership{Members: []raft.Member{{ID: 1, Incarnation: 11, Address: "one.example:7401"}, {ID: 2, Incarnation: 22, Address: "two.example:7401"}}}
	directory := newDisk(1)
	log, _ := open(t, directory)
	require.NoError(t, log.Promise(told))
	directory.Crash()
	_, recovered := open(t, directory)
	require.Equal(t, told, recovered.Identity.Promised)
}

func TestNobodyFoundsAClusterWithAMemberTwice(t *testing.T) {
	for _, members := range [][]raft.Member{{{ID: 1}, {ID: 2}, {ID: 1}}, {{ID: 1}, {}}} {
		log, _ := open(t, newDisk(1))
		require.Panics(t, func() { _ = log.Promise(raft.Membership{Members: members}) })
		require.Panics(t, func() { _, _ = log.Form(cluster, raft.Membership{Members: members}) })
		require.False(t, log.Identity().Formed())
		_, err := log.Form(cluster, founders)
		require.NoError(t, err)
		require.ErrorContains(t, log.SaveSnapshot(raft.Snapshot{Index: 2, Term: 1, Membership: raft.Membership{Members: members}}), "member")
	}
}

// Both directories in testdata were written by version 0.1.0, which stored the initial members in the order in which
// they were given.
func TestADirectoryWithUnsortedFoundersOpensWhole(t *testing.T) {
	directory := t.TempDir()
	require.NoError(t, os.CopyFS(directory, os.DirFS("testdata/unsorted-founders")))
	log, recovered := open(t, wal.OS(directory))
	require.Nil(t, recovered.Damaged)
	require.Equal(t, raft.Snapshot{Index: 3, Term: 2, Membership: founders, Data: []byte("state at 3")}, recovered.Stored.Snapshot)
	require.Len(t, recovered.Stored.Entries, 1)
	require.NoError(t, log.Close())

	salvage, err := wal.OpenSalvage(wal.OS(directory))
	require.NoError(t, err)
	require.Equal(t, founders, salvage.Snapshot.Membership)
	require.NoError(t, salvage.Close())

	directory = t.TempDir()
	require.NoError(t, os.CopyFS(directory, os.DirFS("testdata/unsorted-promise")))
	log, recovered = open(t, wal.OS(directory))
	require.Equal(t, founders, recovered.Identity.Promised)
	_, err = log.Form(cluster, unsorted)
	require.NoError(t, err)
}

// An intact snapshot that has a member twice can't be used. It is not damaged, so nothing is lost and nothing may be
// deleted.
func TestASnapshotThatCantBeUsedStays(t *testing.T) {
	directory := t.TempDir()
	require.NoError(t, os.CopyFS(directory, os.DirFS("testdata/twice")))
	_, _, err := wal.Open(wal.OS(directory), options())
	require.ErrorContains(t, err, "member 2 stands there twice")
	require.FileExists(t, directory+"/snapshot-0000000000000001")
}
