package bare

import (
	"fmt"

	"lockd/raft"
)

func describeInput(input any) string {
	switch in := input.(type) {
	case raft.Receive:
		return fmt.Sprintf("%s from server %d", raft.Describe(in.Envelope.Message), in.Envelope.From)
	case raft.Snapshotted:
		return fmt.Sprintf("its snapshot at entry %d", in.Snapshot.Index)
	}
	return fmt.Sprintf("%T%+v", input, input)
}

func describe(d *raft.Damage) string {
	if d == nil {
		return "none"
	}
	text := fmt.Sprintf("up to entry %d of term %d", d.End.Index, d.End.Term)
	for _, run := range d.Behind {
		text += fmt.Sprintf(", entries %d to %d readable", run[0].Index, run[len(run)-1].Index)
	}
	if d.Doubt {
		text += ", last record lost"
	}
	return text
}
