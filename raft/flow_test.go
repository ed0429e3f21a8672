package raft

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// A window halves once for each late round trip, however many replies it has, but not below its floor. It doubles after
// a round trip that was in time, if the window had limited the leader, but not above its ceiling.
func TestWindowFollowsTheAnswers(t *testing.T) {
	c := testConfig(1, 1)
	c.MinInflightBytes, c.MaxInflightBytes, c.MaxInflight = 100, 1000, 100
	f := newFlow(&c)
	trip := func(at, took time.Duration, bytes, answers int) int {
		for i := range answers {
			f.sent(sentBytes{end: uint64(i + 1), bytes: bytes / answers, at: at})
		}
		for i := range answers {
			f.acknowledged(uint64(i+1), 0, at+took, &c)
		}
		require.Zero(t, f.bytes)
		require.Empty(t, f.inflight)
		return f.window
	}
	prompt, late := time.Millisecond, time.Millisecond+c.Heartbeat+1
	require.Equal(t, 100, trip(0, prompt, 40, 1), "not filled by half")
	require.Equal(t, 200, trip(time.Second, prompt, 100, 1))
	require.Equal(t, 300, trip(2*time.Second, prompt, 100, 1), "filled by half")
	require.Equal(t, 1000, trip(3*time.Second, prompt, 3000, 2))
	require.Equal(t, 500, trip(4*time.Second, late, 1000, 4), "once for four late answers")
	require.Equal(t, 250, trip(5*time.Second, late, 40, 4), "whether it was filled or not")
	f.lastHalved = 6*time.Second + 1
	require.Equal(t, 250, trip(6*time.Second, late, 40, 4), "that was sent when the window was wider")
	require.Equal(t, 125, trip(7*time.Second, late, 40, 4))
	require.Equal(t, 100, trip(8*time.Second, late, 40, 4))
	require.Equal(t, 200, trip(9*time.Second, late-1, 100, 1))
}

// A message that was taken for lost and sent again may still arrive. Its reply comes sooner than one to the repeated
// message could, and must not be timed. If it were taken for the fastest round trip, all later ones would count as
// late, and the window would stay at its floor as long as the connection lasts.
func TestAnswersToEarlierRoundsAreNotTimed(t *testing.T) {
	s := newSolo(t, foundation(3))
	s.takeLead()
	s.appended(2, 2)
	for _, command := range []string{"a", "b", "c"} {
		s.propose(command)
		s.saved()
	}
	s.step(Unreachable{2})
	for match := Index(3); match <= 5; match++ {
		s.appended(2, match)
	}
	require.Zero(t, s.lead.peer(2).flow.fastest, "nothing is known of the new connection")

	last := one[*Append](t, s.propose("d"), 2)
	s.clock += testTimeout / 2
	s.hear(2, &Appended{Term: s.term, Round: last.Round, Match: 6})
	require.Equal(t, testTimeout/2, s.lead.peer(2).flow.fastest)
}

// pipe is a link to a follower with a limited rate.
type pipe struct {
	leader  *solo
	rate    time.Duration // the time for each byte
	free    time.Duration // when everything that was sent has arrived
	transit []arrival
	heard   time.Duration // when the leader's last message reached the follower
	silence time.Duration // the longest time between two such messages
	match   Index
}

type arrival struct {
	at    time.Duration
	match Index // the last index of the follower's log then
}

func (p *pipe) send(envelopes []Envelope) {
	for _, m := range only[*Append](envelopes, 2) {
		p.free = max(p.free, p.leader.clock) + time.Duration(50+dataBytes(m.Entries))*p.rate
		p.transit = append(p.transit, arrival{p.free, m.PrevIndex + Index(len(m.Entries))})
	}
}

// fill runs until the follower has all entries up to an index. A third member answers at once.
func (p *pipe) fill(last Index) time.Duration {
	began := p.leader.clock
	for p.match < last {
		if len(p.transit) == 0 || p.leader.Deadline() < p.transit[0].at {
			p.send(p.leader.wait(max(0, p.leader.Deadline()-p.leader.clock)))
			p.send(p.leader.appended(3, last))
			continue
		}
		first := p.transit[0]
		p.transit = p.transit[1:]
		p.silence = max(p.silence, first.at-p.heard)
		p.leader.clock, p.heard, p.match = first.at, first.at, max(p.match, first.match)
		p.send(p.leader.appended(2, p.match))
	}
	return p.leader.clock - began
}

