package protocol

import "lockd/raft"

// onAppend takes or refuses entries. A heartbeat is answered at once, and acknowledges what is durable.
func (c *Checker) onAppend(from raft.ID, m *raft.Append) {
	c.follow(from)
	if m.PrevIndex > c.Commit && !c.before.has(m.PrevIndex, m.PrevTerm) {
		c.sendWhenDurable(from, c.refusal(m))
		return
	}
	match, news := m.PrevIndex+raft.Index(len(m.Entries)), false
	for _, e := range m.Entries {
		if !news && e.Index > c.Commit && !c.before.has(e.Index, e.Term) {
			c.cut(e.Index)
			c.Last, news = match, true
		}
		if e.Index > c.Commit && !c.after.has(e.Index, e.Term) {
			c.fail("takes entry %d of term %d, and does not have it", e.Index, e.Term)
		}
	}
	c.noteLeaderMatch(match)
	c.commitTo(min(m.Commit, match))
	if !news && c.disk.hardStateDurable() {
		c.send(from, c.acknowledgement(m.Round, min(match, c.disk.stable)))
		return
	}
	c.sendWhenDurable(from, c.acknowledgement(m.Round, match))
}

func (c *Checker) acknowledgement(round uint64, match raft.Index) *raft.Appended {
	return &raft.Appended{Term: c.Term, Round: round, Match: match, Full: c.disk.full, Version: c.config.Version}
}

// refusal tells the leader where to look next: after the end of the log, or where the term in conflict begins.
func (c *Checker) refusal(m *raft.Append) raft.Message {
	log := &c.before
	mismatch := &raft.Mismatch{Term: c.Term, Round: m.Round, PrevIndex: m.PrevIndex, Last: log.Last}
	lost := &raft.Lost{Term: c.Term, Round: m.Round, PrevIndex: m.PrevIndex, Last: log.Last}
	if log.knows(m.PrevIndex) {
		mismatch.ConflictTerm, mismatch.ConflictIndex = log.term(m.PrevIndex), max(log.firstOfTerm(m.PrevIndex), c.Commit+1)
		lost.Last = mismatch.ConflictIndex - 1
	}
	if c.damage != nil {
		return lost
	}
	return mismatch
}

// cut drops the entries from an index on, if there are any.
func (c *Checker) cut(index raft.Index) {
	if index > c.Last {
		return
	}
	c.Last = index - 1
	c.disk.cut(index)
	if c.damage != nil {
		c.damage.leaderMatch = min(c.damage.leaderMatch, index-1)
	}
}

func (c *Checker) commitTo(index raft.Index) {
	c.Commit = max(c.Commit, index)
	if c.incoming != nil && c.incoming.snapshot.Index <= c.Commit {
		c.incoming = nil
	}
}
