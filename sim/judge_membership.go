package sim

import (
	"slices"

	"lockd/raft"
	"lockd/schedule"
)

// memberships are those that the judge has read from the entries. It asks no member who belongs to the cluster.
type memberships struct {
	committed []committedMembership // in order, beginning with the founders
	proposed  []committedMembership // those that may still be committed
}

// committedMembership is a membership and its index in the log.
type committedMembership struct {
	index      raft.Index
	membership raft.Membership
}

func (w *world) founders() int {
	if w.knobs.founders != 0 {
		return w.knobs.founders
	}
	return w.config.Members
}

func (j *judge) noteFounders(membership raft.Membership) {
	j.memberships.committed = []committedMembership{{1, membership}}
}

// last returns the membership that was committed last.
func (r *memberships) last() *committedMembership { return &r.committed[len(r.committed)-1] }

// propose notes a membership that a member appends to its log.
func (r *memberships) propose(e *raft.Entry) {
	if e.Kind != raft.KindMembers || e.Index <= r.last().index {
		return
	}
	r.proposed = append(r.proposed, committedMembership{e.Index, mustRead(e)})
}

func mustRead(e *raft.Entry) raft.Membership {
	membership, err := raft.DecodeMembership(e.Data)
	must(err)
	return membership
}

// possibleMemberships returns the memberships by which an entry may have been committed that a member is the first to
// apply. That depends on the log, not on what is committed: an entry that follows a membership may be committed by the
// next membership, if that is already in the log. The next one enters the log only after the first is committed, so a
// membership itself is committed by itself alone.
func (j *judge) possibleMemberships(m *member, e *raft.Entry) []raft.Membership {
	if e.Kind == raft.KindMembers {
		return []raft.Membership{mustRead(e)}
	}
	ruling := []raft.Membership{j.memberships.last().membership}
	entries := m.server.Node().Entries(e.Index + 1)
	if at := slices.IndexFunc(entries, func(e raft.Entry) bool { return e.Kind == raft.KindMembers }); at >= 0 {
		ruling = append(ruling, mustRead(&entries[at]))
	}
	return ruling
}

// membershipAt returns the membership as of an entry in a member's log.
func (m *member) membershipAt(index raft.Index) raft.Membership {
	node := m.server.Node()
	at := node.Latest()
	membership := at.Membership
	for _, e := range node.Entries(at.Index + 1) {
		if e.Kind == raft.KindMembers && e.Index <= index {
			membership = mustRead(&e)
		}
	}
	return membership
}

// noteMembership adds a membership that was committed.
func (j *judge) noteMembership(m *member, e *raft.Entry) {
	if e.Kind != raft.KindMembers {
		return
	}
	before, now, w := j.memberships.last().membership, mustRead(e), j.world
	w.CountObserved(schedule.Members)
	j.disturbedAt = w.Now()
	w.Tell("committed: the members are %v, of old %v, learners %v", memberIDs(now.Members), memberIDs(now.Former), memberIDs(now.Learners))
	for _, learner := range before.Learners {
		if slices.Contains(now.Members, learner) {
			w.hit(learnerPromoted)
		}
	}
	if m.server.Node().Role() == raft.Leader && !slices.ContainsFunc(now.All(), m.is) {
		w.hit(leaderRemoved)
	}
	j.memberships.committed = append(j.memberships.committed, committedMembership{e.Index, now})
	j.memberships.proposed = slices.DeleteFunc(j.memberships.proposed, func(l committedMembership) bool {
		if l.index == e.Index && !slices.Equal(raft.AppendMembership(nil, l.membership), e.Data) {
			w.hit(changeTakenBack)
		}
		return l.index <= e.Index
	})
}

// is reports whether the identity is that of this node with its present disk.
func (m *member) is(one raft.Member) bool {
	return one.ID == m.id && one.Incarnation == m.incarnation()
}

// belongs reports whether a node is in the last committed membership.
func (j *judge) belongs(m *member) bool {
	return slices.ContainsFunc(j.memberships.last().membership.All(), m.is)
}

// mayBelong reports whether a node belongs to the cluster, or would if a proposed membership were committed.
func (j *judge) mayBelong(m *member) bool {
	return j.belongs(m) || slices.ContainsFunc(j.memberships.proposed, func(l committedMembership) bool { return slices.ContainsFunc(l.membership.All(), m.is) })
}

// checkRemoved judges a member that believes it was removed as of some entry; zero: it does not believe so any more.
func (j *judge) checkRemoved(m *member, since raft.Index) {
	if since == 0 {
		return
	}
	j.world.hit(removalTold)
	if since > j.last() {
		j.fail(Removal, "server %d believes that it was removed as of entry %d, and entries up to %d are committed", m.id, since, j.last())
	}
	at := j.memberships.committed[0]
	for _, l := range j.memberships.committed {
		if l.index <= since {
			at = l
		}
	}
	if slices.ContainsFunc(at.membership.All(), m.is) {
		j.fail(Removal, "server %d believes that it was removed as of entry %d, and belongs to the membership of entry %d", m.id, since, at.index)
	}
}

// missesRemoval reports whether a removed node still believes that it is a member, though it can reach a member that
// knows better.
func (m *member) missesRemoval() bool {
	if !m.core || !m.up() || m.paused || m.world.judge.mayBelong(m) || m.abstains() {
		return false
	}
	status := m.server.Node().Status()
	if status.Removed != 0 || !slices.ContainsFunc(status.Membership.All(), m.is) {
		return false
	}
	return slices.ContainsFunc(m.world.members, func(other *member) bool {
		return other.core && other.up() && !other.abstains() && m.world.judge.belongs(other) && slices.ContainsFunc(status.Membership.Members, other.is)
	})
}

func memberIDs(members []raft.Member) []raft.ID {
	ids := make([]raft.ID, len(members))
	for i, m := range members {
		ids[i] = m.ID
	}
	return ids
}
