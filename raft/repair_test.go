package raft

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// These tests are about protocol-aware recovery (Alagappan et al., FAST 2018): what a member may do after its disk has
// lost a part of its log.

// damaged returns the disk of member 1 of three. Its log had entries of these terms after the bootstrap snapshot, and
// first..last are lost.
func damaged(first, last Index, terms ...Term) Stored {
	stored := withLog(3, terms...)
	stored.loseEntries(first, last)
	return stored
}

// The member votes as if it still had its last entry, however little it can read.
func TestPARVotesAsHoldingWhatItHeld(t *testing.T) {
	for _, c := range []struct {
		last    Position
		granted bool
	}{
		{Position{2, 2}, false}, // the last entry before the hole
		{Position{5, 2}, false}, // one entry short of the lost log
		{Position{9, 1}, false}, // longer than the lost log, but of an older term
		{Position{6, 2}, true},
		{Position{3, 3}, true},
	} {
		s := newSolo(t, damaged(3, 6, 2, 2, 2, 2, 2))
		s.clock += unrecordedLease // before its restart, it may have promised a lease
		preVote := one[*PreVoteReply](t, s.hear(2, &PreVote{Term: 3, LastIndex: c.last.Index, LastTerm: c.last.Term, Attempt: 1}), 2)
		require.Equal(t, c.granted, preVote.Granted, "%+v", c.last)
		s.hear(2, &Vote{Term: 4, LastIndex: c.last.Index, LastTerm: c.last.Term})
		require.Equal(t, c.granted, one[*VoteReply](t, s.saved(), 2).Granted, "%+v", c.last)
	}
}

// The member does not campaign, even if its leader tells it to.
func TestPARNeverCampaigns(t *testing.T) {
	s := newSolo(t, damaged(3, 3, 2, 2, 2))
	sent := s.waitForTimeout()
	require.Equal(t, Follower, s.Role())
	require.Empty(t, only[*PreVote](sent, 2))
	require.Greater(t, s.Deadline(), s.clock)
	s.hear(2, &Append{Term: 3, PrevIndex: 9, PrevTerm: 3})
	s.hear(2, &TimeoutNow{Term: 3})
	require.Equal(t, Follower, s.Role())

	s.hear(2, &Append{Term: 3, PrevIndex: 2, PrevTerm: 2, Entries: entriesOf(3, 2)})
	require.Zero(t, s.Status().Hole)
	s.saved()
	s.waitForTimeout()
	require.Equal(t, PreCandidate, s.Role(), "its log is repaired, and it campaigns like any member")
}

// The member acknowledges only entries that it can read, even if it has acknowledged more before.
func TestPARAcknowledgesWhatItCanRead(t *testing.T) {
	s := newSolo(t, damaged(4, 4, 2, 2, 2, 2))
	s.hear(2, &Append{Term: 3, PrevIndex: 5, PrevTerm: 2, Commit: 5})
	lost := one[*Lost](t, s.saved(), 2)
	require.Equal(t, &Lost{Term: 3, PrevIndex: 5, Last: 3}, lost)
	require.Equal(t, Hole{4, 4}, s.Status().Hole)
	sent := s.hear(2, &Append{Term: 3, PrevIndex: 3, PrevTerm: 2, Commit: 5, Entries: entriesOf(4, 2)})
	require.Empty(t, only[*Appended](sent, 2), "what it was sent is not on its disk yet")
	require.EqualValues(t, 4, one[*Appended](t, s.saved(), 2).Match)
	require.EqualValues(t, 5, s.Status().Stable)
}

