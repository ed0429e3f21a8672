package sim

import (
	"slices"

	"lockd/raft"
)

// founders returns the number of initial members.
func (w *world) founders() int {
	if w.knobs.founders != 0 {
		return w.knobs.founders
	}
	return w.config.Members
}

// is reports whether the identity is that of this node with its present disk.
func (m *member) is(one raft.Member) bool {
	return one.ID == m.id && one.Incarnation == m.Incarnation()
}

// missesRemoval reports whether a removed node still believes that it is a member, though it can reach a member that
// knows better.
func (m *member) missesRemoval() bool {
	if !m.core || !m.up() || m.paused || m.world.consensus.MayBelong(m) || m.abstains() {
		return false
	}
	status := m.server.Node().Status()
	if status.Removed != 0 || !slices.ContainsFunc(status.Membership.All(), m.is) {
		return false
	}
	return slices.ContainsFunc(m.world.members, func(other *member) bool {
		return other.core && other.up() && !other.abstains() && m.world.consensus.Belongs(other) && slices.ContainsFunc(status.Membership.Members, other.is)
	})
}

// abstains reports whether the member has lost its vote, and takes no part in elections.
func (m *member) abstains() bool { return m.up() && m.server.Node().InDoubt() }

// waitsForAbsent reports whether an abstaining member waits for a voter that may never answer: one that is gone for
// good, or abstains as well, or stays broken after the healing.
func (m *member) waitsForAbsent() bool {
	return m.abstains() && slices.ContainsFunc(m.world.consensus.Voters(), func(v raft.Member) bool {
		other := m.world.members[int(v.ID)-1]
		return other != m && (!other.is(v) || other.lostReason != "" || other.abstains() || m.world.Healed() && !other.mustRecover())
	})
}

// needsEverybody reports whether a member abstains or may have to, because then all others must answer it.
func (w *world) needsEverybody() bool {
	return slices.ContainsFunc(w.members, func(m *member) bool { return m.abstains() || m.Damaged() && !m.up() })
}
