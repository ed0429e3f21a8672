package raft

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// These tests check the rules of the thesis about membership changes, section by section.

func membersOf(ids ...ID) (list []Member) {
	for _, id := range ids {
		list = append(list, Member{ID: id, Incarnation: uint64(id)})
	}
	return list
}

// membershipEntry returns an entry that puts a membership in force.
func membersEntry(index Index, term Term, m Membership) Entry {
	return Entry{Index: index, Term: term, Kind: KindMembers, Data: AppendMembership(nil, m)}
}

// change requests a membership change, and fsyncs its entry.
func (s *solo) change(c Change) {
	_, err := s.Reconfigure(s.clock, c)
	require.NoError(s.t, err)
	s.drain()
	s.saved()
}

func (s *solo) refusesChange(c Change, why error) {
	s.t.Helper()
	_, err := s.Reconfigure(s.clock, c)
	require.ErrorIs(s.t, err, why)
}

// answerAll lets these followers acknowledge all entries.
func (s *solo) answerAll(ids ...ID) {
	for _, id := range ids {
		s.appended(id, s.log.last())
	}
}

// jointly returns a leader of 1, 2 and 3 that has promoted 4 and removed 2 and 3 in one step. The change is not
// committed, so both {1 4} and {1 2 3} are in force.
func jointly(t testing.TB) *solo {
	s := established(t, 3)
	s.change(Change{Add: membersOf(4)})
	s.answerAll(2, 3)
	s.hear(4, &Mismatch{Term: s.Term(), PrevIndex: 3}) // so that the leader knows that 4 is alive
	s.change(Change{Promote: []ID{4}, Remove: []ID{2, 3}})
	require.Equal(t, Membership{Members: membersOf(1, 4), Former: membersOf(1, 2, 3)}, s.Status().Membership)
	return s
}

// §4.1: a membership is in force as soon as it is in the log, committed or not. A follower that has the entry asks a
// new voter for its vote.
func TestPaper41InForceFromTheLog(t *testing.T) {
	s := newSolo(t, foundation(3))
	s.hear(2, &Append{Term: 1, PrevIndex: 1, PrevTerm: 1, Commit: 1, Entries: []Entry{membersEntry(2, 1, Membership{Members: membersOf(1, 2, 3, 4)})}})
	require.True(t, s.output.Membership)
	require.Equal(t, Index(1), s.committed())
	s.saved()
	require.Len(t, only[*PreVote](s.waitForTimeout(), 4), 1)
}

// §4.1: when the entry is cut, the membership before it is in force again.
func TestPaper41RolledBack(t *testing.T) {
	s := newSolo(t, foundation(3))
	s.hear(2, &Append{Term: 1, PrevIndex: 1, PrevTerm: 1, Entries: []Entry{membersEntry(2, 1, Membership{Members: membersOf(1, 2, 3, 4)})}})
	s.hear(3, &Append{Term: 2, PrevIndex: 1, PrevTerm: 1, Entries: entriesOf(2, 2)})
	require.True(t, s.output.Membership)
	require.Equal(t, membersOf(1, 2, 3), s.Status().Membership.Members)
	require.Equal(t, membersOf(1, 2, 3), s.Known())
	require.Empty(t, only[*PreVote](s.waitForTimeout(), 4))
}

// §4.1: an uncommitted removal may be taken back, so messages from the removed members still count.
func TestKnownAreAllWhoMayCount(t *testing.T) {
	s := newSolo(t, foundation(3))
	s.hear(2, &Append{Term: 1, PrevIndex: 1, PrevTerm: 1, Commit: 1, Entries: []Entry{
		membersEntry(2, 1, Membership{Members: membersOf(1, 2)}),
		membersEntry(3, 1, Membership{Members: membersOf(1, 2), Learners: []Member{{ID: 3, Incarnation: 9}}}),
	}})
	require.Equal(t, append(membersOf(1, 2, 3), Member{ID: 3, Incarnation: 9}), s.Known())
	require.True(t, has(s.Known(), 3, 9), "the later one of two that have the same ID")
	s.hear(2, &Append{Term: 1, PrevIndex: 3, PrevTerm: 1, Commit: 3})
	require.Equal(t, append(membersOf(1, 2), Member{ID: 3, Incarnation: 9}), s.Known())
}