// The leader's log decides. Entries after the hole that contradict it were never committed. The claim remains until the
// log is up to date with it.
func TestPARALeaderMayContradict(t *testing.T) {
	s := newSolo(t, damaged(3, 3, 2, 2, 2, 2))
	s.hear(2, &Append{Term: 4, PrevIndex: 2, PrevTerm: 2})
	require.Equal(t, Hole{3, 3}, s.Status().Hole)
	s.hear(2, &Append{Term: 4, PrevIndex: 2, PrevTerm: 2, Entries: entriesOf(3, 3, 3)})
	require.Zero(t, s.Status().Hole)
	require.Equal(t, []Term{2, 3, 3}, termsOf(s.Entries(0)))
	s.saved()
	require.Nil(t, s.durable.Damage)
}

// The entries before the hole may be older than the lost ones. The leader is told where to look for a match.
func TestPARAnOlderPrefixGivesWay(t *testing.T) {
	stored := withLog(3, 1, 1, 1)
	stored.Term = 3
	stored.Damage = &Damage{End: Position{6, 3}}
	s := newSolo(t, stored)
	lost := one[*Lost](t, s.hear(2, &Append{Term: 3, PrevIndex: 4, PrevTerm: 3}), 2)
	require.EqualValues(t, 1, lost.Last)
	s.hear(2, &Append{Term: 3, PrevIndex: 1, PrevTerm: 1, Entries: entriesOf(2, 1, 3, 3)})
	require.NotZero(t, s.Status().Hole)
	s.hear(2, &Append{Term: 3, PrevIndex: 4, PrevTerm: 3, Entries: entriesOf(5, 3, 3)})
	require.Zero(t, s.Status().Hole)
}

// If the snapshot is lost as well, the member gets the leader's.
func TestPARASnapshotFillsTheHole(t *testing.T) {
	s := newSolo(t, damaged(3, 3, 2, 2, 2))
	s.hear(2, &Chunk{Term: 2, Index: 3, IndexTerm: 2, Total: 1, Sum: checksum([]byte("x")), Data: []byte("x"), Membership: foundation(3).Snapshot.Membership})
	require.Zero(t, s.Status().Hole, "what is after the snapshot goes on from it")
	require.Equal(t, []Term{2}, termsOf(s.Entries(4)))
}

// The leader counts a damaged follower only for the entries that it can read. Committed entries stay committed.
func TestPARTheLeaderTakesBackWhatIsLost(t *testing.T) {
	s := newSolo(t, foundation(5))
	s.takeLead()
	s.appended(2, 2)
	s.appended(3, 2)
	require.EqualValues(t, 2, s.committed())
	s.propose("a")
	s.saved()
	s.appended(2, 3)
	sent := s.hear(2, &Lost{Term: s.Term(), PrevIndex: 3, Last: 1})
	probe := one[*Append](t, sent, 2)
	require.Equal(t, Position{1, 1}, Position{probe.PrevIndex, probe.PrevTerm})
	require.EqualValues(t, 2, s.committed())
	s.appended(3, 3)
	require.EqualValues(t, 2, s.committed(), "entry 3 is readable at two of five")
	s.appended(2, 3)
	require.EqualValues(t, 3, s.committed())
	require.Empty(t, s.hear(2, &Lost{Term: s.Term() - 1, PrevIndex: 3, Last: 1}), "of an earlier term")
}

// Without a leader, members repair each other. Each requests the entries before one that it has.
func TestPARPeersFillTheHole(t *testing.T) {
	s := newSolo(t, damaged(4, 5, 2, 2, 2, 2, 3))
	request := one[*Fetch](t, s.waitForTimeout(), 2)
	require.Equal(t, &Fetch{Term: 3, Index: 6, EntryTerm: 3, From: 3}, request)
	for _, ignored := range []*Fetched{
		{Term: 9, Index: 6, EntryTerm: 3},
		{Term: 9, Index: 6, EntryTerm: 2, PrevTerm: 2, Entries: entriesOf(4, 2, 2)},
		{Term: 9, Index: 5, EntryTerm: 3, PrevTerm: 2, Entries: entriesOf(4, 2)},
	} {
		s.hear(2, ignored)
		require.Equal(t, Hole{4, 5}, s.Status().Hole)
		require.Equal(t, Term(3), s.Term(), "the sender of a reply changes no term")
	}
	next := one[*Fetch](t, s.hear(2, &Fetched{Term: 1, Index: 6, EntryTerm: 3, PrevTerm: 1, Entries: entriesOf(5, 2)}), 2)
	require.Equal(t, &Fetch{Term: 3, Index: 5, EntryTerm: 2, From: 3}, next)
	s.hear(2, &Fetched{Term: 1, Index: 5, EntryTerm: 2, PrevTerm: 2, Entries: entriesOf(4, 2)})
	require.Zero(t, s.Status().Hole)
	s.saved()
	require.Equal(t, []Term{2, 2, 2, 2, 3}, termsOf(s.durable.Entries))
}

