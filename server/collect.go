package server

import (
	"time"

	"lockd/raft"
)

// A busy follower that nobody asks collects committed entries, and applies many together. Between two messages the lock
// machine drops out of the processor's caches, so each entry would wait for memory, and delay the follower's next
// fsync. No client can tell the difference: the entries are applied before a call is handled, before the shell reports
// on the machine, and at the latest after a heartbeat interval.

// maxCollected is how many entries a follower collects at most. They take a few milliseconds to apply.
const maxCollected = 2048

type collector struct {
	unobserved bool          // the shell has said so since the last Drain
	until      time.Duration // when the collected entries are due; zero: there are none
}

// collect decides whether the present Drain leaves the committed entries for later.
func (s *Server) collect() bool {
	until, waiting := s.collector.until, s.unapplied.len()
	if until == 0 && waiting > 0 && len(s.output.Record.Entries) > 0 {
		// Each member has its own interval, so that the others commit while one of them applies.
		config := &s.config.Raft
		until = s.now + config.Heartbeat - config.Heartbeat/16*time.Duration(config.ID%8)
	}
	unasked := s.collector.unobserved && len(s.calls.byID) == 0 && s.node.Role() == raft.Follower
	if !unasked || s.now >= until || waiting >= maxCollected {
		until = 0
	}
	s.collector = collector{until: until}
	return until != 0
}

// applyCollected brings the machine up to date for a call.
func (s *Server) applyCollected() {
	if s.collector.until != 0 {
		s.collector.until = 0
		s.applySome()
	}
}
