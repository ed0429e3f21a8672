package raft

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// These tests check the rules of the Raft paper and of the thesis about reads, leadership transfer and snapshots,
// section by section.

// confirm delivers a reply to a round.
func (s *solo) confirm(from ID, round uint64) []Envelope {
	return s.hear(from, &Appended{Term: s.Term(), Round: round, Match: s.lead.peer(from).match})
}

// established returns a leader that has committed the first entry of its term.
func established(t testing.TB, size int, tune ...func(*Config)) *solo {
	s := newSolo(t, foundation(size), tune...)
	s.takeLead()
	for id := ID(2); id <= ID(size); id++ {
		s.appended(id, 2)
	}
	require.Equal(t, Index(2), s.committed())
	return s
}

// Thesis §6.4: a read waits for the replies of a majority to a round of heartbeats that began after the read.
func TestPaper64ReadIsConfirmedByAMajority(t *testing.T) {
	s := established(t, 5)
	sent := s.read(7)
	require.Equal(t, uint64(1), one[*Append](t, sent, 2).Round)
	require.Len(t, sent, 4)
	s.confirm(2, 1)
	s.confirm(2, 1)
	require.Empty(t, s.output.Reads)
	s.confirm(3, 0)
	require.Empty(t, s.output.Reads, "an answer to what was sent before the read began")
	s.confirm(3, 1)
	require.Equal(t, []Read{{ID: 7, Index: 2}}, s.output.Reads)
	s.confirm(4, 1)
	require.Empty(t, s.output.Reads, "once")
}

// Thesis §6.4: a reply to an earlier round may have been sent before the read began, and the follower may have a newer
// leader since. It confirms only the reads of that round.
func TestPaper64LateAnswerOfAnEarlierRound(t *testing.T) {
	s := established(t, 3)
	s.read(1)
	s.propose("x")
	s.saved()
	s.read(2)
	s.confirm(2, 1)
	require.Equal(t, []Read{{ID: 1, Index: 2}}, s.output.Reads)
	s.confirm(2, 2)
	require.Equal(t, []Read{{ID: 2, Index: 2}}, s.output.Reads)
}

// Thesis §6.4: a late, older reply does not take back what its sender has confirmed.
func TestPaper64OlderAnswerTakesNothingBack(t *testing.T) {
	s := established(t, 5)
	s.read(1)
	s.read(2)
	s.confirm(2, 2)
	s.confirm(2, 1)
	s.confirm(3, 2)
	require.Equal(t, []Read{{ID: 1, Index: 2}, {ID: 2, Index: 2}}, s.output.Reads)
}

// A single member is its own majority, so it serves a read at the next Drain.
func TestReadInAClusterOfOne(t *testing.T) {
	s := newSolo(t, foundation(1))
	s.takeLead()
	s.read(1)
	require.Equal(t, []Read{{ID: 1, Index: 2}}, s.output.Reads)
}

// A read may be confirmed before its index is committed. Then the leader's own disk can complete the commit.
func TestReadServedByTheLeadersDisk(t *testing.T) {
	s := newSolo(t, foundation(3))
	s.campaign()
	s.hear(2, &VoteReply{Term: 2, Granted: true})
	s.read(1)
	s.hear(2, &Appended{Term: 2, Round: 1, Match: 2})
	require.Empty(t, s.output.Reads)
	s.saved()
	require.Equal(t, []Read{{ID: 1, Index: 2}}, s.output.Reads)
}

// Thesis §6.4: all waiting reads share the next round.
func TestPaper64OneRoundForManyReads(t *testing.T) {
	s := established(t, 3)
	for id := range uint64(3) {
		require.NoError(t, s.Read(s.clock, id, ByRound))
	}
	require.Len(t, s.drain(), 2, "one message to each follower")
	require.Empty(t, s.drain())
	s.confirm(3, 1)
	require.Equal(t, []Read{{0, 2}, {1, 2}, {2, 2}}, s.output.Reads)
}

// §8: a leader knows what earlier leaders have committed only after it has committed an entry of its own term. It
// serves no reads before.
func TestPaper8NoReadBeforeTheTermsFirstCommit(t *testing.T) {
	s := newSolo(t, withLog(3, 1, 1))
	s.takeLead()
	s.read(1)
	s.confirm(2, 1)
	s.confirm(3, 1)
	require.Empty(t, s.output.Reads)
	s.hear(2, &Appended{Term: 2, Round: 1, Match: 4})
	require.Equal(t, []Read{{ID: 1, Index: 4}}, s.output.Reads)
	require.Len(t, s.output.Commit, 3, "and the entries come with it")
}