func TestFetchedEntriesAreRejectedIfClusterTimeWouldFallAfterThem(t *testing.T) {
	s := newSolo(t, damaged(4, 5, 2, 2, 2, 2, 3))
	late := entriesOf(4, 2, 2)
	late[1].Time = time.Hour
	s.Step(s.now, Receive{Envelope: Envelope{From: 2, To: 1, Incarnation: 2, Message: &Fetched{Term: 3, Index: 6, EntryTerm: 3, PrevTerm: 2, Entries: late}}})
	require.Contains(t, s.Status().Rejection, "cluster time would fall at entry 6")
	require.Equal(t, Hole{4, 5}, s.Status().Hole)
}

// Entries match by index and term. The entries before the hole are dropped if the lost record had replaced them.
func TestPARAPeerOverrulesAnOlderPrefix(t *testing.T) {
	stored := withLog(3, 2, 2, 2)
	stored.Term = 3
	stored.Damage = &Damage{End: Position{5, 3}, Behind: [][]Entry{entriesOf(5, 3)}}
	s := newSolo(t, stored)
	s.waitForTimeout()
	request := one[*Fetch](t, s.hear(2, &Fetched{Term: 3, Index: 5, EntryTerm: 3, PrevTerm: 3, Entries: entriesOf(4, 3)}), 2)
	require.Equal(t, &Fetch{Term: 3, Index: 4, EntryTerm: 3, From: 1}, request)
	s.hear(2, &Fetched{Term: 3, Index: 4, EntryTerm: 3, PrevTerm: 2, Entries: entriesOf(3, 3)})
	require.Zero(t, s.Status().Hole)
	require.Equal(t, []Term{2, 3, 3, 3}, termsOf(s.Entries(0)))
}

// Entries that have matched a leader's log since the damage are newer than anything after the hole, and are kept.
func TestPARNoPeerOverrulesALeader(t *testing.T) {
	stored := withLog(3, 2, 2, 2)
	stored.Term = 3
	stored.Damage = &Damage{End: Position{6, 3}, Behind: [][]Entry{entriesOf(6, 3)}}
	s := newSolo(t, stored)
	s.hear(3, &Append{Term: 5, PrevIndex: 4, PrevTerm: 2})
	s.hear(2, &Fetched{Term: 3, Index: 6, EntryTerm: 3, PrevTerm: 2, Entries: entriesOf(3, 3, 3, 3)})
	require.Equal(t, []Term{2, 2, 2}, termsOf(s.Entries(0)))
}

