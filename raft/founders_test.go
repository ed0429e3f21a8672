package raft

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// The initial members may be given in any order. In a membership change they are written into the log, where the order
// counts.
func TestFoundersMayBeGivenInAnyOrder(t *testing.T) {
	stored := foundation(3)
	slices.Reverse(stored.Snapshot.Membership.Members)
	given := slices.Clone(stored.Snapshot.Membership.Members)
	s := newSolo(t, stored)
	require.Equal(t, foundation(3).Snapshot.Membership, s.Status().Membership)
	require.Equal(t, given, stored.Snapshot.Membership.Members, "the caller's list stays as it is")

	s.takeLead()
	s.appended(2, s.Status().Last)
	_, err := s.Reconfigure(s.clock, Change{Remove: []ID{3}})
	require.NoError(t, err)
	s.drain()
}

// A leader of an earlier version sends the initial members in the order in which they were given.
func TestAReceivedSnapshotMayBeUnsorted(t *testing.T) {
	s := newSolo(t, Stored{})
	s.hear(2, &Chunk{Term: 2, Index: 9, IndexTerm: 2, Membership: Membership{Members: membersOf(3, 1, 2)}, Total: 0})
	require.Equal(t, membersOf(1, 2, 3), s.Status().Membership.Members)
	require.Equal(t, membersOf(1, 2, 3), s.Latest().Membership.Members)
}

func TestNoMemberIsListedTwice(t *testing.T) {
	for _, ids := range [][]ID{{1, 2, 1}, {1, 0}, {2, 2}} {
		stored := foundation(1)
		stored.Snapshot.Membership.Members = membersOf(ids...)
		require.Panics(t, func() { New(testConfig(1, 1), stored, 0) }, "%v", ids)
	}
}

func TestStoredMembershipsMayBeUnsorted(t *testing.T) {
	encoded := AppendMembership(nil, Membership{Members: membersOf(3, 1, 2), Learners: membersOf(7, 5)})
	_, err := DecodeMembership(encoded)
	require.Error(t, err)
	m, err := DecodeStoredMembership(encoded)
	require.NoError(t, err)
	require.Equal(t, Membership{Members: membersOf(1, 2, 3), Learners: membersOf(5, 7)}, m)
}

// A membership that can't be decoded again is refused before it is in the log.
func TestReconfigureRefusesWhatIsNoNode(t *testing.T) {
	s := established(t, 3)
	for _, member := range []Member{{}, {Incarnation: 7, Address: "a:1"}, {ID: 4, Incarnation: 4, Address: strings.Repeat("a", 1<<16)}} {
		s.refusesChange(Change{Add: []Member{member}}, ErrNoNode)
	}
}
