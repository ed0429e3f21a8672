package raft

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// These tests are about leases (thesis §6.4.1), and about what must not break a promise. With a drift of 50,000 in a
// million, a leader counts 90.476 of 100 ms.

const testLease = testTimeout * 95 / 105

// lease requests a read by lease.
func (s *solo) lease(id uint64) []Envelope {
	require.NoError(s.t, s.Read(s.clock, id, ByLease))
	return s.drain()
}

// promise delivers a follower's reply to the Lease that was sent at that time.
func (s *solo) promise(from ID, sent time.Duration) []Envelope {
	return s.hear(from, &LeaseReply{Term: s.Term(), Sent: sent})
}

// leasing returns a leader of three that has requested a lease, and the time of the request. A round has served its
// read.
func leasing(t testing.TB) (s *solo, sent time.Duration) {
	s = established(t, 3)
	asked := s.lease(1)
	require.Equal(t, s.clock, one[*Lease](t, asked, 2).Sent)
	require.Equal(t, s.clock, one[*Lease](t, asked, 3).Sent)
	require.Empty(t, s.output.Reads, "no member has promised anything yet")
	return s, s.clock
}

func TestPaper641ReadByLeaseNeedsNoRound(t *testing.T) {
	s, sent := leasing(t)
	s.promise(2, sent)
	require.Empty(t, s.lease(2), "no message")
	require.Equal(t, []Read{{ID: 2, Index: 2}}, s.output.Reads)
	s.confirm(2, 1)
	require.Equal(t, []Read{{ID: 1, Index: 2}}, s.output.Reads, "the first went by a round")
	require.NotEmpty(t, only[*Append](s.read(3), 2), "a read by round starts one")
}

// The lease counts from when it was sent, and allows for drift on both sides.
func TestPaper641LeaseCountsFromItsSending(t *testing.T) {
	s, sent := leasing(t)
	s.clock = sent + testLease - time.Millisecond
	s.promise(2, sent)
	s.lease(2)
	require.Len(t, s.output.Reads, 1)
	s.clock = sent + testLease
	require.Len(t, only[*Append](s.lease(3), 2), 1, "it is over: a round is asked for")
	require.Empty(t, s.output.Reads)
}

// A majority must have promised, the leader included, and the oldest of those promises counts.
func TestPaper641LeaseNeedsAMajority(t *testing.T) {
	s := established(t, 5)
	s.lease(1)
	first := s.clock
	s.promise(2, first)
	s.lease(2)
	require.Empty(t, s.output.Reads)
	s.wait(testTimeout / 2)
	s.promise(3, s.clock)
	s.lease(3)
	require.Equal(t, []Read{{ID: 3, Index: 2}}, s.output.Reads)
	s.clock = first + testLease
	s.lease(4)
	require.Empty(t, s.output.Reads, "two of them are left, the leader and one follower")
	s.promise(2, first-1)
	s.promise(3, first)
	s.promise(4, s.clock)
	s.lease(5)
	require.Len(t, s.output.Reads, 1, "older answers that come late take nothing back")
}

// §8: a lease says that no other leader commits, and nothing about what was committed before.
func TestPaper8NoReadByLeaseBeforeTheTermsFirstCommit(t *testing.T) {
	s := newSolo(t, withLog(3, 1, 1))
	s.takeLead()
	s.lease(1)
	s.promise(2, s.clock)
	s.lease(2)
	require.Empty(t, s.output.Reads)
}

// The leader asks for promises with each heartbeat while there are reads by lease, and not much longer.
func TestPromisesAreAskedForWhileTheyAreUsed(t *testing.T) {
	s := established(t, 3)
	require.Empty(t, only[*Lease](s.wait(s.config.Heartbeat), 2), "no read needs them")
	s.lease(1)
	began := s.clock
	for s.clock < began+leaseIdle*testTimeout-s.config.Heartbeat {
		require.Len(t, only[*Lease](s.wait(s.config.Heartbeat), 2), 1)
		s.appended(2, 2)
	}
	require.Empty(t, only[*Lease](s.wait(s.config.Heartbeat), 2))
}

