package raft

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Thesis §6.4: "followers can help offload the processing of read-only queries". In these tests the leader is member 2
// and the follower is member 1, unless they say otherwise.

// following returns a follower that has heard its leader and has committed entry 2.
func following(t testing.TB) *solo {
	s := newSolo(t, foundation(3))
	s.leaderAppends(2, 2)
	s.saved()
	require.Equal(t, Index(2), s.committed())
	return s
}

// leaderAppends delivers member 2's first Append as the leader of a term. The leader's log ends with entry 2.
func (s *solo) leaderAppends(term Term, commit Index) []Envelope {
	return s.hear(2, &Append{Term: term, PrevIndex: 1, PrevTerm: 1, Commit: commit, Entries: entriesOf(2, 2)})
}

// requestNumber reads at the follower, and returns the number of the request that it sends.
func (s *solo) requestNumber(id uint64) uint64 { return one[*ReadIndex](s.t, s.read(id), 2).Ask }

func (s *solo) readIndexReply(ask uint64, index Index) {
	s.hear(2, &ReadIndexReply{Term: s.Term(), Ask: ask, Index: index})
}

func TestPaper64FollowerAsksItsLeader(t *testing.T) {
	s := following(t)
	for id := range uint64(3) {
		require.NoError(t, s.Read(s.clock, id, ByRound))
	}
	sent := s.drain()
	require.Len(t, sent, 1, "one message for all reads that wait")
	require.Empty(t, s.drain(), "once")
	s.readIndexReply(one[*ReadIndex](t, sent, 2).Ask, 2)
	require.Equal(t, []Read{{0, 2}, {1, 2}, {2, 2}}, s.output.Reads)
	s.drain()
	require.Empty(t, s.output.Reads, "once")
}

// The leader may have committed more than the follower knows of. The read waits for that.
func TestPaper64FollowerServesWhatItHasApplied(t *testing.T) {
	s := following(t)
	s.readIndexReply(s.requestNumber(7), 4)
	require.Empty(t, s.output.Reads)
	s.hear(2, &Append{Term: 2, PrevIndex: 2, PrevTerm: 2, Commit: 3, Entries: entriesOf(3, 2, 2)})
	require.Empty(t, s.output.Reads, "entry 3 is not entry 4")
	s.hear(2, &Append{Term: 2, PrevIndex: 4, PrevTerm: 2, Commit: 4})
	require.Equal(t, []Read{{ID: 7, Index: 4}}, s.output.Reads)
	require.Len(t, s.output.Commit, 1, "and the entry comes with it")
}

// An answer to an older request says nothing about what was committed since. Compare etcd-io/raft#397.
func TestAnOlderRequestConfirmsNoNewerRead(t *testing.T) {
	s := following(t)
	first, second := s.requestNumber(1), s.requestNumber(2)
	require.Less(t, first, second)
	s.readIndexReply(first, 2)
	require.Equal(t, []Read{{ID: 1, Index: 2}}, s.output.Reads)
	s.readIndexReply(first, 2)
	require.Empty(t, s.output.Reads, "and an answer that comes twice as little")
	s.readIndexReply(second, 2)
	require.Equal(t, []Read{{ID: 2, Index: 2}}, s.output.Reads)
}

// An older request that reached the leader after a newer one has the later index. The newer read waits for that index
// too, because reads are served in order.
func TestAnOlderRequestMayBeAnsweredWithALaterIndex(t *testing.T) {
	s := following(t)
	first, second := s.requestNumber(1), s.requestNumber(2)
	s.readIndexReply(first, 4)
	s.readIndexReply(second, 3)
	require.Empty(t, s.output.Reads)
	s.hear(2, &Append{Term: 2, PrevIndex: 2, PrevTerm: 2, Commit: 4, Entries: entriesOf(3, 2, 2)})
	require.Equal(t, []Read{{ID: 1, Index: 4}, {ID: 2, Index: 4}}, s.output.Reads)
}