// The correction of 2015 to §4.1: no change begins before an entry of the leader's own term is committed.
func TestPaper41NoChangeBeforeTheTermsFirstCommit(t *testing.T) {
	s := newSolo(t, withLog(4, 1, 1))
	s.takeLead()
	s.refusesChange(Change{Remove: []ID{2}}, ErrNoCommitYet)
	s.appended(2, 4)
	s.refusesChange(Change{Remove: []ID{2}}, ErrNoCommitYet)
	s.appended(3, 4)
	s.change(Change{Remove: []ID{2}})
}

// §4.1: one change at a time. Another one is refused while a change is uncommitted or the membership is joint.
func TestPaper41OneChangeAtATime(t *testing.T) {
	s := established(t, 3)
	s.change(Change{Add: membersOf(4)})
	s.refusesChange(Change{Remove: []ID{2}}, ErrChanging)
	s.answerAll(2)
	s.change(Change{Remove: []ID{2}})
	s.refusesChange(Change{Add: membersOf(5)}, ErrChanging)
	s.answerAll(2, 3)
	s.saved()
	require.False(t, s.Status().Membership.Joint())
	s.refusesChange(Change{Add: membersOf(5)}, ErrChanging)
	s.answerAll(3)
	s.change(Change{Add: membersOf(5)})
}

// An address decides nothing. A member with a new address stays a voter throughout, even if others join and leave in
// the same step.
func TestANodeThatMovesStaysAMember(t *testing.T) {
	s := established(t, 3)
	moved := Member{ID: 2, Incarnation: 2, Address: "b:1"}
	s.change(Change{Add: []Member{moved}})
	members := []Member{{ID: 1, Incarnation: 1}, moved, {ID: 3, Incarnation: 3}}
	require.Equal(t, Membership{Members: members}, s.Status().Membership)
	require.Equal(t, members, s.Known(), "the new address counts from the log on, committed or not")
	s.answerAll(2)
	s.saved()
	s.refusesChange(Change{Add: []Member{moved}}, ErrKnownMember)

	again := Member{ID: 2, Incarnation: 2, Address: "c:1"}
	s.change(Change{Add: []Member{again}, Remove: []ID{3}})
	require.Equal(t, Membership{
		Members: []Member{{ID: 1, Incarnation: 1}, again}, Former: []Member{{ID: 1, Incarnation: 1}, again, {ID: 3, Incarnation: 3}},
	}, s.Status().Membership)
	s.answerAll(2, 3)
	s.answerAll(2, 3)
	s.saved()
	require.False(t, s.Changing())
}

func TestChangesThatMakeNoSense(t *testing.T) {
	s := established(t, 3)
	for _, c := range []struct {
		change Change
		why    error
	}{
		{Change{Add: []Member{{ID: 2, Incarnation: 99}}}, ErrKnownMember},
		{Change{Add: []Member{{ID: 2, Incarnation: 99}}, Remove: []ID{2}}, ErrKnownMember},
		{Change{Add: membersOf(4, 4)}, ErrKnownMember},
		{Change{Add: []Member{{ID: 2, Incarnation: 2, Address: "b:1"}}, Remove: []ID{2}}, ErrKnownMember},
		{Change{Remove: []ID{4}}, ErrNotInside},
		{Change{Promote: []ID{2}}, ErrNoLearner},
		{Change{Promote: []ID{4}}, ErrNoLearner},
		{Change{Remove: []ID{1, 2, 3}}, ErrNobodyVotes},
		{Change{Add: membersOf(11, 12, 13, 14, 15, 16, 17, 18, 19, 20, 21, 22, 23, 24, 25, 26, 27, 28, 29, 30, 31, 32, 33, 34, 35, 36)}, ErrTooMany},
	} {
		s.refusesChange(c.change, c.why)
	}
	require.Empty(t, s.drain(), "no change has begun")
	s.transferring()
	s.refusesChange(Change{Remove: []ID{2}}, ErrTransferring)
	follower := newSolo(t, foundation(3))
	follower.refusesChange(Change{Remove: []ID{2}}, ErrNotLeader)
}

func (s *solo) transferring() { require.NoError(s.t, s.Transfer(s.clock, 2)) }

// A learner that has not answered yet can't become a voter, because the cluster would wait for it. This holds even when
// a leader is new and assumes that all members are active.
func TestAChangeNeedsVotersThatAnswer(t *testing.T) {
	s := established(t, 1)
	s.change(Change{Add: membersOf(2)})
	s.refusesChange(Change{Promote: []ID{2}}, ErrQuiet)
	s.wait(testTimeout)
	s.refusesChange(Change{Promote: []ID{2}}, ErrQuiet)
	s.hear(2, &Mismatch{Term: s.Term(), PrevIndex: 2})
	s.change(Change{Promote: []ID{2}})
}

