package protocol

import "lockd/raft"

// docs/raft.md, "An old copy of a disk": a leader notices a follower that lacks what it has acknowledged, and tells it.

type acknowledgements struct {
	acknowledged raft.Index
	provesFrom   uint64     // a refusal of an earlier round may be older than that acknowledgement
	forgotten    raft.Index // it had acknowledged this entry, and has lost it
	repaired     bool       // it has the entry again, and could not be told
}

func (c *Checker) rememberAcknowledgements() {
	c.acknowledged = map[raft.Member]raft.Index{}
	for _, f := range c.lead.followers {
		c.acknowledged[f.Member] = min(max(f.acknowledged, f.forgotten), c.Commit)
	}
}

// indispensable reports whether there is no quorum without a follower.
func (c *Checker) indispensable(f *follower) bool {
	return !isQuorum(&c.membership, func(id raft.ID) bool { return id != f.ID })
}

func (c *Checker) noteAcknowledged(f *follower, match raft.Index) {
	if match > f.acknowledged {
		f.acknowledged, f.provesFrom = match, c.lead.round+1
	}
	f.repaired = f.repaired || f.forgotten != 0 && match >= f.forgotten && c.indispensable(f)
}

// checkRollback reports whether a refusal counts. One that contradicts an acknowledgement and may be older does not.
func (c *Checker) checkRollback(f *follower, m *raft.Mismatch) bool {
	switch {
	case m.PrevIndex > f.acknowledged && m.Last >= f.acknowledged:
		return true
	case m.Round < f.provesFrom:
		c.lead.round = max(c.lead.round, f.provesFrom)
		return false
	}
	f.acknowledgements = acknowledgements{forgotten: f.acknowledged}
	c.tellRollback(f)
	if f.install == nil {
		f.match = 0
		f.probe(min(m.Last+1, m.PrevIndex))
	}
	return true
}

func (c *Checker) tellRollback(f *follower) {
	if f.forgotten != 0 && !f.repaired && !c.indispensable(f) {
		c.send(f.ID, &raft.RolledBack{Term: c.Term, Index: f.forgotten})
	}
}
