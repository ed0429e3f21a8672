package protocol

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"lockd/raft"
)

// firstFinding lets a follower take an entry, write it and acknowledge it. Each output passes through tamper.
func firstFinding(tamper func(*raft.Output)) error {
	stored, config := raft.Bootstrap(raft.Member{ID: 1, Incarnation: 1}, raft.Member{ID: 2, Incarnation: 2}), raft.DefaultConfig(1, 1, 1)
	node := raft.New(config, stored, 0)
	checker := New(node, config, &stored, 0)
	entries := &raft.Append{Term: 2, PrevIndex: 1, PrevTerm: 1, Commit: 2, Round: 7, Entries: []raft.Entry{{Index: 2, Term: 2, Kind: raft.KindEmpty}}}
	for _, input := range []raft.Input{raft.Receive{Envelope: raft.Envelope{From: 2, To: 1, Incarnation: 2, Message: entries}}, raft.Persisted{Sequence: 1}} {
		var out raft.Output
		node.Step(time.Millisecond, input)
		node.Drain(&out)
		tamper(&out)
		if err := checker.Check(time.Millisecond, input, &out); err != nil {
			return err
		}
	}
	return nil
}

func TestEachPartOfAnOutputIsCompared(t *testing.T) {
	require.NoError(t, firstFinding(func(*raft.Output) {}))
	early := raft.Envelope{From: 1, To: 2, Incarnation: 1, Message: &raft.Appended{Term: 2, Round: 7, Match: 2}}
	for finding, tamper := range map[string]func(*raft.Output){
		"does not send server 2 Appended": func(out *raft.Output) { out.Send = nil },
		"should send nothing of the kind": func(out *raft.Output) { out.Send = append(out.Send, early) },
		"should send Appended term=2 match=2 round=7": func(out *raft.Output) {
			for _, e := range out.Send {
				e.Message.(*raft.Appended).Round = 0
			}
		},
		"writes a record: false":   func(out *raft.Output) { out.Record = raft.Record{} },
		"writes record 1 with":     func(out *raft.Output) { out.Record.Term = 1 },
		"does not hand out":        func(out *raft.Output) { out.Commit = nil },
		"serves the reads [{9 2}]": func(out *raft.Output) { out.Reads = []raft.Read{{ID: 9, Index: 2}} },
	} {
		require.ErrorContains(t, firstFinding(tamper), finding)
	}
}
