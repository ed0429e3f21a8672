package raft

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

const ms = time.Millisecond

// newFarScenario returns a cluster with the default timeouts. A message takes the time far, and a record takes the time
// `sync`.
func newFarScenario(t testing.TB, size int, far, sync time.Duration) *scenario {
	s := newScenario(t, size)
	s.config.ElectionTimeout, s.config.Heartbeat = 300*ms, 50*ms
	s.config.MaxElectionTimeout, s.config.MeasureInterval = 3*time.Second, time.Second
	s.config.MaxAppendBytes, s.config.MaxInflight, s.config.MaxInflightBytes, s.config.MinInflightBytes = 1<<20, 256, 8<<20, 64<<10
	for _, a := range s.hosts {
		a.delay = sync
		for _, b := range s.hosts {
			s.latency[link{a.id, b.id}] = far
		}
	}
	for _, a := range s.hosts {
		s.start(a)
	}
	return s
}

// leader returns the member that leads the highest term. If there is none, time passes until there is.
func (s *scenario) leader() *host {
	for {
		var leader *host
		for _, a := range s.hosts {
			if a.node != nil && a.node.Role() == Leader && (leader == nil || a.node.Term() > leader.node.Term()) {
				leader = a
			}
		}
		if leader != nil {
			return leader
		}
		require.Less(s.t, s.now, time.Hour, "no leader is elected")
		s.run(s.now + ms)
	}
}

// load proposes a command to the current leader after each pause, and returns how many were committed.
func (s *scenario) load(span, pause time.Duration) int {
	before := s.leader().node.Status().Commit
	for end := s.now + span; s.now < end; s.run(s.now + pause) {
		if leader := s.leader(); leader.node.Status().Transfer == 0 {
			_, err := leader.node.Propose(s.now, []byte("command"))
			require.NoError(s.t, err)
			s.drain(leader)
		}
	}
	return int(s.leader().node.Status().Commit - before)
}

// The links may be long and the disks slow, as long as all are alike. Then a leader is elected within seconds, stays,
// and commits what is proposed.
func TestAHealthyLeaderStays(t *testing.T) {
	for _, far := range []time.Duration{ms, 100 * ms, 300 * ms} {
		for _, sync := range []time.Duration{ms, 75 * ms, 200 * ms} {
			t.Run(fmt.Sprintf("%v and %v", far, sync), func(t *testing.T) {
				s := newFarScenario(t, 3, far, sync)
				s.run(10 * time.Second)
				leader, term := s.leader(), s.leader().node.Term()
				leader.delay += sync / 20 // the others commit before its disk is done, so the next record waits for the disk
				committed := s.load(20*time.Second, 50*ms)
				require.Equal(t, leader.id, s.leader().id)
				require.Equal(t, term, s.leader().node.Term(), "there was no other election, and no transfer")
				require.Greater(t, committed, 370, "of 400")
				require.Equal(t, min(max(300*ms, 6*far), 3*time.Second), leader.node.ElectionTimeout())
				require.Equal(t, leader.delay, leader.node.Status().Sync, "one record does not count what the disk did before it")
			})
		}
	}
}

// Members near each other use the configured timeouts, and so do members that measure nothing.
func TestTheElectionTimeoutStaysWithinItsBounds(t *testing.T) {
	s := newFarScenario(t, 3, 20*ms, ms)
	s.run(5 * time.Second)
	require.Equal(t, 300*ms, s.leader().node.ElectionTimeout())

	s = newFarScenario(t, 3, 2*time.Second, ms)
	s.run(30 * time.Second)
	for _, a := range s.hosts {
		require.Equal(t, 3*time.Second, a.node.ElectionTimeout())
	}

	s = newFarScenario(t, 3, 60*ms, ms)
	s.config.MaxElectionTimeout = 0
	for _, a := range s.hosts {
		s.start(a)
	}
	s.run(5 * time.Second)
	status := s.leader().node.Status()
	require.Equal(t, 300*ms, status.ElectionTimeout)
	require.Len(t, status.Links, 2)
	for _, l := range status.Links {
		require.Equal(t, 120*ms, l.RoundTrip, "it is measured all the same")
		require.Equal(t, ms, l.Sync)
	}
}

