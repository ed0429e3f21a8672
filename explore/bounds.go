package explore

import (
	"fmt"

	"lockd/raft"
)

// mostNodes limits the work for a state: its fingerprint is computed for each order of the members.
const mostNodes = 5

// Bounds limits what may happen. Within the bounds, everything happens in every order.
type Bounds struct {
	Nodes int
	Depth int       // the length of a run
	Terms raft.Term // the highest one; the cluster is formed in term 1
	// Late is how many messages and unfinished records may stay in flight when a timeout expires, a command or a change
	// is proposed, or a member crashes. Before that, other messages are lost, and other records become durable.
	Late       int
	Proposals  int
	Changes    int // membership changes, each of which removes one or more voters
	Removed    int // the maximum number of voters that one change removes
	Duplicates int // messages that arrive again
	Crashes    int // losses of power, each of which loses unfinished records
	Timeouts   int // election timeouts, heartbeats and quorum checks
}

// Check returns an error if the bounds are invalid.
func (b Bounds) Check() error {
	for _, least := range []int{b.Late, b.Proposals, b.Changes, b.Removed, b.Duplicates, b.Crashes, b.Timeouts} {
		if least < 0 || least > 200 {
			return fmt.Errorf("a bound is 0 to 200, not %d", least)
		}
	}
	switch {
	case b.Nodes < 1 || b.Nodes > mostNodes:
		return fmt.Errorf("the explorer knows clusters of 1 to %d nodes, not of %d", mostNodes, b.Nodes)
	case b.Depth < 1 || b.Depth > 200:
		return fmt.Errorf("the depth is 1 to 200, not %d", b.Depth)
	case b.Terms < 1 || b.Terms > 100:
		return fmt.Errorf("the highest term is 1 to 100, not %d", b.Terms)
	}
	return nil
}

// spent counts how much of the bounds a state has used.
type spent struct{ proposals, changes, duplicates, crashes, timeouts uint8 }

// allow returns whether an action of this kind is within the bounds.
func (b Bounds) allow(k kind, s spent) bool {
	switch k {
	case timeout, silence:
		return int(s.timeouts) < b.Timeouts
	case propose:
		return int(s.proposals) < b.Proposals
	case change:
		return int(s.changes) < b.Changes
	default:
		return int(s.crashes) < b.Crashes
	}
}

// eager returns whether the disks finish every record at once. They do when no crash is left that could lose a record.
func (b Bounds) eager(s spent) bool { return int(s.crashes) >= b.Crashes }
