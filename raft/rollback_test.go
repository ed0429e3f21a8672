package raft

import (
	"math"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOnlyAnAnswerToALaterRoundShowsARollback(t *testing.T) {
	s := established(t, 3)
	last, round := s.log.last(), s.lead.round
	s.hear(2, &Appended{Term: s.Term(), Round: round, Match: last})
	lacks := func(round uint64) []Envelope {
		return s.hear(2, &Mismatch{Term: s.Term(), Round: round, PrevIndex: last, Last: last - 1})
	}
	require.Empty(t, only[*RolledBack](lacks(round), 2), "the acknowledgement may have overtaken this answer")
	later := one[*Append](t, s.wait(s.config.Heartbeat), 2).Round
	require.Equal(t, last, one[*RolledBack](t, lacks(later), 2).Index)
	require.Len(t, only[*RolledBack](s.wait(s.config.Heartbeat), 2), 1, "messages are lost")
}

func TestARolledBackMemberAbstainsAndMarksItsDisk(t *testing.T) {
	s := following(t)
	s.step(Receive{Envelope: Envelope{From: 2, To: 1, Incarnation: s.members().find(2).Incarnation, Message: &RolledBack{Term: 2, Index: 9}}})
	require.True(t, s.InDoubt())
	require.True(t, s.writing[len(s.writing)-1].RolledBack)
	require.True(t, New(s.config, Stored{Term: 2, Snapshot: s.durable.Snapshot, RolledBack: true}, 0).InDoubt())
}

func TestOneOfTwoVotersIsRepairedWithoutAbstaining(t *testing.T) {
	s := established(t, 2)
	last := s.log.last()
	s.hear(2, &Appended{Term: s.Term(), Round: s.lead.round, Match: last})
	s.hear(2, &Mismatch{Term: s.Term(), Round: s.lead.round, PrevIndex: last, Last: last - 1}) // begins a round
	later := one[*Append](t, s.wait(s.config.Heartbeat), 2).Round
	sent := s.hear(2, &Mismatch{Term: s.Term(), Round: later, PrevIndex: last, Last: last - 1})
	sent = append(sent, s.wait(s.config.Heartbeat)...)
	require.Empty(t, only[*RolledBack](sent, 2))
	require.Equal(t, last-1, only[*Append](sent, 2)[0].PrevIndex)
	require.Equal(t, last, s.Followers()[0].RolledBack, "the leader reports it")

	s.hear(2, &Appended{Term: s.Term(), Round: later, Match: last})
	s.members().Members = with(s.members().Members, Member{ID: 3, Incarnation: 3})
	s.tellRollback(s.lead.peer(2))
	require.Empty(t, only[*RolledBack](s.outbox, 2), "nor is it told when a third voter has joined")
}

func TestNoChangeDependsOnAMemberThatIsToldOfItsRollback(t *testing.T) {
	rollBackAndRepair := func(s *solo, id ID) {
		last := s.log.last()
		s.hear(id, &Mismatch{Term: s.Term(), Round: s.lead.round, PrevIndex: last, Last: 0}) // begins a round
		later := one[*Append](t, s.wait(s.config.Heartbeat), id).Round
		one[*RolledBack](t, s.hear(id, &Mismatch{Term: s.Term(), Round: later, PrevIndex: last, Last: 0}), id)
		s.hear(id, &Appended{Term: s.Term(), Round: later, Match: last})
	}

	s := established(t, 1)
	s.change(Change{Add: membersOf(2)})
	s.hear(2, &Appended{Term: s.Term(), Round: s.lead.round, Match: s.log.last() - 1})
	rollBackAndRepair(s, 2)
	require.Len(t, s.members().Learners, 1, "it has caught up, and is not promoted")
	s.refusesChange(Change{Promote: []ID{2}}, ErrQuiet)

	s = established(t, 3)
	rollBackAndRepair(s, 2)
	s.refusesChange(Change{Remove: []ID{3}}, ErrQuiet)
	s.change(Change{Remove: []ID{2}})
}

// A follower whose log conflicts may name any end of it, the highest index too.
func TestARollbackIsProbedWhereverTheFollowersLogEnds(t *testing.T) {
	s := established(t, 3)
	last := s.log.last()
	s.hear(2, &Appended{Term: s.Term(), Round: s.lead.round, Match: last})
	conflict := Mismatch{Term: s.Term(), Round: s.lead.round, PrevIndex: last, Last: math.MaxUint64, ConflictTerm: 1, ConflictIndex: last}
	s.hear(2, &conflict) // begins a round
	conflict.Round = one[*Append](t, s.wait(s.config.Heartbeat), 2).Round
	sent := append(s.hear(2, &conflict), s.wait(s.config.Heartbeat)...)
	require.Equal(t, last-1, only[*Append](sent, 2)[0].PrevIndex)
}

// If the mark went earlier, a restart could end the abstention while entries are still missing on the disk.
func TestTheMarkOfARollbackGoesWhenTheRepairedLogIsDurable(t *testing.T) {
	s := following(t)
	nonce := one[*TermQuery](t, s.hear(2, &RolledBack{Term: 2, Index: 3}), 2).Nonce
	for _, from := range []ID{2, 3} {
		s.hear(from, &TermReply{Term: 2, Nonce: nonce, Since: 1, Settled: true, Membership: *s.members()})
	}
	s.saved()
	term := s.Term() + 1
	s.hear(2, &Append{Term: term, PrevIndex: 2, PrevTerm: 2})
	s.hear(2, &Append{Term: term, PrevIndex: 2, PrevTerm: 2, Entries: entriesOf(3, term)})
	require.Zero(t, s.Hole())
	s.step(Persisted{s.writing[0].Sequence})
	require.Len(t, s.writing, 2, "only the term is durable")
	s.step(Persisted{s.writing[1].Sequence})
	require.Len(t, s.writing, 3)
	require.True(t, s.writing[1].RolledBack)
	require.False(t, s.writing[2].RolledBack)
	require.True(t, s.Status().RolledBack)
}
