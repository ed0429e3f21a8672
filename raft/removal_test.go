package raft

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// removalNotice says that the committed membership does not have member 1.
func removalNotice(since Index) *TermReply {
	return &TermReply{Term: 2, Since: since, Settled: true, Membership: Membership{Members: membersOf(2, 3)}}
}

// withoutLeader returns a member that has heard no leader, and asks for votes.
func withoutLeader(t testing.TB, stored Stored) *solo {
	s := newSolo(t, stored).afterGrace()
	s.waitForTimeout()
	return s
}

// A removed member learns of its removal from each member that it asks for a vote. It then stops asking.
func TestARemovedMemberStopsCampaigning(t *testing.T) {
	s := withoutLeader(t, withLog(3, 1, 2))
	require.Equal(t, PreCandidate, s.Role())
	s.hear(2, removalNotice(9))
	require.Equal(t, Follower, s.Role())
	require.Equal(t, Index(9), s.Status().Removed)
	for until := s.clock + (removalRetry-2)*testTimeout; s.clock < until; {
		require.Empty(t, s.waitForTimeout())
	}
	require.Equal(t, Term(2), s.Term())
}

// The sender may not know that the member was added again. The member votes as before, and campaigns again in the end.
func TestAWrongRemovalNoticeLosesNothing(t *testing.T) {
	s := withoutLeader(t, withLog(3, 1, 2))
	s.hear(2, removalNotice(9))
	s.hear(3, &Vote{Term: 3, LastIndex: 9, LastTerm: 2})
	require.True(t, one[*VoteReply](t, s.saved(), 3).Granted)

	s.hear(2, removalNotice(9))
	s.clock += removalRetry * testTimeout
	require.Len(t, only[*PreVote](s.waitForTimeout(), 2), 1)
	require.Equal(t, Index(9), s.Status().Removed, "as far as it knows")

	s.hear(2, removalNotice(9))
	s.hear(3, &Append{Term: 3, PrevIndex: 3, PrevTerm: 2})
	require.Zero(t, s.Status().Removed, "a leader takes it for a member")
	s.saved()
	require.Len(t, only[*PreVote](s.waitForTimeout(), 2), 1)

	s.hear(2, removalNotice(9))
	s.saved()
	s.powerLoss()
	require.Zero(t, s.Status().Removed, "nothing of it is on disk")
}

func TestNoticesThatChangeNothing(t *testing.T) {
	uncommitted, other, nobody := removalNotice(9), removalNotice(9), removalNotice(9)
	uncommitted.Settled = false
	other.Membership.Members = membersOf(1, 2, 3)
	nobody.Membership = Membership{}
	for what, m := range map[string]*TermReply{"it may be taken back": uncommitted, "it belongs to that": other, "its sender knows none": nobody, "older than the log": removalNotice(1)} {
		s := withoutLeader(t, withLog(3, 1, 2))
		s.hear(2, m)
		require.Zero(t, s.Status().Removed, what)
		require.Equal(t, PreCandidate, s.Role(), what)
	}

	s := newSolo(t, withLog(3, 1, 2)).afterGrace()
	s.hear(2, &Append{Term: 2, PrevIndex: 3, PrevTerm: 2})
	s.hear(3, removalNotice(9))
	require.Zero(t, s.Status().Removed, "it hears its leader")
	require.Equal(t, ID(2), s.Leader())
}

// The member was removed by entry 2, added again and promoted. An answer from in between arrives late.
func TestAnOldNoticeToAMemberThatWasAddedAgain(t *testing.T) {
	back := Membership{Members: membersOf(1, 2, 3)}
	stored := withLog(3, 2, 2)
	stored.Entries = []Entry{membersEntry(2, 2, removalNotice(2).Membership), membersEntry(3, 2, back)}
	s := withoutLeader(t, stored)
	s.hear(2, removalNotice(2))
	require.Zero(t, s.Status().Removed)
	s.hear(2, removalNotice(3))
	require.Equal(t, Index(3), s.Status().Removed, "what stands in its log there was never committed")
}