// A newer answer also confirms older reads, which began before that request as well.
func TestANewerRequestConfirmsOlderReads(t *testing.T) {
	s := following(t)
	first, second := s.requestNumber(1), s.requestNumber(2)
	s.readIndexReply(second, 3)
	s.readIndexReply(first, 2)
	require.Empty(t, s.output.Reads, "entry 3 is on its way: an older answer that comes late takes nothing back")
	s.hear(2, &Append{Term: 2, PrevIndex: 2, PrevTerm: 2, Commit: 3, Entries: entriesOf(3, 2)})
	require.Equal(t, []Read{{1, 3}, {2, 3}}, s.output.Reads)
}

// A member that restarts within a term begins with another number. Otherwise an answer to its earlier process could
// confirm newer reads.
func TestARestartedFollowerIgnoresAnswersToItsEarlierProcess(t *testing.T) {
	s := following(t)
	before := s.requestNumber(1)
	s.powerLoss()
	s.leaderAppends(2, 2)
	after := s.requestNumber(2)
	require.NotEqual(t, before, after)
	s.readIndexReply(before, 2)
	require.Empty(t, s.output.Reads)
	s.readIndexReply(after, 2)
	require.Len(t, s.output.Reads, 1)
}

// After a heartbeat interval the follower asks again, with a new number, and either answer serves the read.
func TestALostRequestIsRepeated(t *testing.T) {
	s := following(t)
	first := s.requestNumber(1)
	due := s.Deadline()
	require.Equal(t, s.clock+s.config.Heartbeat, due, "the shell is told when")
	require.Empty(t, s.wait(s.config.Heartbeat-1))
	second := one[*ReadIndex](t, s.wait(1), 2).Ask
	require.Less(t, first, second)
	s.readIndexReply(first, 2)
	require.Equal(t, []Read{{ID: 1, Index: 2}}, s.output.Reads)
	require.Greater(t, s.Deadline(), s.clock+s.config.Heartbeat, "nothing is left to be asked")
}

// If the leader can be heard but not reached, reads are refused in the end and don't pile up.
func TestAReadThatIsNotAnsweredIsRefused(t *testing.T) {
	s := following(t)
	s.requestNumber(1)
	began := s.clock
	for len(s.output.Refused) == 0 {
		require.Less(t, s.clock, began+testTimeout)
		s.clock = s.Deadline()
		s.hear(2, &Append{Term: 2, PrevIndex: 2, PrevTerm: 2})
	}
	require.Equal(t, []uint64{1}, s.output.Refused)
	require.Equal(t, began+testTimeout, s.clock)
	s.drain()
	require.Empty(t, s.output.Refused, "once")
}

// A read is also refused in the end if its index is never committed at the follower.
func TestAReadWhoseEntryDoesNotComeIsRefused(t *testing.T) {
	s := following(t)
	s.readIndexReply(s.requestNumber(1), 9)
	require.Equal(t, s.clock+testTimeout, s.Deadline())
	s.wait(testTimeout)
	require.Equal(t, []uint64{1}, s.output.Refused)
}

func TestReadsAreRefusedWhenTheLeaderIsLost(t *testing.T) {
	s := newSolo(t, foundation(3))
	require.ErrorIs(t, s.Read(s.clock, 1, ByRound), ErrNoLeader, "it has had no leader yet")
	s = following(t)
	s.requestNumber(1)
	s.step(Closed{Member: 2})
	require.Equal(t, []uint64{1}, s.output.Refused)
	require.ErrorIs(t, s.Read(s.clock, 2, ByRound), ErrNoLeader)
}

// A new leader is asked again. Answers of the earlier one don't count any more.
func TestANewLeaderIsAskedAgain(t *testing.T) {
	s := following(t)
	first := s.requestNumber(1)
	sent := s.hear(3, &Append{Term: 3, PrevIndex: 2, PrevTerm: 2, Commit: 2})
	second := one[*ReadIndex](t, sent, 3)
	require.Equal(t, Term(3), second.Term)
	require.Less(t, first, second.Ask)
	s.hear(2, &ReadIndexReply{Term: 2, Ask: second.Ask, Index: 2})
	require.Empty(t, s.output.Reads)
	s.hear(3, &ReadIndexReply{Term: 3, Ask: second.Ask, Index: 2})
	require.Len(t, s.output.Reads, 1)
}

