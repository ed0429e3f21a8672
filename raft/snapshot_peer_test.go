package raft

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// These tests are about members that have lost their snapshots (snapshot_peer.go).

// Two of three members have lost their snapshots, and have an entry that they committed. The third has a snapshot, but
// lacks the entry. None of them can be elected. Together they have everything.
func TestASnapshotComesWithoutALeader(t *testing.T) {
	t.Run("they know the members", func(t *testing.T) { snapshotComesWithoutALeader(t, (*Stored).loseSnapshot) })
	t.Run("they know nobody", func(t *testing.T) {
		snapshotComesWithoutALeader(t, func(s *Stored) {
			s.loseSnapshot()
			s.Snapshot.Membership = Membership{}
		})
	})
}

func snapshotComesWithoutALeader(t *testing.T, lose func(*Stored)) {
	s := newScenario(t, 3)
	for _, a := range s.hosts {
		a.durable.Term = 3
		a.durable.Snapshot.Index, a.durable.Snapshot.Term, a.durable.Snapshot.Data = 5, 2, []byte("a state that takes more than one part")
		a.durable.Entries = entriesOf(6, 2, 3)
	}
	s.hosts[2].durable.Entries = entriesOf(6, 2)
	lose(&s.hosts[0].durable)
	lose(&s.hosts[1].durable)
	for _, a := range s.hosts {
		s.start(a)
	}
	s.run(5 * time.Second)
	for _, a := range s.hosts {
		require.Zero(t, a.node.Status().Hole)
		require.NotZero(t, a.node.Leader())
		require.GreaterOrEqual(t, a.node.Status().Commit, Index(7))
		require.Equal(t, Term(3), a.node.log.term(7))
	}
}

// If no member has a snapshot, none can lead, and each reports which entries it lacks.
func TestWithoutAnySnapshotThereIsNoLeader(t *testing.T) {
	s := newScenario(t, 3)
	for _, a := range s.hosts {
		a.durable.Term, a.durable.Snapshot.Index, a.durable.Snapshot.Term, a.durable.Entries = 3, 5, 2, entriesOf(6, 2, 3)
		a.durable.loseSnapshot()
		s.start(a)
	}
	s.run(5 * time.Second)
	for _, a := range s.hosts {
		require.Equal(t, Hole{1, 5}, a.node.Status().Hole)
		require.Zero(t, a.node.Leader())
	}
}

func withoutSnapshot() Stored {
	stored := withLog(3, 2, 2)
	stored.loseSnapshot()
	return stored
}

// The only node with a snapshot may be damaged itself, and then asks for no votes.
func TestAnyUnknownNodeIsAskedForItsSnapshot(t *testing.T) {
	for _, request := range []Message{&TermQuery{Term: 2, Nonce: 1}, &Fetch{Term: 2, Index: 3, EntryTerm: 2, From: 1}} {
		one[*SnapshotRequest](t, newSolo(t, withoutSnapshot()).hear(4, request), 4)
	}
}

// A member without a snapshot has no state. Until it gets one, it serves no reads and acknowledges no entries.
func TestAMemberWithoutASnapshotServesNothing(t *testing.T) {
	s := newSolo(t, withoutSnapshot())
	lost := one[*Lost](t, s.hear(2, &Append{Term: 2, PrevIndex: 3, PrevTerm: 2, Commit: 3}), 2)
	require.EqualValues(t, 0, lost.Last)
	require.NoError(t, s.Read(s.clock, 1, ByRound))
	ask := one[*ReadIndex](t, s.drain(), 2).Ask
	s.hear(2, &ReadIndexReply{Term: 2, Ask: ask, Index: 3, Last: 3})
	require.Empty(t, s.output.Reads)
	require.Zero(t, s.committed())
}

// A snapshot comes in parts, from any member that has the next one. The latest snapshot that is offered is taken. A
// transfer continues where it stopped, or starts again with another snapshot.
func TestASnapshotComesInParts(t *testing.T) {
	s := newSolo(t, withoutSnapshot())
	part := func(index Index, offset uint64, data string) *SnapshotPart {
		return &SnapshotPart{Term: 9, Index: index, IndexTerm: 2, Offset: offset, Total: 4, Sum: checksum([]byte("abcd")), Data: []byte(data), Membership: foundation(3).Snapshot.Membership}
	}
	require.Equal(t, &SnapshotRequest{Term: 2}, one[*SnapshotRequest](t, s.waitForTimeout(), 3))
	require.Equal(t, &SnapshotRequest{Term: 2, Index: 2, IndexTerm: 2, Offset: 2}, one[*SnapshotRequest](t, s.hear(2, part(2, 0, "ab")), 2))
	require.Empty(t, s.hear(3, part(2, 0, "ab")), "nothing new")
	require.Empty(t, s.hear(3, part(1, 0, "ab")), "an earlier one")
	require.Equal(t, &SnapshotRequest{Term: 2, Index: 3, IndexTerm: 2, Offset: 2}, one[*SnapshotRequest](t, s.hear(3, part(3, 0, "ab")), 3))
	require.Equal(t, &SnapshotRequest{Term: 2, Index: 3, IndexTerm: 2, Offset: 2}, one[*SnapshotRequest](t, s.waitForTimeout(), 2), "nothing has come for long, so any member may send the rest")
	require.Equal(t, &SnapshotRequest{Term: 2}, one[*SnapshotRequest](t, s.waitForTimeout(), 3), "nobody does")
	s.hear(2, part(2, 0, "ab"))
	s.hear(2, part(2, 2, "cd"))
	require.Equal(t, Index(2), s.Status().Snapshot)
	require.Equal(t, Term(2), s.Term(), "the sender is not a leader")
	require.Zero(t, s.Status().Hole, "what it had after it goes on from there")
	require.Equal(t, Index(3), s.Status().Last)

	s = newSolo(t, withLog(3, 2))
	s.hear(2, part(3, 0, "abcd"))
	require.Equal(t, Index(1), s.Status().Snapshot, "it has one")
}

