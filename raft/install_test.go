package raft

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// snapshotTransfer sends a snapshot from a leader to an empty follower, over a link with a delay and perhaps a limited
// rate. All sizes are those of a running lockd, divided by 64, so 640 KB take as long as 40 MB there. A third member
// answers at once.
type snapshotTransfer struct {
	delay       time.Duration // in each direction
	perByte     time.Duration // of the data to the follower
	loses       func(chunk int) bool
	reportsLoss bool                 // the leader's transport reports lost messages
	busy        func() time.Duration // returns a delay before each reply, in which the follower's processor is busy

	leader   *solo
	follower *Node
	transit  []delivery // in any order
	free     time.Duration
	ready    time.Duration // when the follower's last reply left
	chunks   int
	heard    time.Duration // when the leader's last message reached the follower
	silence  time.Duration // the longest time between two such messages
}

type delivery struct {
	at       time.Duration
	envelope Envelope
}

const snapshotSize = 40 << 20 / 64

func (s *snapshotTransfer) start(t testing.TB) {
	tune := func(c *Config) {
		c.ElectionTimeout, c.Heartbeat = 300*time.Millisecond, 50*time.Millisecond
		c.MaxAppendBytes, c.MaxInflight, c.MaxInflightBytes, c.MinInflightBytes = 1<<20/64, 256, 8<<20/64, 64<<10/64
		c.ChunkBytes, c.ChunkPause, c.KeepBytes = 256<<10/64, 4*time.Millisecond, 0
	}
	s.leader = established(t, 3, tune)
	s.leader.lead.peer(2).acknowledged = acknowledgement{} // the follower is a new one, and has lost nothing
	snapshot := s.leader.SnapshotAt(2)
	snapshot.Data = make([]byte, snapshotSize)
	s.leader.step(Snapshotted{snapshot})
	config := testConfig(2, 2)
	tune(&config)
	s.follower = New(config, Stored{}, s.leader.clock)
	s.heard = s.leader.clock
	s.send(s.leader.step(Unreachable{2}))
}

func (s *snapshotTransfer) send(sent []Envelope) {
	for _, e := range sent {
		now := s.leader.clock
		chunk, is := e.Message.(*Chunk)
		if e.To == 2 && is && len(chunk.Data) > 0 {
			s.chunks++
			if s.loses != nil && s.loses(s.chunks) {
				if s.reportsLoss {
					defer func() { s.send(s.leader.step(Unreachable{2})) }()
				}
				continue
			}
		}
		switch {
		case e.To == 2 && is:
			s.free = max(s.free, now) + time.Duration(100+len(chunk.Data))*s.perByte
			s.transit = append(s.transit, delivery{s.free + s.delay, e})
		case e.To == 2:
			s.transit = append(s.transit, delivery{max(s.free, now) + s.delay, e})
		}
	}
}

// run lets time pass until the follower has the snapshot, and returns how long that took.
func (s *snapshotTransfer) run(t testing.TB) time.Duration {
	s.start(t)
	began := s.leader.clock
	for s.follower.commit == 0 {
		require.Less(t, s.leader.clock, began+time.Hour)
		next := s.leader.Deadline()
		at := 0
		for i := range s.transit {
			if s.transit[i].at < s.transit[at].at {
				at = i
			}
		}
		if len(s.transit) == 0 || next <= s.transit[at].at {
			s.send(s.leader.wait(max(0, next-s.leader.clock)))
			s.send(s.leader.hear(3, &Appended{Term: s.leader.term, Round: s.leader.lead.round, Match: 2}))
			continue
		}
		arrival := s.transit[at]
		s.transit = append(s.transit[:at], s.transit[at+1:]...)
		s.leader.clock = max(s.leader.clock, arrival.at)
		if arrival.envelope.To == 1 {
			s.send(s.leader.step(Receive{arrival.envelope}))
			continue
		}
		s.silence, s.heard = max(s.silence, s.leader.clock-s.heard), s.leader.clock
		s.answer(arrival.envelope)
	}
	return s.leader.clock - began
}

// answer delivers a message to the follower, whose disk needs no time.
func (s *snapshotTransfer) answer(e Envelope) {
	var out Output
	s.follower.Step(s.leader.clock, Receive{e})
	for {
		s.follower.Drain(&out)
		for _, reply := range out.Send {
			if s.busy != nil {
				s.ready = max(s.ready, s.leader.clock+s.busy())
			}
			s.transit = append(s.transit, delivery{max(s.ready, s.leader.clock) + s.delay, reply})
		}
		if out.Record.Sequence == 0 {
			return
		}
		s.follower.Step(s.leader.clock, Persisted{out.Record.Sequence})
	}
}

// A snapshot with the size of 40 MB at a running node takes seconds over a long link, because many chunks are in
// flight. A lost chunk costs a round trip, and not an election timeout.
func TestSnapshotsTravelFast(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	tenth := func(int) bool { return random.IntN(10) == 0 }
	thrice := func(chunk int) bool { return chunk == 5 || chunk == 50 || chunk == 150 }
	often := func() time.Duration {
		return time.Duration(random.IntN(4)/3) * time.Duration(random.IntN(200)) * time.Millisecond
	}
	for _, c := range []struct {
		name string
		s    snapshotTransfer
		most time.Duration
	}{
		{"100 ms a round trip", snapshotTransfer{delay: 50 * time.Millisecond}, 2 * time.Second},
		{"100 ms one way", snapshotTransfer{delay: 100 * time.Millisecond}, 3 * time.Second},
		{"250 ms one way: a round trip takes more than an election timeout", snapshotTransfer{delay: 250 * time.Millisecond}, 7 * time.Second},
		{"100 ms one way, to a machine that has much to do", snapshotTransfer{delay: 100 * time.Millisecond, busy: often}, 4 * time.Second},
		{"one chunk in ten is lost, and nobody says so", snapshotTransfer{delay: 50 * time.Millisecond, loses: tenth}, 5 * time.Second},
		{"the connection breaks three times", snapshotTransfer{delay: 50 * time.Millisecond, loses: thrice, reportsLoss: true}, 4 * time.Second},
		{"a thin link", snapshotTransfer{delay: 10 * time.Millisecond, perByte: 6 * time.Microsecond}, 5 * time.Second},
		{"10 Mbit/s", snapshotTransfer{delay: 10 * time.Millisecond, perByte: 51 * time.Microsecond}, 50 * time.Second},
		{"10 Mbit/s and 100 ms one way", snapshotTransfer{delay: 100 * time.Millisecond, perByte: 51 * time.Microsecond}, 90 * time.Second},
	} {
		t.Run(c.name, func(t *testing.T) {
			took := c.s.run(t)
			t.Logf("%v, %d chunks, %v without a word from the leader", took, c.s.chunks, c.s.silence)
			require.Less(t, took, c.most)
			require.Less(t, c.s.silence, c.s.leader.config.ElectionTimeout)
		})
	}
}

func TestAnUnfinishedSnapshotIsDroppedWhenTheLogHasCommittedAsMuch(t *testing.T) {
	stored := withLog(3, 1, 1)
	s := newSolo(t, foundation(3))
	s.hear(2, &Chunk{Term: 2, Index: 3, IndexTerm: 1, Membership: stored.Snapshot.Membership, Total: 2, Data: []byte{0}})
	require.NotNil(t, s.incoming)
	s.hear(3, &Append{Term: 3, PrevIndex: 1, PrevTerm: 1, Entries: stored.Entries, Commit: 3})
	require.Nil(t, s.incoming)
}
