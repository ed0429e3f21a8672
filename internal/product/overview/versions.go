package overview

import (
	"maps"
	"slices"

	"lockd/internal/product/clusterversion"
	"lockd/lockfsm"
	"lockd/raft"
	"lockd/server"
)

// leader returns the status of the leader, unless a member knows a higher term: a leader may not have heard yet that
// it is deposed.
func (s Statuses) leader() (server.Inspected, bool) {
	for _, seen := range s {
		deposed := slices.ContainsFunc(s, func(other server.Inspected) bool { return other.Node.Term > seen.Node.Term })
		if seen.Node.Role == raft.Leader && !deposed {
			return seen, true
		}
	}
	return server.Inspected{}, false
}

// Binaries returns what the statuses tell of the members' binaries. A member's own word about its version comes first.
// Only the leader knows who answers it; without its status, those that can't be reached count as silent.
func (s Statuses) Binaries() []clusterversion.Member {
	members := map[raft.ID]clusterversion.Member{}
	leader, found := s.leader()
	for _, p := range leader.Members {
		members[p.Member] = clusterversion.Member{ID: p.Member, Supports: p.Supports, Silent: !p.Active || p.Supports == 0}
	}
	for _, seen := range s {
		id := seen.Node.ID
		members[id] = clusterversion.Member{ID: id, Supports: seen.Supports, Silent: members[id].Silent}
		for _, u := range seen.Unreached {
			if !found && !s.has(u.Member) {
				members[u.Member] = clusterversion.Member{ID: u.Member, Silent: true}
			}
		}
	}
	return slices.Collect(maps.Values(members))
}

// allSupport reports whether every member says that it supports a version. That is then about to come into force.
func (s Statuses) allSupport(version lockfsm.Version) bool {
	return !slices.ContainsFunc(s, func(seen server.Inspected) bool {
		isMissing := func(m raft.Member) bool { return !s.has(m.ID) }
		return seen.Supports < version || slices.ContainsFunc(seen.Node.Membership.All(), isMissing)
	})
}