// §4.1: a node with an empty disk knows no members, and takes the log from any leader.
func TestPaper41AnEmptyNodeListensToAnyLeader(t *testing.T) {
	s := newSolo(t, Stored{})
	require.Empty(t, s.waitForTimeout(), "it stands for nothing")
	s.hear(2, &Append{Term: 3, PrevIndex: 7, PrevTerm: 3})
	require.Equal(t, Index(0), one[*Mismatch](t, s.saved(), 2).Last)
	s.hear(2, &Chunk{Term: 3, Index: 1, IndexTerm: 1, Membership: Membership{Members: membersOf(2), Learners: membersOf(1)}})
	require.Equal(t, Index(1), s.committed())
	require.Equal(t, membersOf(1, 2), s.Known())
}

// §4.2.1: a learner gets the log, but is not counted: not for commits, not for reads, and not for the leader's quorum
// check.
func TestPaper421LearnersDoNotCount(t *testing.T) {
	s := established(t, 2)
	s.change(Change{Add: membersOf(3, 4)})
	s.answerAll(2)
	s.propose("x")
	s.saved()
	s.read(7)
	s.hear(3, &Appended{Term: s.Term(), Round: 1, Match: s.log.last()})
	require.Equal(t, Index(3), s.committed())
	require.Empty(t, s.output.Reads)
	s.wait(testTimeout - 1)
	s.hear(3, &Appended{Term: s.Term(), Match: 2})
	s.hear(4, &Appended{Term: s.Term(), Match: 2})
	s.wait(testTimeout)
	require.Equal(t, Follower, s.Role(), "two learners are no majority")
}

// §4.2.1: a learner does not campaign. It answers requests for its vote, because the candidate may know that it has
// become a voter.
func TestPaper421LearnersDoNotCampaign(t *testing.T) {
	stored := foundation(3)
	stored.Snapshot.Membership = Membership{Members: membersOf(2, 3), Learners: membersOf(1)}
	s := newSolo(t, stored)
	require.Empty(t, only[*PreVote](s.waitForTimeout(), 2))
	require.Equal(t, Follower, s.Role())
	s.hear(2, &Vote{Term: 2, LastIndex: 2, LastTerm: 1})
	require.True(t, one[*VoteReply](t, s.saved(), 2).Granted)
	s.hear(2, &Append{Term: 2, PrevIndex: 1, PrevTerm: 1})
	s.hear(2, &TimeoutNow{Term: 2})
	require.Equal(t, Follower, s.Role())
}

// §4.2.1: leadership is not transferred to a learner.
func TestPaper421LearnersDoNotTakeOver(t *testing.T) {
	s := established(t, 1)
	s.change(Change{Add: membersOf(2)})
	require.ErrorIs(t, s.Transfer(s.clock, 2), ErrNotMember)
	require.ErrorIs(t, s.Transfer(s.clock, 0), ErrNotMember)
}

// §4.2.1: replication to a learner goes in rounds. A round ends when the learner has everything that was in the log at
// its beginning. A learner that needs less than an election timeout for a round is promoted.
func TestPaper421PromotedWhenCaughtUp(t *testing.T) {
	s := established(t, 1)
	s.change(Change{Add: membersOf(2)})
	s.propose("x")
	s.saved()
	s.wait(testTimeout - 1)
	s.appended(2, 2)
	require.Equal(t, membersOf(2), s.Status().Membership.Learners, "it lacks an entry of the round")
	s.appended(2, 3)
	s.saved()
	require.Equal(t, Membership{Members: membersOf(1, 2), Former: membersOf(1)}, s.Status().Membership)
	s.answerAll(2)
	s.saved()
	require.Equal(t, Membership{Members: membersOf(1, 2)}, s.Status().Membership)
}

// §4.2.1: a learner that needs an election timeout or more in each of ten rounds is too slow. It stays a learner until
// a request promotes it.
func TestPaper421TooSlow(t *testing.T) {
	s := established(t, 1)
	s.change(Change{Add: membersOf(2)})
	for range 10 {
		require.False(t, s.Followers()[0].Slow)
		for range 5 {
			s.wait(testTimeout / 5)
		}
		s.propose("x")
		s.saved()
		s.appended(2, s.log.last()-1)
	}
	require.True(t, s.Followers()[0].Slow)
	s.answerAll(2)
	s.answerAll(2)
	require.Equal(t, membersOf(2), s.Status().Membership.Learners)
	s.change(Change{Promote: []ID{2}})
}

