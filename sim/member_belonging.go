package sim

import (
	"slices"

	"lockd/raft"
)

// initialMembers returns the number of initial members.
func (w *world) initialMembers() int {
	if w.knobs.initialMembers != 0 {
		return w.knobs.initialMembers
	}
	return w.config.Members
}

// missesRemoval reports whether a removed node still believes that it is a member, though it can reach a member that
// knows better.
func (m *member) missesRemoval() bool {
	if !m.core || !m.Running() || m.Paused() || m.world.consensus.MayBelong(m) || m.Abstains() {
		return false
	}
	status := m.server.Node().Status()
	if status.Removed != 0 || !slices.ContainsFunc(status.Membership.All(), m.Is) {
		return false
	}
	return slices.ContainsFunc(m.world.members, func(other *member) bool {
		return other.core && other.Running() && !other.Abstains() && m.world.consensus.Belongs(other) && slices.ContainsFunc(status.Membership.Members, other.Is)
	})
}

// waitsForAbsent reports whether an abstaining member waits for a voter that may never answer: one that is gone for
// good, or abstains as well, or stays broken after the healing.
func (m *member) waitsForAbsent() bool {
	return m.Abstains() && slices.ContainsFunc(m.world.consensus.Voters(), func(v raft.Member) bool {
		other := m.world.members[int(v.ID)-1]
		return other != m && (!other.Is(v) || other.LostReason() != "" || other.Abstains() || m.world.Healed() && !other.mustRecover())
	})
}

// needsEverybody reports whether a member abstains or may have to, because then all others must answer it.
func (w *world) needsEverybody() bool {
	return slices.ContainsFunc(w.members, func(m *member) bool { return m.Abstains() || m.Damaged() && !m.Running() })
}