// Thesis §3.10: a member that is told to campaign is elected at once. The message may arrive at any time, also after
// the transfer was given up.
func TestATransferEndsTheLeaseForGood(t *testing.T) {
	s, sent := leasing(t)
	s.promise(2, sent)
	require.NoError(t, s.Transfer(s.clock, 3))
	sentNow := s.drain()
	require.Len(t, only[*TimeoutNow](sentNow, 3), 1)
	s.lease(2)
	require.Empty(t, s.output.Reads)
	for s.Status().Transfer != 0 {
		require.Empty(t, only[*Lease](s.wait(s.config.Heartbeat), 2))
		s.appended(2, 2)
	}
	s.promise(2, s.clock)
	s.lease(3)
	require.Empty(t, s.output.Reads)
	s.confirm(2, s.lead.round)
	require.Len(t, s.output.Reads, 3, "by a round, like the first")
}

// bound returns a follower of member 2 that has promised a lease.
func bound(t testing.TB) *solo {
	s := following(t)
	answer := one[*LeaseReply](t, s.hear(2, &Lease{Term: 2, Sent: 77}), 2)
	require.Equal(t, &LeaseReply{Term: 2, Sent: 77, Length: testTimeout}, answer)
	return s
}

// grantsVote returns whether the member votes for member 3 when asked.
func (s *solo) grantsVote() bool {
	s.t.Helper()
	preVote := one[*PreVoteReply](s.t, s.hear(3, &PreVote{Term: s.Term(), LastIndex: 9, LastTerm: s.Term()}), 3).Granted
	s.hear(3, &Vote{Term: s.Term() + 1, LastIndex: 9, LastTerm: s.Term()})
	voted := len(only[*VoteReply](s.saved(), 3)) > 0
	require.Equal(s.t, preVote, voted)
	return voted
}

// A closed connection is only a hint, and does not end a promise. Without a promise, the follower campaigns soon.
func TestAPromiseOutlivesAClosedConnection(t *testing.T) {
	s := following(t)
	s.step(Closed{Member: 2})
	require.Less(t, s.Deadline(), s.clock+2*s.config.Heartbeat)
	require.True(t, s.grantsVote(), "it promised nothing")

	s = bound(t)
	promised := s.clock
	s.clock += testTimeout / 2
	s.step(Closed{Member: 2})
	require.GreaterOrEqual(t, s.Deadline(), promised+testTimeout)
	require.Less(t, s.Deadline(), promised+testTimeout+2*s.config.Heartbeat, "then it is acted upon")
	s.clock = promised + testTimeout - 1
	require.False(t, s.grantsVote())
	s.clock++
	require.True(t, s.grantsVote())
}

// A promise does not bind a member that the leader itself tells to campaign.
func TestATransferOverridesAPromise(t *testing.T) {
	s := bound(t)
	s.hear(3, &Vote{Term: 3, LastIndex: 9, LastTerm: 2, Transfer: true})
	require.True(t, one[*VoteReply](t, s.saved(), 3).Granted)
	s = bound(t)
	s.hear(2, &TimeoutNow{Term: 2})
	require.Equal(t, Candidate, s.Role())
}

// A restarted member does not know its promises, so it waits for as long as they may last. Where no leader was ever
// elected, there is nothing to wait for.
func TestARestartedVoterKeepsItsPromise(t *testing.T) {
	require.True(t, newSolo(t, foundation(3)).grantsVote())
	s := bound(t)
	s.powerLoss()
	restarted := s.clock
	require.GreaterOrEqual(t, s.Deadline(), restarted+unrecordedLease, "nor does it campaign")
	s.clock = restarted + unrecordedLease - 1
	require.False(t, s.grantsVote())
	s.clock++
	require.True(t, s.grantsVote())
}