// §4.2.1: a learner that catches up during another change is promoted after it.
func TestPaper421PromotionWaitsForAnotherChange(t *testing.T) {
	s := established(t, 3)
	s.change(Change{Add: membersOf(4)})
	s.answerAll(4)
	require.False(t, s.Status().Membership.Joint())
	s.answerAll(2)
	require.Equal(t, Index(3), s.committed())
	s.answerAll(4)
	require.True(t, s.Status().Membership.Joint())
}

// §4.2.2: a leader that removes itself does not count itself for the commit, and leads until then. After that it hands
// over, and does not lead again even if no member takes over.
func TestPaper422LeaderRemovesItself(t *testing.T) {
	s := established(t, 3)
	s.change(Change{Remove: []ID{1}})
	s.answerAll(2)
	require.Equal(t, Index(2), s.committed(), "1 and 2 are a majority of the old voters, but 2 is none of the new ones")
	s.answerAll(3)
	s.saved()
	require.Equal(t, Membership{Members: membersOf(2, 3)}, s.Status().Membership)
	s.answerAll(2)
	require.Equal(t, Index(3), s.committed())
	require.Equal(t, Leader, s.Role())
	s.answerAll(3)
	require.Equal(t, Index(4), s.committed())
	require.Equal(t, ID(2), s.Status().Transfer)
	require.Len(t, only[*TimeoutNow](s.output.Send, 2), 1)
	for range 5 {
		s.wait(testTimeout / 5)
		s.answerAll(2, 3)
	}
	require.Equal(t, Follower, s.Role())
	require.Empty(t, s.waitForTimeout(), "it is not of the cluster any more")
}

// After a while, a removed node reports no leader. No leader sends to it any more, and clients that follow its hint
// would never reach one.
func TestARemovedNodeForgetsItsLeader(t *testing.T) {
	s := newSolo(t, foundation(3))
	s.hear(2, &Append{Term: 1, PrevIndex: 1, PrevTerm: 1, Commit: 2, Entries: []Entry{membersEntry(2, 1, Membership{Members: membersOf(2, 3)})}})
	require.Equal(t, ID(2), s.Leader())
	require.Empty(t, s.waitForTimeout())
	require.Zero(t, s.Leader())
}

// A removed member becomes a stranger when its removal is committed. Before that, its membership may come back. The
// shell learns of it at that moment, and refuses the node's connections.
func TestARemovedNodeIsAStrangerOnceThatIsCommitted(t *testing.T) {
	s := newSolo(t, foundation(3))
	s.hear(2, &Append{Term: 1, PrevIndex: 1, PrevTerm: 1, Commit: 1, Entries: []Entry{membersEntry(2, 1, Membership{Members: membersOf(1, 2)})}})
	require.True(t, has(s.Known(), 3, 3))
	s.hear(2, &Append{Term: 1, PrevIndex: 2, PrevTerm: 1, Commit: 2})
	require.True(t, s.output.Membership)
	require.False(t, has(s.Known(), 3, 3))
}

// §4.2.2: a member whose removal is not committed may be the only one that has the entry. It campaigns, because the
// others may need its log, but does not count its own vote.
func TestPaper422RemovedAndStillNeeded(t *testing.T) {
	stored := withLog(2, 1)
	stored.Entries[0] = membersEntry(2, 1, Membership{Members: membersOf(2), Former: membersOf(1, 2)})
	stored.Entries = append(stored.Entries, membersEntry(3, 1, Membership{Members: membersOf(2)}))
	s := newSolo(t, stored)
	require.Len(t, only[*PreVote](s.waitForTimeout(), 2), 1)
	require.Equal(t, PreCandidate, s.Role(), "its own vote does not count")
	s.hear(2, &PreVoteReply{Term: 1, Attempt: s.attempt, Granted: true})
	s.saved()
	s.hear(2, &VoteReply{Term: 2, Granted: true})
	require.Equal(t, Leader, s.Role())
}