// A read sees everything that was committed when it began.
func TestReadIndexIsTheCommitIndex(t *testing.T) {
	s := established(t, 3)
	s.propose("x")
	s.saved()
	s.appended(2, 3)
	s.read(1)
	s.propose("y")
	s.saved()
	s.appended(3, 4)
	s.confirm(3, 1)
	require.Equal(t, []Read{{ID: 1, Index: 3}}, s.output.Reads)
}

// A mismatch confirms the leader too, and so does the reply to a part of a snapshot.
func TestAnyAnswerConfirms(t *testing.T) {
	for _, answer := range []Message{
		&Mismatch{Term: 2, Round: 1, PrevIndex: 2}, &ChunkReceived{Term: 2, Round: 1},
	} {
		s := established(t, 3)
		s.read(1)
		s.hear(2, answer)
		require.Len(t, s.output.Reads, 1, "%T", answer)
	}
}

// A deposed leader refuses the reads that are not confirmed.
func TestDeposedLeaderRefusesReads(t *testing.T) {
	s := established(t, 3)
	s.read(1)
	require.NoError(t, s.Read(s.clock, 2, ByRound))
	s.hear(2, &StaleTerm{Term: 3})
	require.Equal(t, []uint64{1, 2}, s.output.Refused)
	require.Empty(t, s.output.Reads)
	s.drain()
	require.Empty(t, s.output.Refused, "once")
}

// Thesis §3.10: the next leader first gets all entries, and is then told once to campaign. Meanwhile proposals are
// refused.
func TestPaper310Transfer(t *testing.T) {
	s := established(t, 3)
	s.propose("x")
	require.NoError(t, s.Transfer(s.clock, 3))
	require.Empty(t, only[*TimeoutNow](s.drain(), 3), "it lacks an entry")
	_, err := s.Propose(s.clock, []byte("y"))
	require.ErrorIs(t, err, ErrTransferring)
	require.ErrorIs(t, s.Transfer(s.clock, 2), ErrTransferring)
	require.Equal(t, ID(3), s.Status().Transfer)
	require.NoError(t, s.Read(s.clock, 1, ByRound), "it still leads")

	require.Empty(t, only[*TimeoutNow](s.appended(2, 3), 2), "not to another member")
	one[*TimeoutNow](t, s.appended(3, 3), 3)
	require.Empty(t, only[*TimeoutNow](s.drain(), 3), "once")
}

// Thesis §3.10: after an election timeout the transfer ends, and the leader accepts proposals again.
func TestPaper310TransferIsGivenUp(t *testing.T) {
	s := established(t, 3)
	require.NoError(t, s.Transfer(s.clock, 3))
	for asked := s.clock; s.clock < asked+testTimeout; {
		require.Equal(t, ID(3), s.Status().Transfer)
		s.wait(s.config.Heartbeat)
		s.appended(2, 2)
	}
	require.Zero(t, s.Status().Transfer)
	s.propose("x")
	require.NoError(t, s.Transfer(s.clock, 2))
}

// A follower that was told to campaign and was not elected is not chosen again for a while. Its log may be damaged, or
// its disk may hang. Otherwise a leader with a stalled disk would hand over to it again and again, and refuse proposals
// each time.
func TestAFollowerThatDidNotTakeOverIsPassedOver(t *testing.T) {
	s := established(t, 3)
	s.propose("x") // its disk hangs
	told := map[ID]int{}
	for range 40 {
		s.appended(2, s.log.last())
		s.appended(3, s.log.last())
		sent := s.wait(testTimeout / 5)
		for _, id := range []ID{2, 3} {
			told[id] += len(only[*TimeoutNow](sent, id))
		}
	}
	require.NotZero(t, told[2])
	require.NotZero(t, told[3], "2 does not take over")
	require.Zero(t, s.Status().Transfer)
	_, err := s.Propose(s.clock, []byte("y"))
	require.NoError(t, err, "no member takes over, and the others can commit")
}

