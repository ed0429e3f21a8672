package raft

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// neighbour is what a follower tells its leader.
type neighbour struct {
	trip    time.Duration // to the leader; zero: it answers no Ping
	sync    time.Duration
	reports []RoundTrip
	full    bool
	silent  bool // it answers no Append
}

func newMeasuringLeader(t testing.TB, size int) *solo {
	return established(t, size, func(c *Config) {
		c.ElectionTimeout, c.Heartbeat, c.MeasureInterval = 3*time.Second, time.Second, time.Second
	})
}

// leadAmong lets members 2 and up answer each heartbeat for a time. It returns the target of the first transfer, or 0.
func (s *solo) leadAmong(span time.Duration, neighbours ...neighbour) ID {
	for end := s.clock + span; s.clock < end && s.Status().Transfer == 0; {
		s.waitForTimeout()
		for i, n := range neighbours {
			if !n.silent {
				s.hear(ID(i+2), &Appended{Term: s.Term(), Match: s.Status().Last, Full: n.full})
			}
		}
		for i, n := range neighbours {
			if n.trip != 0 {
				s.hear(ID(i+2), &Pong{Term: s.Term(), Sent: s.clock - n.trip, Sync: n.sync, RoundTrips: n.reports})
			}
		}
	}
	require.Equal(s.t, Leader, s.Role())
	return s.Status().Transfer
}

// pair returns members 2 and 3, which have one round trip to the leader and another one between them.
func pair(toLeader, between time.Duration) (two, three neighbour) {
	return neighbour{trip: toLeader, reports: []RoundTrip{{3, between}}}, neighbour{trip: toLeader, reports: []RoundTrip{{2, between}}}
}

func TestALeaderHandsOverOnlyToAMemberThatIsKnownToBeClearlyFaster(t *testing.T) {
	for name, c := range map[string]struct {
		change func(two, three *neighbour)
		target ID
	}{
		"both are near each other":     {func(_, _ *neighbour) {}, 2},
		"more than twice as fast":      {func(two, three *neighbour) { *two, *three = pair(100*ms, 49*ms) }, 2},
		"only twice as fast":           {func(two, three *neighbour) { *two, *three = pair(100*ms, 50*ms) }, 0},
		"the gain is small":            {func(two, three *neighbour) { *two, *three = pair(ms+clearlyLess, ms) }, 0},
		"their disks are slow":         {func(two, three *neighbour) { two.sync, three.sync = 100*ms, 100*ms }, 0},
		"their link is not measured":   {func(two, three *neighbour) { two.reports, three.reports = nil, nil }, 0},
		"only one has measured it":     {func(two, _ *neighbour) { two.reports = nil }, 3},
		"one has measured less":        {func(_, three *neighbour) { three.reports[0].Time = 5 * ms }, 3},
		"one has never answered pings": {func(two, _ *neighbour) { two.trip = 0 }, 3},
		"one has a full disk":          {func(two, _ *neighbour) { two.full = true }, 3},
		"one answers no heartbeats":    {func(two, _ *neighbour) { two.silent = true }, 3},
	} {
		t.Run(name, func(t *testing.T) {
			two, three := pair(100*ms, 10*ms)
			c.change(&two, &three)
			s := newMeasuringLeader(t, 3)
			require.Zero(t, s.leadAmong(slowFor, two, three))
			require.Equal(t, c.target, s.leadAmong(5*time.Second, two, three))
		})
	}
}

func TestALeaderThatHasNotMeasuredAQuorumStays(t *testing.T) {
	central := neighbour{trip: 100 * ms, reports: []RoundTrip{{3, ms}, {4, ms}, {5, ms}}}
	require.Zero(t, newMeasuringLeader(t, 5).leadAmong(2*slowFor, central, neighbour{}, neighbour{}, neighbour{}))
}

func TestAnotherMemberMustBeFasterWithoutInterruption(t *testing.T) {
	s := newMeasuringLeader(t, 3)
	two, three := pair(100*ms, 10*ms)
	slowTwo, slowThree := pair(100*ms, 100*ms)
	require.Zero(t, s.leadAmong(slowFor-time.Second, two, three))
	require.Zero(t, s.leadAmong(time.Second, slowTwo, slowThree))
	require.Zero(t, s.leadAmong(slowFor, two, three))
	require.Equal(t, ID(2), s.leadAmong(time.Second, two, three))
}

func TestALeaderDoesNotHandOverToAFastLearner(t *testing.T) {
	s := newMeasuringLeader(t, 3)
	_, err := s.Reconfigure(s.clock, Change{Add: []Member{{ID: 4, Incarnation: 4}}})
	require.NoError(t, err)
	s.drain()
	s.saved()
	two, three := pair(100*ms, 100*ms)
	learner := neighbour{trip: 100 * ms, reports: []RoundTrip{{2, ms}, {3, ms}}}
	s.lead.peer(4).catchUp.round = maxRounds + 1 // it is not promoted
	require.Zero(t, s.leadAmong(2*slowFor, two, three, learner))
}