// A voter was removed and added again as a learner, and restarts without knowing what is committed. It may win an
// election. When it steps down it is a learner, and not removed: its data directory is still needed.
func TestALearnerThatLedIsNotRemoved(t *testing.T) {
	stored := withLog(2, 1)
	stored.Entries[0] = membersEntry(2, 1, Membership{Members: membersOf(2), Former: membersOf(1, 2)})
	stored.Entries = append(stored.Entries, membersEntry(3, 1, Membership{Members: membersOf(2)}),
		membersEntry(4, 1, Membership{Members: membersOf(2), Learners: membersOf(1)}))
	s := newSolo(t, stored)
	s.waitForTimeout()
	s.hear(2, &PreVoteReply{Term: 1, Attempt: s.attempt, Granted: true})
	s.saved()
	s.hear(2, &VoteReply{Term: 2, Granted: true})
	require.Equal(t, Leader, s.Role())
	s.saved()
	s.appended(2, s.log.last())
	require.Equal(t, s.log.last(), s.committed())
	s.hear(2, &StaleTerm{Term: 3})
	require.Equal(t, Follower, s.Role())
	require.Zero(t, s.Status().Removed)
}

// §4.3: in a joint membership, an entry is committed when a majority of both halves has it.
func TestPaper43CommitNeedsBothHalves(t *testing.T) {
	s := jointly(t)
	last, before := s.log.last(), s.committed()
	s.appended(2, last)
	s.appended(3, last)
	require.Equal(t, before, s.committed(), "all of the old voters, and one of two new ones")
	s.appended(4, last)
	require.Equal(t, last, s.committed())
	require.Equal(t, Membership{Members: membersOf(1, 4)}, s.Status().Membership, "and the leader leaves the joint membership by itself")
	require.Len(t, s.lead.peers, 1)

	s = jointly(t)
	s.appended(4, last)
	require.Equal(t, before, s.committed(), "all of the new voters, and one of three old ones")
}

// §4.3: a read waits for both majorities.
func TestPaper43ReadNeedsBothHalves(t *testing.T) {
	s := jointly(t)
	s.read(7)
	s.confirm(2, s.lead.round)
	s.confirm(3, s.lead.round)
	require.Empty(t, s.output.Reads)
	s.confirm(4, s.lead.round)
	require.Equal(t, []Read{{ID: 7, Index: 3}}, s.output.Reads)
}

// §4.3: a leader that hears only one half steps down.
func TestPaper43QuorumCheckNeedsBothHalves(t *testing.T) {
	for half, heard := range map[string][]ID{"old": {2, 3}, "new": {4}} {
		s := jointly(t)
		for range 6 {
			for _, id := range heard {
				s.appended(id, 1)
			}
			s.wait(testTimeout / 5)
		}
		require.Equal(t, Follower, s.Role(), "hearing the %s voters", half)
	}
}

// §4.3: an election and its pre-vote need a majority of both halves. They are lost as soon as one majority can't be
// reached.
func TestPaper43ElectionNeedsBothHalves(t *testing.T) {
	stored := withLog(3, 1)
	stored.Entries[0] = membersEntry(2, 1, Membership{Members: membersOf(1, 4, 5), Former: membersOf(1, 2, 3)})
	s := newSolo(t, stored)
	s.waitForTimeout()
	grant := func(id ID) { s.hear(id, &PreVoteReply{Term: 1, Attempt: s.attempt, Granted: true}) }
	grant(2)
	grant(3)
	require.Equal(t, PreCandidate, s.Role())
	grant(4)
	require.Equal(t, Candidate, s.Role())
	s.saved()
	s.hear(5, &VoteReply{Term: 2, Granted: true})
	s.hear(4, &VoteReply{Term: 2, Granted: true})
	require.Equal(t, Candidate, s.Role())
	s.hear(2, &VoteReply{Term: 2})
	require.Equal(t, Candidate, s.Role())
	s.hear(3, &VoteReply{Term: 2})
	require.Equal(t, Follower, s.Role(), "two of three old voters refused")
}

// §4.3: a leader that is elected in a joint membership ends it after its first commit.
func TestPaper43ASuccessorFinishesTheChange(t *testing.T) {
	stored := withLog(3, 1)
	stored.Entries[0] = membersEntry(2, 1, Membership{Members: membersOf(1, 2), Former: membersOf(1, 2, 3)})
	s := newSolo(t, stored)
	s.takeLead()
	s.refusesChange(Change{Add: membersOf(4)}, ErrNoCommitYet)
	s.answerAll(2)
	s.saved()
	require.Equal(t, Membership{Members: membersOf(1, 2)}, s.Status().Membership)
}

