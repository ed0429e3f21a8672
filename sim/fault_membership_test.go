package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"lockd/raft"
)

// Runs with changes of the membership reach every situation that a change may lead to, and every client is served in
// the end.
func TestMembershipChanges(t *testing.T) {
	t.Parallel()
	var hits [probes]uint64
	for seed := range uint64(25) {
		config := small(seed)
		config.Profile, config.Members, config.Duration = MembersChange, 6, 15*time.Second
		report := Run(config)
		require.Equal(t, Pass, report.Verdict, "seed %d: %s: %s", seed, report.Oracle, report.Message)
		for p, probe := range report.Probes {
			hits[p] += probe.Hits
		}
	}
	for _, p := range [...]probe{learnerPromoted, leaderRemoved, removalTold, nodeReplaced, snapshotInstalled} {
		require.NotZero(t, hits[p], probeNames[p])
	}
}

// An entry may be committed by the membership before it, or by the next one if that is in the log already; a membership
// is committed by itself alone.
func TestPossibleMemberships(t *testing.T) {
	w, leader := worldWith(t)
	j, founders := w.judge, w.judge.memberships.last().membership
	e := leader.server.Node().Entries(2)[0]
	require.Equal(t, []raft.Membership{founders}, j.possibleMemberships(leader, &e))
	other := raft.Membership{Members: founders.Members[:3], Former: founders.Members}
	change := raft.Entry{Index: 2, Kind: raft.KindMembers, Data: raft.AppendMembership(nil, other)}
	require.Equal(t, []raft.Membership{other}, j.possibleMemberships(leader, &change))

	require.False(t, j.mayBelong(&member{world: w, place: 5, id: 6}))
	other.Learners = []raft.Member{{ID: 6, Incarnation: incarnation(5)}}
	change.Index, change.Data = 99, raft.AppendMembership(nil, other)
	j.memberships.propose(&change)
	require.True(t, j.mayBelong(&member{world: w, place: 5, id: 6}), "it may still come true")
	require.False(t, j.belongs(&member{world: w, place: 5, id: 6}))
}

// A node that was added after an entry was not a member when the entry was proposed, even if both reach the disk in one
// record.
func TestMembershipAtAnEntry(t *testing.T) {
	w, leader := worldWith(t)
	w.runFiveSeconds()
	founders := w.judge.memberships.last().membership
	index, err := leader.server.Node().Reconfigure(leader.now(), raft.Change{Add: []raft.Member{{ID: 6, Incarnation: incarnation(5)}}})
	require.NoError(t, err)
	require.Equal(t, founders, leader.membershipAt(index-1))
	require.Equal(t, leader.server.Node().Status().Membership, leader.membershipAt(index))
	require.Len(t, leader.membershipAt(index).Learners, 1)
}

// A member that believes it was removed must be right as of the entry that it names.
func TestRemovalsAreJudged(t *testing.T) {
	w, leader := worldWith(t)
	w.runFiveSeconds()
	j := w.judge
	other := w.members[(leader.place+1)%len(w.members)]
	believes := func(since raft.Index) Oracle { return judgeThatFires(func() { j.checkRemoved(other, since) }) }
	require.Equal(t, Removal, believes(2), "it belongs to the founders")
	without := raft.Membership{Members: []raft.Member{{ID: leader.id, Incarnation: leader.incarnation()}}}
	j.memberships.committed = append(j.memberships.committed, committedMembership{3, without})
	require.Equal(t, Removal, believes(2), "it belonged to them then")
	require.Empty(t, believes(3))
	require.Equal(t, Removal, believes(j.last()+1), "nobody can know that")
	require.Empty(t, believes(0))
}
