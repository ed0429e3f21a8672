package conduct

import (
	"slices"

	"lockd/raft"
)

// checkRemovalTold checks after a drain that a member which answers a request also sends its membership if the sender
// does not belong to the cluster, and only then. A removed member has no other way to learn of its removal.
func (c *Monitor) checkRemovalTold(v *view, send []raft.Envelope) {
	switch v.step.message.(type) {
	case *raft.PreVote, *raft.Fetch, *raft.SnapshotRequest:
	default:
		return
	}
	if v.steps != 1 || !v.disk.idle() || v.step.abstains {
		return
	}
	from, told := v.step.from, sends[*raft.TermReply](send)
	known := slices.ContainsFunc(v.Node().Known(), func(m raft.Member) bool { return m.ID == from.ID })
	switch {
	case told && belongs(&v.status.Membership, from):
		c.fail(Reason, "server %d sends the membership to server %d, which is a member and has not asked for it", v.ID(), from.ID)
	case !told && !known && len(send) > 0 && v.status.Since <= v.status.Commit && len(v.status.Membership.Members) > 0:
		c.fail(TimeBound, "server %d answers server %d, and does not tell it that it is no member", v.ID(), from.ID)
	}
}