// A reply that a node sent before it was removed is ignored after another disk was added with its ID.
func TestAnswersOfAnEarlierIncarnationDoNotCount(t *testing.T) {
	s := established(t, 3)
	s.change(Change{Remove: []ID{3}})
	s.answerAll(2, 3)
	s.saved()
	s.answerAll(2)
	s.change(Change{Add: []Member{{ID: 3, Incarnation: 33}}})
	s.answerAll(2)
	s.answerAll(3) // as incarnation 3, not 33
	require.Equal(t, Index(0), s.lead.peer(3).match)
	require.Len(t, s.Status().Membership.Learners, 1)
	s.step(Receive{Envelope{From: 3, To: 1, Incarnation: 33, Message: &Appended{Term: s.Term(), Match: s.log.last()}}})
	require.Equal(t, s.log.last()-1, s.lead.peer(3).match)
	require.Empty(t, s.Status().Membership.Learners)
}

// A node whose disk is not the one that the membership names does not count as that member.
func TestAnotherDiskIsAnotherNode(t *testing.T) {
	s := newSolo(t, foundation(3), func(c *Config) { c.Incarnation = 77 })
	require.Empty(t, s.waitForTimeout())
}

// §5: a snapshot has the membership at its index, joint or not, and nothing of later ones.
func TestPaper5SnapshotsHoldTheMembershipOfTheirIndex(t *testing.T) {
	s := jointly(t)
	last := s.log.last()
	require.Equal(t, Membership{Members: membersOf(1, 2, 3), Learners: membersOf(4)}, s.SnapshotAt(last-1).Membership)
	s.appended(2, last)
	s.appended(4, last)
	s.saved()
	joint := Membership{Members: membersOf(1, 4), Former: membersOf(1, 2, 3)}
	snapshot := s.SnapshotAt(last)
	require.Equal(t, joint, snapshot.Membership)
	s.step(Snapshotted{snapshot})
	s.durable.Snapshot, s.durable.Entries = snapshot, s.durable.Entries[len(s.durable.Entries)-1:]
	s.powerLoss()
	require.Equal(t, membersOf(1, 4), s.Status().Membership.Members)
	require.Equal(t, joint, s.membershipAt(last))
}

// A learner that can't finish a round costs its leader only heartbeats.
func TestASilentLearnerHoldsNothingUp(t *testing.T) {
	s := established(t, 1)
	s.change(Change{Add: membersOf(2)})
	for range 20 {
		s.wait(testTimeout)
		s.propose("x")
		s.saved()
	}
	require.Equal(t, s.log.last(), s.committed())
	require.False(t, s.Followers()[0].Active)
	require.Equal(t, 1, s.lead.peer(2).catchUp.round)
}

// A member that answers heartbeats may still store nothing. If a change made it necessary for the majority, nothing
// could be committed, not even a change that takes the first one back.
func TestAChangeNeedsVotersThatStoreEntries(t *testing.T) {
	for name, sicken := range map[string]func(*solo){
		"its disk is full": func(s *solo) { s.hear(3, &Appended{Term: s.Term(), Match: s.committed(), Full: true}) },
		"it has just died": func(s *solo) { s.step(Closed{Member: 3}) },
		"its disk hangs": func(s *solo) {
			stored := s.committed()
			s.appended(3, stored)
			s.propose("command")
			s.saved()
			for range 3 {
				s.appended(2, stored+1)
				s.wait(testTimeout / 2)
				s.appended(3, stored)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := established(t, 3)
			sicken(s)
			s.refusesChange(Change{Remove: []ID{2}}, ErrQuiet)
			s.change(Change{Remove: []ID{3}})
		})
	}
}

// A process's clock starts near zero, and a transfer may make it the leader within its first election timeout.
func TestAChangeDoesNotCountOnASilentVoterRightAfterTheStart(t *testing.T) {
	s := newSolo(t, foundation(3))
	s.randomizedTimeout = 0
	s.takeLead()
	s.appended(2, 2)
	require.Zero(t, s.clock)
	s.refusesChange(Change{Remove: []ID{2}}, ErrQuiet)
	s.change(Change{Remove: []ID{3}}) // member 2 has answered at time zero, which counts
}

// In a cluster that has been idle, a follower is not stuck just because another one has stored a new entry first.
func TestAFollowerThatLacksOnlyANewEntryIsNotStuck(t *testing.T) {
	s := established(t, 3)
	stored := s.committed()
	for range 4 {
		s.wait(testTimeout / 2)
		s.appended(2, stored)
		s.appended(3, stored)
	}
	s.propose("command")
	s.saved()
	s.appended(2, stored+1)
	s.change(Change{Remove: []ID{2}})
}