// Thesis §3.10: a transfer without a named member goes to the follower that has most of the log.
func TestPaper310ClosestSuccessor(t *testing.T) {
	s := established(t, 3)
	s.propose("x")
	s.appended(3, 3)
	require.NoError(t, s.Transfer(s.clock, 0))
	require.Equal(t, ID(3), s.Status().Transfer)

	s = established(t, 3)
	s.propose("x")
	s.saved()
	s.appended(2, 2)
	s.hear(3, &Appended{Term: 2, Match: 3, Full: true})
	require.NoError(t, s.Transfer(s.clock, 0))
	require.Equal(t, ID(2), s.Status().Transfer, "the other one has no free space for what it would be asked to keep")

	s = established(t, 3)
	require.ErrorIs(t, s.Transfer(s.clock, 1), ErrNotMember)
	require.ErrorIs(t, s.Transfer(s.clock, 4), ErrNotMember)
	s = newSolo(t, foundation(1))
	s.takeLead()
	require.ErrorIs(t, s.Transfer(s.clock, 0), ErrNotMember, "there is no other member")
}

// Thesis §3.10: only the leader itself can start this election, which has no pre-vote.
func TestPaper310OnlyTheLeaderAsks(t *testing.T) {
	s := newSolo(t, foundation(3))
	s.hear(2, &TimeoutNow{Term: 1})
	require.Equal(t, Follower, s.Role(), "it has no leader")
	s.hear(2, &Append{Term: 2, PrevIndex: 1, PrevTerm: 1})
	s.hear(3, &TimeoutNow{Term: 2})
	require.Equal(t, Follower, s.Role(), "3 does not lead")
	s.hear(2, &TimeoutNow{Term: 2})
	require.Equal(t, Candidate, s.Role())
	require.True(t, one[*Vote](t, s.saved(), 3).Transfer)
}

// §7: compaction keeps some of the entries that the snapshot covers, for slow followers.
func TestPaper7Compaction(t *testing.T) {
	for _, c := range []struct {
		at    Index
		keep  int
		first Index
	}{
		{6, 0, 7}, {6, 1, 6}, {6, 3, 4}, {6, 5, 2}, {6, 6, 2}, {6, 50, 2}, {8, 0, 9}, {8, 3, 6},
	} {
		s := newSolo(t, withLog(3, 1, 1, 1, 2, 2, 2, 2), func(conf *Config) { conf.KeepBytes = c.keep * entryCost })
		s.hear(2, &Append{Term: 3, PrevIndex: 8, PrevTerm: 2, Commit: 8})
		s.saved()
		s.step(Snapshotted{s.SnapshotAt(c.at)})
		require.Equal(t, c.first, s.Status().First, "%+v", c)
		require.Equal(t, c.at, s.Latest().Index)
		require.Len(t, s.Entries(0), int(8-c.first+1), "%+v", c)
		s.step(Snapshotted{Snapshot{Index: c.at - 1}})
		require.Equal(t, c.at, s.Latest().Index, "an older snapshot is nothing new")
	}
	s := newSolo(t, withLog(3, 1, 1))
	require.Panics(t, func() { s.SnapshotAt(2) }, "nothing of it is committed")
}

// §7: a snapshot waits for the records that were given to the disk before it. Otherwise a power loss could leave it
// beside an older term.
func TestPaper7ASnapshotDoesNotOvertakeTheRecords(t *testing.T) {
	s := newSolo(t, withLog(3, 1, 1))
	s.hear(2, &Append{Term: 5, PrevIndex: 3, PrevTerm: 1, Commit: 3})
	require.Equal(t, []Index{3, 1}, []Index{s.Status().Applied, s.Covered()}, "term 5 is not durable yet")
	require.Panics(t, func() { s.Step(s.clock, Snapshotted{s.SnapshotAt(3)}) })
	s.saved()
	require.Equal(t, Index(3), s.Covered())
	s.hear(2, &Append{Term: 5, PrevIndex: 3, PrevTerm: 1, Commit: 3, Entries: entriesOf(4, 5)})
	s.hear(2, &Append{Term: 5, PrevIndex: 4, PrevTerm: 5, Commit: 4})
	require.Equal(t, []Index{4, 3}, []Index{s.Status().Applied, s.Covered()}, "handed out after a record that is still on its way")
	s.saved()
	require.Equal(t, Index(4), s.Covered())
}