// The leader's own reads and those of followers share a round.
func TestPaper64OneRoundForTheReadsOfAll(t *testing.T) {
	s := established(t, 5)
	require.NoError(t, s.Read(s.clock, 7, ByRound))
	s.Step(s.clock, Receive{Envelope{From: 4, To: 1, Message: &ReadIndex{Term: 2, Ask: 40}}})
	s.Step(s.clock, Receive{Envelope{From: 5, To: 1, Message: &ReadIndex{Term: 2, Ask: 50}}})
	require.Len(t, s.drain(), 4, "one message to each follower")
	require.Empty(t, only[*ReadIndexReply](s.confirm(2, 1), 4))
	sent := s.confirm(3, 1)
	require.Equal(t, []Read{{ID: 7, Index: 2}}, s.output.Reads)
	require.Equal(t, &ReadIndexReply{Term: 2, Ask: 40, Index: 2, Last: 2}, one[*ReadIndexReply](t, sent, 4))
	require.Equal(t, &ReadIndexReply{Term: 2, Ask: 50, Index: 2, Last: 2}, one[*ReadIndexReply](t, sent, 5))
}

// A follower's request is confirmed by a round that began after it came, and never by a leader that was deposed.
func TestARequestIsConfirmedByALaterRound(t *testing.T) {
	s := established(t, 3)
	s.read(7)
	require.Empty(t, only[*ReadIndexReply](s.hear(3, &ReadIndex{Term: 2, Ask: 1}), 3))
	require.Empty(t, only[*ReadIndexReply](s.confirm(2, 1), 3), "that was on its way before")
	require.Len(t, only[*ReadIndexReply](s.confirm(2, 2), 3), 1)

	s.hear(3, &ReadIndex{Term: 2, Ask: 2})
	s.hear(2, &StaleTerm{Term: 3})
	require.Empty(t, s.hear(2, &Appended{Term: 2, Round: 3, Match: 2}))
	require.Empty(t, s.hear(3, &ReadIndex{Term: 3, Ask: 3}), "it does not lead any more")
}

// §8 holds for the reads of followers as well.
func TestPaper8NoAnswerBeforeTheTermsFirstCommit(t *testing.T) {
	s := newSolo(t, withLog(3, 1, 1))
	s.takeLead()
	s.hear(3, &ReadIndex{Term: 2, Ask: 1})
	require.Empty(t, only[*ReadIndexReply](s.confirm(2, 1), 3))
	sent := s.hear(2, &Appended{Term: 2, Round: 1, Match: 4})
	require.Equal(t, Index(4), one[*ReadIndexReply](t, sent, 3).Index)
}

// A leader that can't confirm anything drops requests above the bound.
func TestReadRequestsInFlightAreBounded(t *testing.T) {
	s := established(t, 3, func(c *Config) { c.MaxInflight = 4 })
	for ask := range uint64(10) {
		s.hear(3, &ReadIndex{Term: 2, Ask: ask})
	}
	require.Len(t, only[*ReadIndexReply](s.confirm(2, 4), 3), 4)
	s.hear(3, &ReadIndex{Term: 2, Ask: 11})
	require.Len(t, only[*ReadIndexReply](s.confirm(2, 5), 3), 1, "there is room again")
}

func TestAFollowerLearnsTheCommitFromTheAnswerToItsRead(t *testing.T) {
	for leaderTerm, served := range map[Term]int{1: 1, 2: 0} { // a later leader may have another entry there
		s := newSolo(t, withLog(3, 1)).afterGrace()
		s.hear(2, &Append{Term: leaderTerm, PrevIndex: 1, PrevTerm: 1, Commit: 1})
		s.saved()
		require.NoError(t, s.Read(s.clock, 1, ByLease))
		s.readIndexReply(one[*ReadIndex](t, s.drain(), 2).Ask, 2)
		require.Len(t, s.output.Reads, served)
	}
}