// A disk that hangs is noticed after half of the configured timeout, even if the links are long.
func TestAFarLeaderWithAHangingDiskHandsOverAsSoon(t *testing.T) {
	for _, far := range []time.Duration{5 * ms, 60 * ms, 300 * ms} {
		s := newFarScenario(t, 3, far, ms)
		s.run(10 * time.Second)
		leader := s.leader()
		leader.delay = time.Minute
		began := s.now
		s.load(time.Second, 10*ms)
		for s.leader() == leader && s.now < began+10*time.Second {
			s.run(s.now + 10*ms)
		}
		require.NotEqual(t, leader.id, s.leader().id)
		require.Less(t, s.now-began, 2*time.Second+6*far, "%v away", far)
	}
}

// ledFromAfar returns a cluster in which two members are near each other. Member 3 is far, and has just become the
// leader by a transfer.
func ledFromAfar(t testing.TB) *scenario {
	s := newFarScenario(t, 3, 5*ms, ms)
	for _, near := range []ID{1, 2} {
		s.latency[link{3, near}], s.latency[link{near, 3}] = 45*ms, 45*ms
	}
	s.run(5 * time.Second)
	for _, to := range []ID{1, 3} {
		if leader := s.leader(); leader.id != to {
			require.NoError(t, leader.node.Transfer(s.now, to))
			s.drain(leader)
			s.run(s.now + 2*time.Second)
		}
		require.Equal(t, to, s.leader().id)
	}
	return s
}

// If two members are near each other and the leader is far, the leader hands over to one of them, and leads no more. It
// waits before, because it has become the leader by a transfer.
func TestAFarLeaderHandsOverToANearMember(t *testing.T) {
	s := ledFromAfar(t)
	s.run(s.now + settledFor - 10*time.Second)
	require.Equal(t, ID(3), s.leader().id, "it was asked to lead")
	s.run(s.now + time.Minute)
	near, term := s.leader().id, s.leader().node.Term()
	require.NotEqual(t, ID(3), near)
	s.run(s.now + time.Minute)
	require.Equal(t, near, s.leader().id)
	require.Equal(t, term, s.leader().node.Term())
}

// A member that was stopped for minutes has measured nothing on its links. Even if its links are very slow, it waits no
// longer than the longest timeout.
func TestTimeoutsStayBoundedAfterAPause(t *testing.T) {
	s := newSolo(t, foundation(3), func(c *Config) { c.MeasureInterval, c.MaxElectionTimeout = time.Second, 3*time.Second })
	s.leaderAppends(2, 2)
	s.saved()
	sent := s.clock
	s.clock += 11 * time.Minute
	s.hear(2, &Pong{Term: 2, Sent: sent})
	require.Empty(t, s.Status().Links)
	s.hear(2, &Pong{Term: 2, Sent: s.clock - 9*time.Second, RoundTrips: []RoundTrip{{Member: 3, Time: time.Hour}}})
	require.Equal(t, 3*time.Second, s.ElectionTimeout())
	for range 20 {
		s.leaderAppends(2, 2)
		s.step(Closed{Member: 2})
		require.Less(t, s.Deadline(), s.clock+3*time.Second)
	}
}

// A single slow sample does not change the result. Several do.
func TestMeasuredTimesAreMedians(t *testing.T) {
	var s samples
	require.Zero(t, s.median())
	s.add(3)
	require.Equal(t, time.Duration(3), s.median())
	for range 9 {
		s.add(4)
	}
	s.add(1000)
	require.Equal(t, time.Duration(4), s.median())
	for range 5 {
		s.add(9)
	}
	require.Equal(t, time.Duration(9), s.median())
}

// A promise that is longer than the election timeout is on disk before it is given, and binds the member after a
// restart.
func TestALongPromiseSurvivesARestart(t *testing.T) {
	s := following(t)
	require.Empty(t, only[*LeaseReply](s.hear(2, &Lease{Term: 2, Sent: 7, Length: 350 * ms}), 2))
	require.Equal(t, 400*ms, s.writing[0].Lease)
	s.saved()
	answer := one[*LeaseReply](t, s.hear(2, &Lease{Term: 2, Sent: 8, Length: 350 * ms}), 2)
	require.Equal(t, &LeaseReply{Term: 2, Sent: 8, Length: 350 * ms}, answer)
	one[*LeaseReply](t, s.hear(2, &Lease{Term: 2, Sent: 9, Length: 10 * ms}), 2)
	promised := s.clock
	s.step(Closed{Member: 2})
	require.GreaterOrEqual(t, s.Deadline(), promised+350*ms, "a shorter promise does not shorten the longer one")
	s.powerLoss()
	restarted := s.clock
	require.GreaterOrEqual(t, s.Deadline(), restarted+400*ms, "nor does it campaign")
	s.clock = restarted + 400*ms - 1
	require.False(t, s.grantsVote())
	s.clock++
	require.True(t, s.grantsVote())
}