// sending returns a leader that sends a snapshot of ten bytes at entry 3 to member 2. A chunk has four bytes, and eight
// bytes may be in flight. The second result has the messages that were sent.
func sending(t testing.TB, tune ...func(*Config)) (*solo, []*Chunk) {
	s := established(t, 3, append(tune, func(c *Config) { c.KeepBytes, c.ChunkBytes, c.MinInflightBytes, c.MaxInflightBytes = 0, 4, 8, 8 })...)
	s.propose("x")
	s.saved()
	s.appended(3, 3)
	snapshot := s.SnapshotAt(3)
	snapshot.Data = []byte("0123456789")
	require.Empty(t, s.step(Snapshotted{snapshot}))
	s.propose("y")
	return s, only[*Chunk](s.hear(2, &Mismatch{Term: 2, PrevIndex: 3, Last: 2}), 2)
}

// received delivers the reply to a chunk: the follower has this many bytes.
func (s *solo) received(c *Chunk, offset uint64) []*Chunk {
	return only[*Chunk](s.hear(2, &ChunkReceived{Term: 2, Round: c.Round, Index: 3, Offset: offset}), 2)
}

func textOf(chunks []*Chunk) (text []string) {
	for _, c := range chunks {
		text = append(text, string(c.Data))
	}
	return text
}

// §7: a follower that needs compacted entries gets the snapshot in chunks, several ahead of its replies.
func TestPaper7LeaderSendsChunks(t *testing.T) {
	s, first := sending(t)
	require.Equal(t, []string{"0123", "4567"}, textOf(first), "as much as may be on its way")
	require.Equal(t, []any{Index(3), Term(2), uint64(0), uint64(10)}, []any{first[0].Index, first[0].IndexTerm, first[0].Offset, first[0].Total})
	require.Equal(t, foundation(3).Snapshot.Membership, first[0].Membership)
	require.True(t, s.Followers()[0].Installing)
	require.Empty(t, s.drain())

	rest := s.received(first[0], 4)
	require.Equal(t, []string{"89"}, textOf(rest))
	require.Empty(t, s.received(first[0], 4), "said twice")
	require.Empty(t, s.received(first[1], 8), "there is no more")

	after := one[*Append](t, s.appended(2, 3), 2)
	require.Equal(t, Index(3), after.PrevIndex)
	require.Len(t, after.Entries, 1)
	require.False(t, s.Followers()[0].Installing)
}

// §7: a lost chunk is sent again as soon as a reply shows it. That is a reply to a later chunk, which the follower
// could not use.
func TestPaper7LostChunkIsRepeated(t *testing.T) {
	s, first := sending(t)
	again := s.received(first[1], 0)
	require.Equal(t, []string{"0123", "4567"}, textOf(again), "the first one was lost")
	require.Empty(t, s.received(first[1], 0), "an earlier reply is ignored")

	last := s.received(again[1], 8)
	require.Equal(t, []string{"89"}, textOf(last))
	beat := one[*Chunk](t, s.wait(s.config.Heartbeat), 2)
	require.Empty(t, beat.Data, "a heartbeat asks for what is there")
	require.EqualValues(t, 10, beat.Offset)
	require.Equal(t, []string{"89"}, textOf(s.received(beat, 8)), "the last one was lost")
	require.Equal(t, []string{"0123", "4567"}, textOf(s.received(one[*Chunk](t, s.wait(s.config.Heartbeat), 2), 0)), "the follower was restarted")
}

// What the transport reports as lost is sent again at once, but only once in a heartbeat interval.
func TestUnreachableRepeatsChunks(t *testing.T) {
	s, first := sending(t)
	s.received(first[0], 4)
	require.Equal(t, []string{"4567", "89"}, textOf(only[*Chunk](s.step(Unreachable{2}), 2)))
	for range 10 {
		require.Empty(t, textOf(only[*Chunk](s.step(Unreachable{2}), 2)))
	}
	require.LessOrEqual(t, s.Deadline(), s.clock+s.config.Heartbeat)
	require.Equal(t, []string{"4567", "89"}, textOf(only[*Chunk](s.wait(s.config.Heartbeat), 2)))
}

func chunk(index Index, offset uint64, data, whole string) *Chunk {
	return &Chunk{
		Term: 2, Index: index, IndexTerm: 2, Membership: foundation(3).Snapshot.Membership,
		Offset: offset, Total: uint64(len(whole)), Sum: checksum([]byte(whole)), Data: []byte(data),
	}
}