// A member sends only entries that certainly precede the named one, and no more than fit into a message.
func TestPARAnAnswerIsCertainAndBounded(t *testing.T) {
	stored := damaged(5, 5, 1, 2, 2, 2, 3, 3)
	for i := range stored.Entries {
		stored.Entries[i].Data = make([]byte, 40)
	}
	s := newSolo(t, stored)
	ask := func(index Index, term Term) *Fetched {
		return one[*Fetched](t, s.hear(2, &Fetch{Term: 9, Index: index, EntryTerm: term, From: 2}), 2)
	}
	require.Equal(t, []Term{2}, termsOf(ask(4, 2).Entries), "two would be more than fits")
	require.Equal(t, Term(1), ask(3, 2).PrevTerm+ask(2, 1).PrevTerm-1)
	require.Len(t, ask(7, 3).Entries, 1, "from after its own hole")
	require.Empty(t, ask(6, 3).Entries)
	require.Empty(t, ask(4, 3).Entries)
	require.Empty(t, ask(9, 3).Entries)
	require.Equal(t, Term(2), ask(5, 2).Entries[0].Term, "of one term, and so one before the other")
	require.Equal(t, Term(3), s.Term(), "and it changes nothing")
}

// A later leader's snapshot may end before the point up to which an earlier leader's log matched. That match no longer
// counts, because the log is replaced.
func TestPARASnapshotEndsWhatALeaderAgreedWith(t *testing.T) {
	stored := withLog(5, 2, 2)
	stored.Term, stored.Damage = 5, &Damage{End: Position{20, 5}}
	s := newSolo(t, stored)
	s.hear(2, &Append{Term: 5, PrevIndex: 3, PrevTerm: 2, Entries: entriesOf(4, 3, 5, 5, 5, 5)})
	require.False(t, s.logIntact())
	s.saved()
	s.hear(3, &Chunk{Term: 7, Index: 7, IndexTerm: 4, Total: 1, Sum: checksum([]byte("x")), Data: []byte("x"), Membership: foundation(5).Snapshot.Membership})
	require.Equal(t, Index(7), s.log.last())
	require.Equal(t, Hole{8, 20}, s.Status().Hole)
}

// A claim may be only an upper bound. The leader limits it to the end of its own log, in its own term and in its reply
// to this process. Otherwise a member that claims too much would vote for nobody after that leader has failed.
func TestPARAClaimIsLimitedByItsLeader(t *testing.T) {
	stored := withLog(3, 2, 2)
	stored.Term, stored.Damage = 2, &Damage{End: Position{40, 2}}
	s := newSolo(t, stored)
	heartbeat := &Append{Term: 2, PrevIndex: 3, PrevTerm: 2, Commit: 3}
	ask := one[*ReadIndex](t, s.hear(2, heartbeat), 2).Ask
	s.hear(2, &ReadIndexReply{Term: 2, Ask: ask - 1, Index: 3, Last: 3})
	require.Equal(t, Hole{4, 40}, s.Status().Hole, "an answer to the process before this one says nothing")
	s.hear(2, &ReadIndexReply{Term: 2, Ask: ask, Index: 3, Last: 4})
	require.Equal(t, Hole{4, 4}, s.Status().Hole)
	s.hear(2, &Append{Term: 2, PrevIndex: 3, PrevTerm: 2, Commit: 3, Entries: entriesOf(4, 2)})
	require.True(t, s.logIntact())
}

// The log may look intact to the rule of elections and still lack entries that the member acknowledged. It ends in a
// later term, but the disk has lost the record that had cut it. The leader believes the reply to its probe, and goes
// back.
func TestPARAWholeMemberMayLackWhatItAcknowledged(t *testing.T) {
	stored := withLog(3, 1, 3, 5)
	stored.Term, stored.Damage = 6, &Damage{End: Position{5, 4}, Behind: [][]Entry{entriesOf(5, 4)}}
	follower := newSolo(t, stored)
	require.True(t, follower.logIntact())
	said := one[*Mismatch](t, append(follower.hear(2, &Append{Term: 6, PrevIndex: 5, PrevTerm: 4}), follower.saved()...), 2)

	lead := withLog(3, 1, 3, 3, 4)
	lead.Term = 5
	leader := newSolo(t, lead)
	leader.takeLead()
	leader.appended(2, 5)
	leader.step(Unreachable{Member: 2})
	said.Round = leader.lead.round // of the probe
	sent := leader.hear(2, said)
	require.Less(t, one[*Append](t, sent, 2).PrevIndex, Index(5), "it goes back")
}