// A follower lacks four megabytes, and its link carries one in a second. It hears its leader all the time, and gets the
// entries about as fast as the link allows. With all of them in flight at once, it would hear no heartbeat for seconds.
func TestSlowLinkIsNotFilled(t *testing.T) {
	for _, floor := range []int{8 << 10, 8 << 20} {
		s := newSolo(t, foundation(3), func(c *Config) {
			c.MaxAppendBytes, c.MaxInflight, c.MaxInflightBytes, c.MinInflightBytes, c.MaxUncommittedBytes = 1<<20, 10_000, 8<<20, floor, 16<<20
		})
		s.takeLead()
		s.appended(3, 2)
		for range 4096 {
			_, err := s.Propose(s.clock, make([]byte, 1<<10))
			require.NoError(t, err)
		}
		s.drain()
		s.saved()
		p := &pipe{leader: s, rate: time.Microsecond, heard: s.clock, match: 1}
		p.send(s.appended(2, 2))
		took := p.fill(s.log.last())
		if floor == 8<<20 {
			require.Greater(t, p.silence, testTimeout, "otherwise this test shows nothing")
			continue
		}
		require.Less(t, p.silence, testTimeout)
		require.Less(t, took, 5*time.Second)
	}
}

// Nothing is known of a connection that replaces a broken one.
func TestANewConnectionResetsTheWindow(t *testing.T) {
	s := newSolo(t, foundation(3), func(c *Config) { c.MinInflightBytes = 10 })
	s.takeLead()
	s.appended(2, 2)
	s.propose("twelve bytes")
	s.appended(2, 3)
	require.Equal(t, 22, s.lead.peer(2).flow.window)
	s.step(Unreachable{2})
	require.Equal(t, 10, s.lead.peer(2).flow.window)
}

// While a follower's disk hangs, its replies say that its log does not grow, and the entries that it lacks overflow its
// queue again and again. They are sent once in a heartbeat interval, and not after every reply.
func TestRepeatedLossesCauseNoFlood(t *testing.T) {
	s := newSolo(t, foundation(3))
	s.takeLead()
	s.appended(2, 2)
	s.propose("a")
	require.Len(t, one[*Append](t, s.step(Unreachable{2}), 2).Entries, 1, "the first time at once")
	s.appended(2, 3)
	s.propose("b")
	s.saved()
	floods := 0
	for range 100 {
		s.clock += s.config.Heartbeat / 50
		for _, m := range only[*Append](append(s.step(Unreachable{2}), s.appended(2, 3)...), 2) {
			floods += len(m.Entries)
		}
	}
	require.Less(t, floods, 6, "in two heartbeats")
	s.wait(2 * s.config.Heartbeat)
	s.appended(2, 4)
	require.Len(t, one[*Append](t, s.propose("c"), 2).Entries, 1, "new entries are sent as before")
}

// An answer to an older message does not show that the logs match where the probe began.
func TestOnlyTheAnswerToAProbeEndsTheProbing(t *testing.T) {
	s := newSolo(t, withLog(3, 1, 1)).afterGrace()
	probe := one[*Append](t, s.takeLead(), 2)
	s.propose("a")
	s.saved()
	require.Empty(t, only[*Append](s.appended(2, probe.PrevIndex-1), 2))
	require.NotEmpty(t, one[*Append](t, s.appended(2, probe.PrevIndex), 2).Entries)
}

// Over a long link an answer may take half as long again as the fastest one, even if that is more than a heartbeat.
func TestALongLinkMayVaryMore(t *testing.T) {
	c := testConfig(1, 1)
	f := flow{fastest: time.Second}
	require.False(t, f.late(1500*time.Millisecond, &c))
	require.True(t, f.late(1500*time.Millisecond+1, &c))
}