// A snapshot arrives with its cluster time, from which the follower would continue as a leader.
func TestASnapshotKeepsItsTime(t *testing.T) {
	leader := established(t, 3, func(c *Config) { c.KeepBytes = 0 })
	leader.wait(time.Millisecond)
	leader.propose("x")
	leader.saved()
	leader.appended(3, 3)
	snapshot := leader.SnapshotAt(3)
	snapshot.Data = []byte("state")
	require.Positive(t, snapshot.Time)
	leader.step(Snapshotted{snapshot})

	follower := newSolo(t, foundation(3))
	follower.hear(2, one[*Chunk](t, leader.hear(2, &Mismatch{Term: 2, PrevIndex: 3, Last: 2}), 2))
	require.Equal(t, &snapshot, follower.output.Install)
}

// §7: a follower assembles the chunks in order. It replies to each message with the number of bytes that it has.
func TestPaper7FollowerAssemblesChunks(t *testing.T) {
	s := newSolo(t, withLog(3, 1, 1))
	has := func(m *Chunk) uint64 {
		return one[*ChunkReceived](t, append(s.hear(2, m), s.saved()...), 2).Offset
	}
	require.Equal(t, uint64(0), has(chunk(9, 2, "cd", "abcdef")), "it lacks the first one")
	require.Equal(t, uint64(2), has(chunk(9, 0, "ab", "abcdef")))
	require.Equal(t, uint64(2), has(chunk(9, 0, "ab", "abcdef")), "repeated")
	require.Equal(t, uint64(2), has(chunk(9, 4, "ef", "abcdef")), "too early")
	require.Equal(t, uint64(4), has(chunk(9, 2, "cd", "abcdef")))
	require.Equal(t, uint64(1), has(chunk(12, 0, "x", "xyz")), "a newer snapshot")
	require.Equal(t, uint64(2), has(chunk(9, 0, "ab", "abcdef")))
	s.hear(2, chunk(9, 2, "cd", "abcdef"))
	require.Nil(t, s.output.Install)

	require.Empty(t, s.hear(2, chunk(9, 4, "ef", "abcdef")), "the answer waits for the disk")
	require.Equal(t, "abcdef", string(s.output.Install.Data))
	require.Equal(t, Index(9), s.writing[0].Snapshot.Index)
	require.Equal(t, &Appended{Term: 2, Match: 9}, one[*Appended](t, s.saved(), 2))
	require.Equal(t, Index(9), s.durable.Snapshot.Index)
	require.Empty(t, s.durable.Entries)
	require.Equal(t, []any{Index(9), Index(9), Index(9)}, []any{s.committed(), s.Status().Last, s.Status().Stable})
}

// §7: a follower whose log already reaches the snapshot keeps its entries, and learns that they are committed.
func TestPaper7SnapshotThatTheLogCovers(t *testing.T) {
	s := newSolo(t, withLog(3, 1, 2, 2, 2))
	require.Equal(t, &Appended{Term: 2, Match: 4}, one[*Appended](t, s.hear(2, chunk(4, 0, "a", "abc")), 2))
	require.Nil(t, s.output.Install)
	require.Equal(t, Index(4), s.committed())
	require.Equal(t, Index(5), s.Status().Last)
}

// §7: a new leader that sends an identical snapshot continues the transfer of the earlier one. Chunks of different
// snapshots do not mix, and a snapshot with a wrong checksum is dropped.
func TestPaper7AssemblyOutlivesALeader(t *testing.T) {
	s := newSolo(t, foundation(3))
	s.hear(2, chunk(9, 0, "ab", "abcd"))
	s.saved()
	from3 := func(offset uint64, data, whole string) uint64 {
		later := chunk(9, offset, data, whole)
		later.Term = 3
		return one[*ChunkReceived](t, append(s.hear(3, later), s.saved()...), 3).Offset
	}
	require.Equal(t, uint64(0), from3(2, "xy", "abxy"), "another snapshot of the same entry")
	require.Equal(t, uint64(2), from3(0, "ab", "abcd"))
	require.Equal(t, uint64(0), from3(2, "cx", "abcd"), "a bit was lost")
	require.Nil(t, s.output.Install)
	require.Equal(t, uint64(2), from3(0, "ab", "abcd"))

	last := chunk(9, 2, "cd", "abcd")
	last.Term = 4
	s.hear(2, last)
	require.Equal(t, "abcd", string(s.output.Install.Data), "of two leaders")
}

