package server

import (
	"lockd/internal/api"
	"lockd/lockfsm"
	"lockd/raft"
)

func (s *Server) handleInspect(c *call, _ api.Inspect) { s.reply(c, s.inspect()) }

// inspect is this node's own view, which no other member has confirmed.
func (s *Server) inspect() api.Inspected {
	status := s.node.Status()
	seen := api.Inspected{Node: status, Time: s.machine.Time(), Counts: s.machine.Counts(), Version: s.machine.Version(), Supports: s.config.Version}
	seen.RulesRequired = s.rulesRequired()
	seen.GrantDelay = max(0, s.machine.Settings().GrantsFrom-seen.Time)
	for _, f := range s.node.Followers() {
		seen.Members = append(seen.Members, api.Progress{
			Member: f.ID, Match: f.Match, Lag: lag(&status, f.Match), Active: f.Active, Learner: f.Learner, Slow: f.Slow, Full: f.Full,
			Supports: lockfsm.Version(f.Version),
		})
	}
	return seen
}

// lag is the number of entries that a follower lacks. A follower that has not confirmed any entry may lack the leader's
// whole log. The last index is no measure for that: the log of a recovered cluster begins far above zero.
func lag(leader *raft.Status, match raft.Index) uint64 {
	if match == 0 {
		match = leader.First - 1
	}
	return uint64(leader.Last - match)
}