// The notice is for another incarnation of the same ID. This node was not added yet.
func TestANoticeForAnEarlierIncarnation(t *testing.T) {
	s := newSolo(t, Stored{})
	s.waitForTimeout()
	s.hear(2, removalNotice(9))
	require.Zero(t, s.Status().Removed)
}

// A node that belongs to the cluster, or may, gets no notice. Any other node gets the committed membership, whatever
// follows that in the log.
func TestOnlyRemovedMembersAreNotified(t *testing.T) {
	stored := withLog(4, 2, 2, 2)
	stored.Entries[0] = membersEntry(2, 2, Membership{Members: membersOf(1, 2, 3)})
	stored.Entries[2] = membersEntry(4, 2, Membership{Members: membersOf(1, 2), Former: membersOf(1, 2, 3)})
	s := newSolo(t, stored).afterGrace()
	ask := func(from ID, incarnation uint64) []*TermReply {
		return only[*TermReply](s.step(Receive{Envelope{From: from, To: 1, Incarnation: incarnation, Message: &PreVote{Term: 2, LastIndex: 2, LastTerm: 2}}}), from)
	}
	require.Empty(t, ask(4, 4), "its removal is not committed yet, as far as is known here")
	s.hear(2, &Append{Term: 2, PrevIndex: 4, PrevTerm: 2, Commit: 3})
	s.saved()
	require.Equal(t, []*TermReply{{Term: 2, Since: 2, Settled: true, Membership: Membership{Members: membersOf(1, 2, 3)}}}, ask(4, 4))
	require.Empty(t, ask(3, 3), "its removal is under way")
	require.Len(t, ask(3, 99), 1, "another one has its number")
}

// A learner asks for no votes. It asks for the membership, and every version answers.
func TestARemovedLearnerIsTold(t *testing.T) {
	stored := foundation(3)
	stored.Snapshot.Membership = Membership{Members: membersOf(2, 3), Learners: membersOf(1)}
	s := newSolo(t, stored)
	one[*TermQuery](t, s.waitForTimeout(), 2)
	s.hear(2, removalNotice(9))
	require.Equal(t, Index(9), s.Status().Removed)
}

// A leader that removed itself needs no notice.
func TestALeaderKnowsOfItsOwnRemoval(t *testing.T) {
	s := established(t, 3)
	index, err := s.Reconfigure(s.clock, Change{Remove: []ID{1}})
	require.NoError(t, err)
	s.drain()
	s.saved()
	for match := index; match <= index+1; match++ {
		s.appended(2, match)
		s.appended(3, match)
		s.saved()
	}
	s.hear(2, &StaleTerm{Term: 3})
	require.Equal(t, Follower, s.Role())
	require.Equal(t, index+1, s.Status().Removed)
}

// A member that began with a snapshot names the snapshot's index instead of the entry's. So an old notice may name any
// entry in between.
func TestAnOldNoticeDatedByASnapshot(t *testing.T) {
	stored := withLog(3, 2, 2, 2, 2)
	stored.Entries[0] = membersEntry(2, 2, removalNotice(2).Membership)
	stored.Entries[3] = membersEntry(5, 2, Membership{Members: membersOf(1, 2, 3)})
	for since := Index(2); since <= 4; since++ {
		s := withoutLeader(t, stored)
		s.hear(2, removalNotice(since))
		require.Zero(t, s.Status().Removed, "as of entry %d", since)
	}
	s := withoutLeader(t, stored)
	s.hear(2, removalNotice(6))
	require.Equal(t, Index(6), s.Status().Removed, "the log does not reach so far")
}

// The log has a change at the notice's index that was never committed. It differs only in the disk of one member.
func TestANoticeIsComparedWithTheLogByIncarnationsToo(t *testing.T) {
	other := Membership{Members: []Member{{ID: 2, Incarnation: 2}, {ID: 3, Incarnation: 99}}}
	stored := withLog(3, 2, 2)
	stored.Entries = []Entry{membersEntry(2, 2, other), membersEntry(3, 2, Membership{Members: membersOf(1, 2)})}
	s := withoutLeader(t, stored)
	s.hear(2, removalNotice(2))
	require.Equal(t, Index(2), s.Status().Removed)
}