// farWithoutSnapshots is a cluster whose members are 100 ms apart. Only the third has a snapshot. All sizes are those
// of a running lockd, divided by 64, so 640 KB take as long as 40 MB there.
func farWithoutSnapshots(t testing.TB) *scenario {
	s := newScenario(t, 3)
	c := &s.config
	c.ElectionTimeout, c.Heartbeat = 600*time.Millisecond, 50*time.Millisecond
	c.MaxAppendBytes, c.MaxInflight, c.MaxInflightBytes, c.MinInflightBytes, c.ChunkBytes = 1<<20/64, 256, 8<<20/64, 64<<10/64, 256<<10/64
	for _, a := range s.hosts {
		for _, b := range s.hosts {
			s.latency[link{a.id, b.id}] = 100 * time.Millisecond
		}
		a.durable.Term = 3
		a.durable.Snapshot.Index, a.durable.Snapshot.Term, a.durable.Snapshot.Data = 5, 2, make([]byte, snapshotSize)
		a.durable.Entries = entriesOf(6, 2, 3)
	}
	s.hosts[2].durable.Entries = entriesOf(6, 2)
	s.hosts[0].durable.loseSnapshot()
	s.hosts[1].durable.loseSnapshot()
	for _, a := range s.hosts {
		s.start(a)
	}
	return s
}

// runUntilSnapshot lets time pass until the first member has a snapshot, and returns the time.
func (s *scenario) runUntilSnapshot() time.Duration {
	for s.hosts[0].node.Status().Snapshot == 0 {
		require.Less(s.t, s.now, time.Minute)
		s.run(s.now + 10*time.Millisecond)
	}
	return s.now
}

// A member without a snapshot requests many parts ahead. With one part in each round trip, this transfer would take 32
// seconds, in which there is no leader.
func TestASnapshotFromAPeerTravelsFast(t *testing.T) {
	require.Less(t, farWithoutSnapshots(t).runUntilSnapshot(), 4*time.Second)
}

// A lost part is requested again when the last part in flight has arrived. If the last part itself is lost, the
// election timeout repeats the request. Parts that have arrived are kept.
func TestALostPartIsRequestedAgain(t *testing.T) {
	s := farWithoutSnapshots(t)
	for at := 1500 * time.Millisecond; at < 3*time.Second; at += 300 * time.Millisecond {
		s.at(at, func() { s.dropNext[link{3, 1}] = []string{"SnapshotPart"} })
	}
	require.Less(t, s.runUntilSnapshot(), 4*time.Second)

	s = farWithoutSnapshots(t)
	for s.hosts[0].node.incoming == nil || s.hosts[0].node.incoming.requests.asked < snapshotSize {
		s.run(s.now + time.Millisecond)
	}
	s.run(s.now + 99*time.Millisecond)
	s.blocked[link{3, 1}] = true
	s.run(s.now + 10*time.Millisecond)
	s.blocked[link{3, 1}] = false
	require.Less(t, s.runUntilSnapshot(), 6*time.Second)
}

// Several parts are requested ahead. The snapshot may then fail its checksum, or the sender's parts may have another
// size.
func TestSnapshotPartsOfOtherSizes(t *testing.T) {
	s := newSolo(t, withoutSnapshot())
	data := []byte("a snapshot of some fifty bytes, in parts of seven.")
	part := func(offset uint64, sum uint64) *SnapshotPart {
		end := min(offset+7, uint64(len(data)))
		return &SnapshotPart{Term: 2, Index: 3, IndexTerm: 2, Offset: offset, Total: uint64(len(data)), Sum: sum, Data: data[offset:end], Membership: foundation(3).Snapshot.Membership}
	}
	s.waitForTimeout()
	asked := only[*SnapshotRequest](s.hear(2, part(0, 1)), 2)
	for len(asked) > 0 && asked[0].Offset > 0 {
		next := asked[0]
		asked = append(asked[1:], only[*SnapshotRequest](s.hear(2, part(next.Offset, 1)), 2)...)
	}
	require.Zero(t, s.Status().Snapshot)
	require.NotEmpty(t, asked, "what fails its checksum is asked for from its beginning")
	require.Empty(t, s.hear(2, &SnapshotPart{Term: 2, Index: 9, IndexTerm: 2, Total: 9, Membership: foundation(3).Snapshot.Membership}), "an empty part is no progress")
}

func TestASnapshotOfALaterTermRaisesTheTerm(t *testing.T) {
	s := newSolo(t, withoutSnapshot())
	term, data := s.Term()+1, []byte("state")
	s.hear(2, &SnapshotPart{
		Term: term, Index: 9, IndexTerm: term, Membership: foundation(3).Snapshot.Membership,
		Total: uint64(len(data)), Sum: checksum(data), Data: data,
	})
	require.Equal(t, Index(9), s.Status().Snapshot)
	require.Equal(t, term, s.writing[0].Term)
}