// Sometimes only the nodes that joined last can help each other. They know each other from entries after the hole.
// Replies are checked by index and term, whoever sent them.
func TestPARUnknownNodesMayHelp(t *testing.T) {
	stored := damaged(3, 3, 2, 2)
	behind := membersEntry(4, 2, Membership{Members: membersOf(1, 4, 5)})
	stored.Term, stored.Damage = 2, &Damage{End: Position{4, 2}, Behind: [][]Entry{{behind}}}
	stored.Entries = entriesOf(2, 1)
	s := newSolo(t, stored)
	sent := s.waitForTimeout()
	one[*Fetch](t, sent, 2)
	one[*Fetch](t, sent, 5)
	s.hear(5, &Fetched{Term: 2, Index: 4, EntryTerm: 2, PrevTerm: 1, Entries: entriesOf(3, 1)})
	require.True(t, s.logIntact())
	require.Equal(t, membersOf(1, 4, 5), s.Status().Membership.Members)
}

// Two of three members are damaged. The third has only its snapshot, which ends where the readable entries of the
// others begin. Together they have everything.
func TestASnapshotFillsAHoleWithoutALeader(t *testing.T) {
	s := newScenario(t, 3)
	for _, a := range s.hosts {
		a.durable.Term = 2
		a.durable.Entries = entriesOf(2, 2, 2, 2, 2, 2, 2, 2)
	}
	whole := &s.hosts[2].durable
	whole.Snapshot.Index, whole.Snapshot.Term, whole.Snapshot.Data = 5, 2, []byte("a state that takes more than one part")
	whole.Entries = entriesOf(6, 2)
	s.hosts[0].durable.loseEntries(3, 6)
	s.hosts[1].durable.loseEntries(3, 6)
	for _, a := range s.hosts {
		s.start(a)
	}
	s.run(20 * time.Second)
	for _, a := range s.hosts {
		require.Zero(t, a.node.Status().Hole, "member %d", a.id)
		require.NotZero(t, a.node.Leader())
	}
}

// The entry that added a node may be among the lost ones.
func TestADamagedMemberAsksACandidateThatItDoesNotKnow(t *testing.T) {
	stored := withLog(3, 2)
	stored.Damage = &Damage{End: Position{4, 2}, Behind: [][]Entry{entriesOf(4, 2)}}
	s := newSolo(t, stored)
	preVote := &PreVote{Term: 2, LastIndex: 3, LastTerm: 2, Attempt: 1}
	require.EqualValues(t, 4, one[*Fetch](t, s.hear(4, preVote), 4).Index)
	require.Empty(t, only[*Fetch](s.hear(2, preVote), 2), "known members are asked when the timer expires")
	require.Empty(t, only[*Fetch](s.hear(4, &Fetch{Term: 2, Index: 3, EntryTerm: 2, From: 1}), 4), "it would ask back")
	s.hear(2, &Append{Term: 2, PrevIndex: 2, PrevTerm: 2})
	require.Empty(t, only[*Fetch](s.hear(4, preVote), 4), "the leader sends what is missing")
}

func TestANewLeaderCutsWhatTheLastOneHasRepaired(t *testing.T) {
	stored := withLog(3, 1, 1, 1, 1, 1, 3)
	stored.loseEntries(3, 6)
	s := newSolo(t, stored)
	s.hear(2, &Append{Term: 4, PrevIndex: 2, PrevTerm: 1, Entries: withLog(3, 1, 1, 1).Entries[1:]})
	s.saved()
	s.hear(3, &Append{Term: 5, PrevIndex: 2, PrevTerm: 1, Entries: withLog(3, 1, 2).Entries[1:]})
	require.Equal(t, Position{Index: 3, Term: 2}, s.log.end())
	require.EqualValues(t, 3, s.damage.leaderMatch)
}