// On a full disk, a promise is at most as long as one that needs no write.
func TestAFullDiskPromisesOnlyWhatNeedsNoWrite(t *testing.T) {
	s := following(t)
	s.step(Room{Full: true})
	require.Equal(t, testTimeout, one[*LeaseReply](t, s.hear(2, &Lease{Term: 2, Length: 350 * ms}), 2).Length)
	require.Empty(t, s.writing)
}

// The leader counts the length that a follower has promised, which may be less than it requested. A follower of an
// earlier version names no length.
func TestALeaseIsAsLongAsItWasPromised(t *testing.T) {
	for named, counts := range map[time.Duration]time.Duration{0: testLease, 50 * ms: testLease / 2} {
		s, sent := leasing(t)
		s.hear(2, &LeaseReply{Term: s.Term(), Sent: sent, Length: named})
		require.True(t, s.Leased(sent+counts-ms))
		require.False(t, s.Leased(sent+counts+ms))
	}
}

// A leader of an earlier version names no length, and counts the configured one. The follower writes nothing for such a
// promise, so that it can be downgraded too.
func TestALeaseWithoutALengthIsAsLongAsConfigured(t *testing.T) {
	s := newSolo(t, foundation(3), func(c *Config) { c.ElectionTimeout = 2 * time.Second })
	s.leaderAppends(2, 2)
	s.saved()
	for _, full := range []bool{false, true} {
		s.step(Room{Full: full})
		require.Equal(t, 2*time.Second, one[*LeaseReply](t, s.hear(2, &Lease{Term: 2}), 2).Length)
		require.Empty(t, s.writing)
	}
	s.step(Closed{Member: 2})
	require.GreaterOrEqual(t, s.Deadline(), s.clock+2*time.Second)
}

// A follower that answers heartbeats while its disk hangs can't take over. The leader tries it once, and then hands
// over to another one.
func TestAFarLeaderHandsOverToAWorkingDisk(t *testing.T) {
	s := ledFromAfar(t)
	s.run(s.now + settledFor - 10*time.Second)
	s.hosts[0].delay = time.Hour
	transfers, before := 0, ID(0)
	for end := s.now + 100*time.Second; s.now < end; s.run(s.now + 100*ms) {
		leader := s.leader()
		to := leader.node.Status().Transfer
		if to != 0 && before == 0 {
			transfers++
		}
		if before = to; to == 0 {
			_, err := leader.node.Propose(s.now, []byte("command"))
			require.NoError(t, err)
			s.drain(leader)
		}
	}
	require.Equal(t, ID(2), s.leader().id)
	require.LessOrEqual(t, transfers, 2)
}

// A link on which no reply has come is not reported.
func TestALinkWithoutAnAnswerIsNotKnown(t *testing.T) {
	s := newSolo(t, foundation(3), func(c *Config) { c.MeasureInterval = time.Second })
	require.Zero(t, s.syncOf(2))
	require.Empty(t, s.Status().Links)
	require.Empty(t, one[*Pong](t, s.hear(3, &Ping{}), 3).RoundTrips)
}

// A member that hears nobody asks for pre-votes again and again, and sooner than a far member gets its answers. If the
// others gave way to it each time, nobody would ever be elected.
func TestAPreCandidateGivesWayOnlyToAMemberThatHearsIt(t *testing.T) {
	for name, c := range map[string]struct {
		answers ID
		role    Role
	}{"it answers pings": {3, Follower}, "it is deaf": {2, PreCandidate}} {
		t.Run(name, func(t *testing.T) {
			s := newSolo(t, foundation(3), func(c *Config) { c.MeasureInterval, c.MaxElectionTimeout = time.Second, 3*time.Second })
			s.clock += time.Minute
			s.hear(c.answers, &Pong{Term: s.Term(), Sent: s.clock - 100*ms})
			s.step(Timeout{})
			require.Equal(t, PreCandidate, s.Role())
			reply := one[*PreVoteReply](t, s.hear(3, &PreVote{Term: s.Term(), LastIndex: 1, LastTerm: 1, Attempt: 1}), 3)
			require.True(t, reply.Granted)
			require.Equal(t, c.role, s.Role())
		})
	}
}

