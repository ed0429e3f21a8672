package raft

import (
	"bytes"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Each of these mistakes leaves a node without a leader for good. The error of a request says why.
func TestRefusalsNameTheMistakeBehindThem(t *testing.T) {
	late := func(n *Node) { n.Step(n.Deadline(), Timeout{}) }
	for _, c := range []struct {
		sentence string
		stored   Stored
		config   Config
		drive    func(*Node)
	}{
		{"raft: not the leader", foundation(3), DefaultConfig(1, 1, 1), late},
		{"raft: not the leader: this node belongs to no cluster: give an initial member what Bootstrap returns, or let a leader add the node",
			Stored{}, DefaultConfig(1, 1, 1), late},
		{"raft: not the leader: node 4 is not a member: the cluster has 1 2 3", foundation(3), DefaultConfig(4, 4, 1), late},
		{"raft: not the leader: member 1 has the incarnation 1 in the cluster, but Config.Incarnation is 7",
			foundation(3), DefaultConfig(1, 7, 1), late},
		{"raft: not the leader: member 1 has the incarnation 1 in the cluster, but Config.Incarnation is 0",
			foundation(3), DefaultConfig(1, 0, 1), late},
		{"raft: not the leader: record 1 is not durable after 1s: write Output.Record, and step Persisted after its fsync",
			foundation(1), DefaultConfig(1, 1, 1), func(n *Node) {
				late(n)
				n.Drain(&Output{})
				n.Step(n.now+time.Second, Timeout{})
			}},
		{"raft: not the leader: a Timeout is overdue by 1m0s: step one when Deadline has come",
			foundation(3), DefaultConfig(1, 1, 1), func(n *Node) { n.Step(n.Deadline()+time.Minute, Persisted{}) }},
		{"raft: not the leader: messages from member 2 lack Envelope.Incarnation: the network has to carry it " +
			"(see wire.DecodeEnvelope)", foundation(3), DefaultConfig(1, 1, 1), func(n *Node) {
			late(n)
			n.Step(n.now, Receive{Envelope{From: 2, To: 1, Message: &PreVoteReply{Term: 1, Attempt: 1, Granted: true}}})
		}},
	} {
		n := New(c.config, c.stored, 0)
		c.drive(n)
		_, err := n.Propose(n.now, []byte("x"))
		require.ErrorIs(t, err, ErrNotLeader)
		require.EqualError(t, err, c.sentence)
		_, err = n.Reconfigure(n.now, Change{})
		require.ErrorIs(t, err, ErrNotLeader)
		require.ErrorIs(t, n.Transfer(n.now, 0), ErrNotLeader)
		require.ErrorIs(t, n.Read(n.now, 1, ByRound), ErrNoLeader)
	}
}

// A follower that has a leader refuses a proposal, and names no mistake.
func TestAFollowerWithALeaderRefusesProposals(t *testing.T) {
	s := newSolo(t, foundation(3))
	s.hear(2, &Append{Term: 2, PrevIndex: 1, PrevTerm: 1})
	_, err := s.Propose(s.clock, []byte("x"))
	require.Equal(t, ErrNotLeader, err)
}

// A caller may reuse its buffer for the next command. This must not change the last one, which is still being sent.
func TestProposeKeepsNothingOfTheCallers(t *testing.T) {
	s := newSolo(t, withLog(3))
	s.takeLead()
	buffer := []byte("first")
	_, err := s.Propose(s.clock, buffer)
	require.NoError(t, err)
	copy(buffer, "other")
	_, err = s.Propose(s.clock, buffer)
	require.NoError(t, err)
	clear(buffer)
	entries := s.Entries(3)
	require.Equal(t, []string{"first", "other"}, []string{string(entries[0].Data), string(entries[1].Data)})
}

func TestInputsMayBeGivenByPointer(t *testing.T) {
	lead := func(pointers bool) *solo {
		s := newSolo(t, foundation(3))
		step := func(input Input) {
			if pointers {
				input = pointerTo(input)
			}
			s.Step(s.clock, input)
			s.drain()
		}
		s.clock = s.Deadline()
		step(Timeout{})
		step(Receive{Envelope{From: 2, To: 1, Incarnation: 2, Message: &PreVoteReply{Term: 1, Attempt: 1, Granted: true}}})
		step(Persisted{1})
		step(Receive{Envelope{From: 2, To: 1, Incarnation: 2, Message: &VoteReply{Term: 2, Granted: true}}})
		step(Persisted{2})
		step(Receive{Envelope{From: 2, To: 1, Incarnation: 2, Message: &Appended{Term: 2, Match: 2}}})
		step(Unreachable{2})
		step(Closed{2})
		step(Room{Full: true})
		step(Snapshotted{s.SnapshotAt(2)})
		return s
	}
	byValue, byPointer := lead(false), lead(true)
	require.EqualValues(t, 2, byValue.Status().Snapshot)
	require.True(t, bytes.Equal(byValue.AppendState(nil, sameName), byPointer.AppendState(nil, sameName)))

	require.PanicsWithValue(t, "raft: Step takes Receive, Persisted, Snapshotted, Timeout, Unreachable, Closed and Room, and nothing else",
		func() { byValue.Step(byValue.clock, nil) })
	type event struct{ Timeout }
	require.Panics(t, func() { byValue.Step(byValue.clock, event{}) })
}

// An input that escapes to the heap would cost an allocation for each message.
func TestStepAllocatesNothing(t *testing.T) {
	n, heard := New(testConfig(1, 1), foundation(3), 0), &StaleTerm{Term: 1}
	require.Zero(t, testing.AllocsPerRun(100, func() {
		n.Step(0, Receive{Envelope{From: 2, To: 1, Incarnation: 2, Message: heard}})
		n.Step(0, Persisted{})
	}))
}

func pointerTo(input Input) Input {
	switch in := input.(type) {
	case Receive:
		return &in
	case Persisted:
		return &in
	case Snapshotted:
		return &in
	case Unreachable:
		return &in
	case Closed:
		return &in
	case Room:
		return &in
	case Timeout:
		return &in
	}
	panic(input)
}

// A program that encodes messages itself registers each type, as in the example of a replicated map.
func TestMessagesAreAll(t *testing.T) {
	source, err := os.ReadFile("message.go")
	require.NoError(t, err)
	require.Len(t, Messages(), strings.Count(string(source), ") term() Term "))
}