// The present leader ends that wait if it relies on no promise. An answer to the earlier process does not count.
func TestARestartedVoterAsksWhatItHasPromised(t *testing.T) {
	s := following(t)
	former := s.requestNumber(1)
	s.powerLoss()
	ask := one[*ReadIndex](t, s.leaderAppends(2, 2), 2).Ask
	s.readIndexReply(former, 2)
	s.hear(2, &ReadIndexReply{Term: 2, Ask: ask, Index: 2, Leased: true})
	s.step(Closed{Member: 2})
	require.False(t, s.grantsVote())

	s = following(t)
	s.powerLoss()
	ask = one[*ReadIndex](t, s.leaderAppends(2, 2), 2).Ask
	require.Empty(t, only[*ReadIndex](s.wait(s.config.Heartbeat-1), 2))
	require.Len(t, only[*ReadIndex](s.wait(1), 2), 1, "messages are lost")
	s.readIndexReply(ask, 2)
	require.Empty(t, only[*ReadIndex](s.wait(s.config.Heartbeat), 2))
	s.step(Closed{Member: 2})
	require.True(t, s.grantsVote())

	s = following(t)
	s.powerLoss()
	ask = one[*ReadIndex](t, s.leaderAppends(2, 2), 2).Ask
	s.hear(2, &Lease{Term: 2})
	s.readIndexReply(ask, 2)
	s.step(Closed{Member: 2})
	require.False(t, s.grantsVote(), "what it has promised since then holds")
}

// The leader says whether any promise that it asked for may still count.
func TestALeaderSaysWhetherItReliesOnPromises(t *testing.T) {
	s := established(t, 3)
	answer := func() bool {
		s.hear(3, &ReadIndex{Term: 2, Ask: 1})
		return one[*ReadIndexReply](t, s.confirm(2, s.lead.round), 3).Leased
	}
	require.False(t, answer())
	s.lease(1)
	require.True(t, answer())
	s.lead.askLeasesUntil = s.clock
	s.clock += testLease - 1
	require.True(t, answer())
	s.clock++
	require.False(t, answer())
}

// A restarted member knows by its term that it may have promised something. So the answer waits until the term is
// durable.
func TestALeaseIsAnsweredWhenTheTermIsDurable(t *testing.T) {
	s := newSolo(t, foundation(3))
	require.Empty(t, only[*LeaseReply](s.hear(2, &Lease{Term: 2}), 2))
	s.saved()
	require.Len(t, only[*LeaseReply](s.hear(2, &Lease{Term: 2}), 2), 1)
	require.Empty(t, only[*LeaseReply](s.hear(3, &Lease{Term: 1}), 3), "a deposed leader gets no promise")
}

// A follower's request may be answered by lease if that is enough for all its reads.
func TestAFollowersReadByLease(t *testing.T) {
	s := following(t)
	require.NoError(t, s.Read(s.clock, 1, ByLease))
	require.True(t, one[*ReadIndex](t, s.drain(), 2).Lease)
	require.NoError(t, s.Read(s.clock, 2, ByRound))
	require.False(t, one[*ReadIndex](t, s.drain(), 2).Lease)

	s, sent := leasing(t)
	s.promise(2, sent)
	require.Equal(t, &ReadIndexReply{Term: 2, Ask: 5, Index: 2, Leased: true, Last: 2}, one[*ReadIndexReply](t, s.hear(3, &ReadIndex{Term: 2, Ask: 5, Lease: true}), 3))
	require.Empty(t, only[*ReadIndexReply](s.hear(3, &ReadIndex{Term: 2, Ask: 6}), 3))
	s.clock += testLease
	require.Empty(t, only[*ReadIndexReply](s.hear(3, &ReadIndex{Term: 2, Ask: 7, Lease: true}), 3), "it falls back to a round")
}

func TestAPromiseOutlivesAShorterElectionTimeout(t *testing.T) {
	for _, length := range []time.Duration{unrecordedLease, 2 * unrecordedLease} {
		s := following(t)
		s.config.ElectionTimeout = length
		s.powerLoss()
		s.hear(2, &Lease{Term: 2, Length: length})
		s.saved()
		require.Equal(t, length, one[*LeaseReply](t, s.hear(2, &Lease{Term: 2, Length: length}), 2).Length)
		s.config.ElectionTimeout = testTimeout
		s.powerLoss()
		s.clock += length - 1
		require.False(t, s.grantsVote())
		s.clock++
		require.True(t, s.grantsVote())
	}
}