func measuring(c *Config) { c.MeasureInterval, c.MaxElectionTimeout = time.Second, time.Minute }

func TestLinksAreMeasuredMoreOftenWithoutALeader(t *testing.T) {
	s := newSolo(t, foundation(3), measuring)
	pingTimes := func(span time.Duration, input func() []Envelope) (times []time.Duration) {
		for end := s.clock + span; s.clock < end; s.clock += 10 * ms {
			if len(only[*Ping](input(), 3)) > 0 {
				times = append(times, s.clock)
			}
		}
		return times
	}
	require.Equal(t, []time.Duration{0, 80 * ms, 160 * ms}, pingTimes(200*ms, func() []Envelope { return s.step(Timeout{}) }))
	require.Equal(t, []time.Duration{1160 * ms, 2160 * ms}, pingTimes(2*time.Second, func() []Envelope { return s.leaderAppends(2, 2) }))
}

// The slowest link between two voters and the slowest disk of a voter count, as long as their measurements are recent.
func TestTimeoutsFollowTheSlowestVoter(t *testing.T) {
	stored := foundation(3)
	stored.Snapshot.Membership.Learners = []Member{{ID: 4, Incarnation: 4}}
	s := newSolo(t, stored, measuring)
	s.clock = time.Hour
	timeouts := func() [2]time.Duration { return [2]time.Duration{s.ElectionTimeout(), s.ElectionTime()} }

	s.hear(2, &Pong{Sent: s.clock - 100*ms, Sync: 10 * ms})
	require.Equal(t, [2]time.Duration{300 * ms, 340 * ms}, timeouts())
	s.hear(3, &Pong{Sent: s.clock - 50*ms, Sync: 5 * ms, RoundTrips: []RoundTrip{{2, 200 * ms}, {4, time.Second}}})
	require.Equal(t, [2]time.Duration{600 * ms, 640 * ms}, timeouts())
	s.hear(4, &Pong{Sent: s.clock - time.Second, Sync: time.Second})
	require.Equal(t, [2]time.Duration{600 * ms, 640 * ms}, timeouts(), "a learner does not count")

	s.wait(measuredFor*time.Second - 1)
	require.Equal(t, []LinkStatus{{2, 100 * ms, 10 * ms}, {3, 50 * ms, 5 * ms}, {4, time.Second, time.Second}}, s.Status().Links)
	s.wait(1)
	require.Empty(t, s.Status().Links)
	s.wait(time.Second)
	require.Equal(t, [2]time.Duration{testTimeout, testTimeout}, timeouts())
}

func TestAnElectionMayTakeAsLongAsTheOwnDiskNeeds(t *testing.T) {
	s := newSolo(t, foundation(3), measuring)
	s.leaderAppends(2, 2)
	s.clock += 200 * ms
	s.saved()
	s.hear(2, &Pong{Sent: s.clock - ms})
	require.Equal(t, 803*ms, s.ElectionTime())

	s.leaderAppends(2, 2)
	require.Less(t, s.Deadline(), s.clock+2*testTimeout, "a leader's heartbeats wait for no disk")
	s.waitForTimeout()
	require.GreaterOrEqual(t, s.Deadline(), s.clock+803*ms)
}

func TestTheSmallestBudgetOfTheVotersCounts(t *testing.T) {
	stored := foundation(3)
	stored.Snapshot.Membership.Learners = []Member{{ID: 4, Incarnation: 4}}
	s := newSolo(t, stored, measuring)
	for _, c := range []struct {
		from, smallest ID
		told, budget   int64
	}{{2, 2, 500, 500}, {3, 2, 0, 500}, {4, 2, 100, 500}, {3, 3, 400, 400}, {3, 2, 600, 500}} {
		s.hear(c.from, &Pong{Budget: uint64(c.told)})
		member, budget := s.SmallestBudget()
		require.Equal(t, c.smallest, member)
		require.Equal(t, c.budget, budget)
	}
}
