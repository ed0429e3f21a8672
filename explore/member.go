package explore

import (
	"fmt"
	"math"
	"slices"
	"time"

	"lockd/raft"
)

// member is a node with its disk. It is a value: an action does not change it, but returns another one.
type member struct {
	node    *raft.Node
	now     time.Duration // the time on the member's own clock
	durable raft.Stored
	writing []raft.Record // given to the disk, and not durable yet
}

// stimulus is the part of an action that the member sees.
type stimulus struct {
	kind     kind
	envelope raft.Envelope // deliver and repeat
	command  uint8         // propose: the command's number
	removed  group         // change: the members to be removed
	eager    bool          // the disk finishes every record at once
}

// outcome has what a member did in an action.
type outcome struct {
	written []raft.Record
	synced  []uint64
	sent    []raft.Envelope
	chosen  []choice // the entries that it committed
	wrong   *Violation
}

// A heartbeat interval is the shortest possible time, and an election timeout is longer than all heartbeats of an
// exploration. So heartbeats alone never let a timeout expire.
const (
	heartbeat       = time.Nanosecond
	electionTimeout = time.Duration(1) << 40
)

// constant is the source of randomness. Timeouts are actions, so their length does not matter.
type constant struct{}

func (constant) Uint64() uint64 { return 0 }

// configuration limits an Append to one command, so that entries are sent one at a time.
func configuration(id raft.ID) raft.Config {
	return raft.Config{
		ID: id, Incarnation: 1, ElectionTimeout: electionTimeout, Heartbeat: heartbeat, Drift: 1, Random: constant{},
		MaxAppendBytes: 1, MaxInflight: 2, MaxInflightBytes: math.MaxInt, MinInflightBytes: math.MaxInt, MaxUncommittedBytes: math.MaxInt, ChunkBytes: 1,
	}
}

// founder returns an initial member of a new cluster. All are alike.
func founder(id raft.ID, nodes int) *member {
	stored := raft.Stored{Term: 1, Snapshot: raft.Snapshot{Index: 1, Term: 1}}
	for other := raft.ID(1); other <= raft.ID(nodes); other++ {
		stored.Snapshot.Membership.Members = append(stored.Snapshot.Membership.Members, raft.Member{ID: other, Incarnation: 1})
	}
	return started(id, stored)
}

func started(id raft.ID, stored raft.Stored) *member {
	return &member{node: raft.New(configuration(id), stored, 0), durable: stored}
}

// id returns the member's ID.
func (m *member) id() raft.ID { return m.node.Status().ID }

// take returns the member after an action. The node drains after each input. If one of its assertions fails, it panics,
// and the result is a violation.
func (m *member) take(s stimulus) (after *member, out outcome) {
	defer func() {
		if reason := recover(); reason != nil {
			after, out.wrong = m, &Violation{Assertion, fmt.Sprint(reason)}
		}
	}()
	if s.kind == crash {
		return started(m.id(), m.durable), out
	}
	next := &member{node: m.node.Clone(), now: m.now, durable: m.durable, writing: m.writing}
	next.act(s, &out)
	for s.eager && len(next.writing) > 0 {
		next.act(stimulus{kind: sync}, &out)
	}
	if out.wrong == nil {
		out.wrong = judgeTransition(m, next)
	}
	next.appendState(nil, sameID) // panics if a node can't start from what its disk may hold now
	return next, out
}

func sameID(id raft.ID) raft.ID { return id }

// act gives the node one input, and drains it. Entries that are committed then were counted by the membership before
// it, because a leader changes the membership only after the commit.
func (m *member) act(s stimulus, out *outcome) {
	voters := inForce(m)
	m.step(s, out)
	m.drain(out, voters)
}

func (m *member) step(s stimulus, out *outcome) {
	switch s.kind {
	case deliver, repeat:
		m.node.Step(m.now, raft.Receive{Envelope: atTime(s.envelope, m.node.Clock())})
	case sync:
		record := m.writing[0]
		m.writing = m.writing[1:]
		m.durable = stored(m.durable, record)
		out.synced = append(out.synced, record.Sequence)
		m.node.Step(m.now, raft.Persisted{Sequence: record.Sequence})
	case timeout:
		m.now = max(m.now, m.node.Deadline())
		m.node.Step(m.now, raft.Timeout{})
	case silence:
		m.now += electionTimeout
		m.node.Step(m.now, raft.Timeout{})
	case propose:
		if _, err := m.node.Propose(m.now, command(s.command)); err != nil {
			panic(err) // it is proposed only to a leader, and there is room
		}
	case change:
		_, _ = m.node.Reconfigure(m.now, raft.Change{Remove: s.removed.ids()}) // a refusal changes nothing
	}
}

// command returns a client's command. It is longer than MaxAppendBytes, so each is the last one in its Append.
func command(number uint8) []byte { return fmt.Appendf(nil, "c%d", number) }

// drain carries out the node's output.
func (m *member) drain(out *outcome, voters raft.Membership) {
	var output raft.Output
	m.node.Drain(&output)
	for _, e := range entriesAt(output.Commit, 0) {
		out.chosen = append(out.chosen, choice{e, m.node.Term(), voters})
	}
	for _, e := range output.Send {
		switch e.Message.(type) {
		case *raft.ReadIndex, *raft.TimeoutNow:
			continue // reads and transfers are not explored
		}
		if wrong := judgePromise(m.durable, e); wrong != nil && out.wrong == nil {
			out.wrong = wrong
		}
		out.sent = append(out.sent, atTime(e, 0))
	}
	if output.Record.Sequence != 0 {
		output.Record.Entries = entriesAt(output.Record.Entries, 0)
		out.written = append(out.written, output.Record)
		m.writing = append(slices.Clip(m.writing), output.Record)
	}
}

// stored returns the disk's content after a record.
func stored(before raft.Stored, record raft.Record) raft.Stored {
	after := raft.Stored{Term: record.Term, Vote: record.Vote, Snapshot: before.Snapshot, Entries: before.Entries}
	if record.Snapshot != nil {
		after.Snapshot, after.Entries = *record.Snapshot, nil
	}
	if len(record.Entries) > 0 {
		kept := record.Entries[0].Index - after.Snapshot.Index - 1
		after.Entries = slices.Concat(after.Entries[:kept], record.Entries)
	}
	return after
}

// atTime sets the cluster time of all entries in a message. It is zero in flight, so that states which differ only in
// time are equal. When the message arrives, it is the receiver's time, because cluster time never falls along a log.
func atTime(e raft.Envelope, at time.Duration) raft.Envelope {
	if m, is := e.Message.(*raft.Append); is && len(m.Entries) > 0 {
		plain := *m
		plain.Entries = entriesAt(m.Entries, at)
		e.Message = &plain
	}
	return e
}

func entriesAt(entries []raft.Entry, at time.Duration) []raft.Entry {
	plain := slices.Clone(entries)
	for i := range plain {
		plain[i].Time = at
	}
	return plain
}