// A leader waits for a minimal time between two chunks, however fast the follower takes them. It wakes up for the next.
func TestPaper7ChunksAreSpaced(t *testing.T) {
	const pause = 3 * time.Millisecond
	s := established(t, 3, func(c *Config) { c.KeepBytes, c.ChunkBytes, c.ChunkPause = 0, 4, pause })
	s.propose("x")
	s.saved()
	s.appended(3, 3)
	snapshot := s.SnapshotAt(3)
	snapshot.Data = []byte("0123456789")
	s.step(Snapshotted{snapshot})
	one[*Chunk](t, s.hear(2, &Mismatch{Term: 2, PrevIndex: 3, Last: 2}), 2)
	require.Empty(t, s.hear(2, &ChunkReceived{Term: 2, Index: 3, Offset: 4}))
	require.Equal(t, s.clock+pause, s.Deadline())
	require.Equal(t, "4567", string(one[*Chunk](t, s.wait(pause), 2).Data))
}

// §7: writes that were in flight when a snapshot replaced the log do not count for the entries after it.
func TestPaper7InstallVoidsCompletions(t *testing.T) {
	s := newSolo(t, foundation(3))
	s.hear(2, &Append{Term: 2, PrevIndex: 1, PrevTerm: 1, Entries: entriesOf(2, 2, 2, 2)})
	s.hear(2, chunk(3, 0, "abc", "abc")) // the snapshot covers the log
	require.Nil(t, s.output.Install)
	s.hear(2, chunk(9, 0, "abc", "abc"))
	require.NotNil(t, s.output.Install)
	s.step(Persisted{1})
	require.Zero(t, s.Status().Stable)
	s.saved()
	require.Equal(t, Index(9), s.Status().Stable)
}

// The last membership in the log is in force, committed or not. When its entry is cut, the one before it is in force
// again. A snapshot has the membership at its index.
func TestMembershipFollowsTheLog(t *testing.T) {
	s := newSolo(t, foundation(3))
	four := foundation(4).Snapshot.Membership
	entries := entriesOf(2, 2, 2)
	entries[1].Kind, entries[1].Data = KindMembers, AppendMembership(nil, four)
	s.hear(2, &Append{Term: 2, PrevIndex: 1, PrevTerm: 1, Commit: 3, Entries: entries})
	require.Equal(t, four, s.Status().Membership)
	require.Len(t, s.SnapshotAt(2).Membership.Members, 3)
	require.Len(t, s.SnapshotAt(3).Membership.Members, 4)
	s.saved()
	s.powerLoss()
	require.Equal(t, four, s.Status().Membership)

	s.hear(2, &Append{Term: 2, PrevIndex: 3, PrevTerm: 2, Commit: 3})
	s.step(Snapshotted{s.SnapshotAt(3)})
	require.Equal(t, four, s.Status().Membership)
	require.Equal(t, four, s.Latest().Membership)
	require.Equal(t, []membershipEntry{{3, four}}, s.memberships, "the one before it is forgotten")

	s = newSolo(t, foundation(3))
	s.hear(2, &Append{Term: 2, PrevIndex: 1, PrevTerm: 1, Entries: entries})
	s.hear(3, &Append{Term: 3, PrevIndex: 2, PrevTerm: 2, Entries: entriesOf(3, 3)})
	require.Len(t, s.Status().Membership.Members, 3)
}

// A leader reports for each other member which entries it has, and whether it has answered lately.
func TestFollowersAsTheLeaderSeesThem(t *testing.T) {
	s := established(t, 3)
	s.propose("x")
	s.wait(s.config.Heartbeat)
	s.appended(3, 3)
	s.wait(testTimeout - 1)
	require.Equal(t, []FollowerStatus{{ID: 2, Match: 2}, {ID: 3, Match: 3, Active: true}}, s.Followers())
}

// Each round sends a message to every member. Reads that begin while many rounds are in flight share the next
// heartbeat.
func TestReadsShareRoundsOnAFarLink(t *testing.T) {
	s := established(t, 3)
	rounds := 0
	for id := range uint64(50) {
		rounds += len(only[*Append](s.read(id+1), 2))
	}
	require.Equal(t, maxReadRounds, rounds)
	require.Len(t, only[*Append](s.wait(s.config.Heartbeat), 2), 1)
	s.confirm(2, s.lead.round)
	require.Len(t, s.output.Reads, 50)
}
