package conduct

import (
	"slices"

	"lockd/raft"
)

// checkStatus compares what a member reports of itself with what it has written and was told. Operators, probes and
// the server's own decisions rely on it.
func (c *Monitor) checkStatus(v *view) {
	s, node, d := &v.status, v.Node(), &v.disk
	busy := v.nodeClock.since(d.busySince)
	mustStall := !d.idle() && busy.least >= node.ElectionTime()
	for _, field := range [...]struct {
		name  string
		right bool
	}{
		{"ID", s.ID == v.ID()},
		{"role", s.Role == node.Role() && (s.Role == raft.Leader) == (s.Leader == s.ID)},
		{"term", s.Term == node.Term() && (s.Term == d.term || !d.idle())},
		{"vote", s.Vote == d.vote || !d.idle()},
		{"leader", s.Leader == node.Leader()},
		{"applied index", s.Applied == s.Commit || s.Applied < s.Commit && v.Deadline() <= v.Now()},
		{"durable index", s.Stable <= s.Last && (!d.idle() || s.Stable == s.Last || v.Deadline() <= v.Now())},
		{"snapshot", s.Snapshot == node.Latest().Index && s.First <= s.Snapshot+1 && s.First > 0},
		{"full disk", s.Full == d.full},
		{"stalled disk", s.Stalled && c.diskIsSlow(v) || !s.Stalled && !mustStall},
		{"damage", s.Hole == node.Hole() && s.Doubt == node.InDoubt() && (s.Hole.First == 0 || s.Hole.First == s.Last+1 && s.Hole.Last > s.Last)},
		{"awaited voters", !slices.Contains(s.Awaits, s.ID) && (s.Doubt || len(s.Awaits) == 0)},
		{"rollback", s.RolledBack == d.rolledBack || s.RolledBack && !d.idle()},
		{"removal", s.Removed == node.Removed()},
		{"timeouts", s.ElectionTimeout == node.ElectionTimeout() && s.ElectionTime == node.ElectionTime() &&
			s.ElectionTimeout >= v.ElectionTimeout() && s.ElectionTime >= s.ElectionTimeout &&
			s.ElectionTime <= max(v.ElectionTimeout(), c.config.Raft.MaxElectionTimeout)},
	} {
		if !field.right {
			c.fail(Status, "server %d reports its %s wrongly: %+v", v.ID(), field.name, *s)
		}
	}
}

// diskIsSlow reports whether a member's disk may have been at work on one record for a heartbeat interval.
func (c *Monitor) diskIsSlow(v *view) bool {
	return !v.disk.idle() && v.nodeClock.since(v.disk.busySince).most >= c.config.Raft.Heartbeat
}

// checkFollowerStatus compares what a leader reports of its followers with what they have told it.
func (c *Monitor) checkFollowerStatus(v *view) {
	followers := v.Node().Followers()
	all := v.status.Membership.All()
	for _, one := range all {
		if one.ID == v.ID() {
			continue
		}
		if len(followers) == 0 || followers[0].ID != one.ID {
			c.fail(Status, "server %d does not report its follower %d", v.ID(), one.ID)
			return
		}
		if wrong := c.wrongIn(v, &followers[0], one); wrong != "" {
			c.fail(Status, "server %d reports %s of server %d wrongly: %+v", v.ID(), wrong, one.ID, followers[0])
		}
		followers = followers[1:]
	}
}

func (c *Monitor) wrongIn(v *view, reported *raft.FollowerStatus, identity raft.Member) string {
	f, timeout := v.lead.follower(identity.ID), v.status.ElectionTimeout
	answered := f.acknowledged != 0 && !c.view(f.id).Damaged()
	learner := belongs(&raft.Membership{Learners: v.status.Membership.Learners}, identity)
	switch {
	case reported.Learner != learner || reported.Slow && !learner:
		return "the role"
	case answered && (reported.Match < f.acknowledged || reported.Match > v.status.Last):
		return "the progress"
	case answered && (reported.Full != f.full || f.versions>>reported.Version&1 == 0):
		return "the disk or the version"
	case answered && reported.Active != (v.step.at-f.heardAt < timeout):
		return "the activity"
	case reported.Installing && f.flowing && f.acknowledged+1 >= v.status.First, reported.RolledBack != 0 && !c.view(f.id).Damaged():
		return "the state"
	}
	return ""
}
