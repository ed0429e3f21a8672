package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"lockd/raft"
	"lockd/schedule"
)

func leaseWorld(seed uint64, profile string) Config {
	return Config{Seed: seed, Profile: profile, Members: 3, Clients: 8, Duration: time.Minute}
}

// With clocks at the limit of the allowed drift, leaders that hear no other member, and voters that restart, no read by
// lease is stale, and there are many.
func TestLeasesHoldWithinTheBound(t *testing.T) {
	t.Parallel()
	var hits [probes]uint64
	for seed := range uint64(30) {
		report := Run(leaseWorld(seed, Leases))
		require.Equal(t, Pass, report.Verdict, "seed %d: %s: %s", seed, report.Oracle, report.Message)
		for p := range probes {
			hits[p] += report.Probes[p].Hits
		}
	}
	require.Greater(t, hits[readByLease], uint64(200))
	require.Greater(t, hits[readAtFollower], uint64(200))
}

// With clocks beyond the limit reads by lease are stale, and the judge of the history notices.
func TestLeasesBreakBeyondTheBound(t *testing.T) {
	t.Parallel()
	config := leaseWorld(0, BeyondLeases)
	config.Judge = Sweep
	for ; config.Seed < 300; config.Seed++ {
		if report := Run(config); report.Verdict == Unsafe {
			require.Equal(t, Sweep, report.Oracle)
			t.Logf("seed %d: %s", config.Seed, report.Message)
			return
		}
	}
	t.Fatal("no stale read was seen")
}

// No member may be elected while another leader would still answer by its lease.
func TestLeasesAndElectionsExcludeEachOther(t *testing.T) {
	w, leader := worldWith(t)
	other := w.members[(leader.place+1)%len(w.members)]
	term := leader.server.Node().Term()
	judged := func() Oracle { return judgeThatFires(func() { w.judge.checkNoOtherLease(other, term+1) }) }
	require.Empty(t, judged(), "nobody has asked for a lease")
	require.NoError(t, leader.server.Node().Read(leader.now(), 1<<63, raft.ByLease))
	leader.drain()
	w.runUntil(w.Now()+second, func() bool { return leader.server.Node().Leased(leader.now()) })
	require.Equal(t, Leasing, judged())
	require.Empty(t, judgeThatFires(func() { w.judge.checkNoOtherLease(other, term-1) }), "an election of the past that ends late")
	w.Skip(w.knobs.election)
	require.Empty(t, judged(), "it is over")
}

// A run whose servers' clocks jump has no reads by lease: nothing is promised for such clocks.
func TestNoLeasesWhereClocksJump(t *testing.T) {
	drawn := 0
	for seed := range uint64(300) {
		k := drawKnobs(Config{Seed: seed, Profile: Swarm})
		if k.leaseReads > 0 {
			drawn++
			require.False(t, k.Enabled[schedule.ClockJump] || k.Enabled[schedule.ClockStrobe] || k.Enabled[schedule.ClockFreeze])
		}
	}
	require.Greater(t, drawn, 30)
}

func TestAPromisedLeaseForbidsAPreVote(t *testing.T) {
	w, leader := worldWith(t)
	voter := w.members[(leader.place+1)%len(w.members)]
	w.judge.view(voter).stickiness = stickiness{} // it hears no leader
	attempt := uint64(0)
	grants := func() Oracle {
		attempt++
		w.judge.noteReceived(voter, raft.Envelope{From: leader.id, Message: &raft.PreVote{Attempt: attempt}})
		return judgeThatFires(func() {
			w.judge.checkSent(voter, raft.Envelope{To: leader.id, Message: &raft.PreVoteReply{Granted: true, Attempt: attempt}})
		})
	}
	w.judge.noteReceived(voter, raft.Envelope{From: leader.id, Message: &raft.Lease{Term: leader.server.Node().Term(), Sent: 7, Length: 2 * second}})
	require.Empty(t, grants(), "it has promised nothing yet")
	promise := func() {
		w.judge.checkSent(voter, raft.Envelope{To: leader.id, Message: &raft.LeaseReply{Sent: 7, Length: second}})
	}
	require.Equal(t, Leasing, judgeThatFires(promise), "no record has such a length")
	w.judge.view(voter).recordedLease = second
	promise()
	w.Skip(9 * second / 10)
	require.Equal(t, Leasing, grants())
	w.knobs.attacksLeases = true
	w.judge.noteStopped(voter)
	w.judge.noteStarted(voter)
	require.Equal(t, Leasing, grants(), "the promise outlives the process")
	w.judge.checkSent(voter, raft.Envelope{To: leader.id, Message: &raft.ReadIndex{Ask: 50}})
	answer := func(ask uint64, leased bool) {
		w.judge.noteReceived(voter, raft.Envelope{From: leader.id, Message: &raft.ReadIndexReply{Term: leader.server.Node().Term(), Ask: ask, Leased: leased}})
	}
	answer(49, false)
	require.Equal(t, Leasing, grants(), "the answer is to an earlier process")
	answer(50, true)
	require.Equal(t, Leasing, grants(), "the leader may rely on it")
	inherited := w.judge.view(voter).stickiness.promise
	answer(50, false)
	require.Empty(t, grants(), "the leader relies on no lease")
	w.judge.view(voter).stickiness.promise = inherited
	w.Skip(2 * second / 10)
	require.Empty(t, grants(), "the promise lasts as long as the reply says")
}

func TestMembersRestartWithATimeoutShorterThanTheirPromise(t *testing.T) {
	t.Parallel()
	for seed := range uint64(30) {
		report := Run(leaseWorld(seed, Retuned))
		require.Equal(t, Pass, report.Verdict, "seed %d: %s: %s", seed, report.Oracle, report.Message)
		if report.Probes[promiseOutlastsTimeout].Hits > 0 {
			return
		}
	}
	t.Fatal("no member did")
}
