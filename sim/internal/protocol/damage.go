package protocol

import (
	"slices"

	"lockd/raft"
)

// docs/raft.md, "Damaged logs": a log is damaged until it is as up to date as its claim. The node uses every entry that
// it can read after the hole as soon as it is known to continue the log, and asks for those before them.

type damagedLog struct {
	claim       raft.Position
	runs        []run
	leaderMatch raft.Index // up to here the log is a leader's, and newer than the runs
}

// run is a readable part of the log after the hole.
type run struct {
	prevTerm raft.Term // zero: not known
	entries  []raft.Entry
}

func (r *run) first() raft.Index { return r.entries[0].Index }
func (r *run) last() raft.Index  { return r.first() + raft.Index(len(r.entries)) - 1 }

// log returns the run as a log of its own.
func (r *run) log() *view {
	return &view{Status: raft.Status{First: r.first(), Last: r.last()}, entries: r.entries, baseTerm: r.prevTerm}
}

// continues reports whether the run goes on from an entry of a log.
func (r *run) continues(log *view, at raft.Index) bool {
	own := r.log()
	return own.knows(at) && log.has(at, own.term(at)) || at+1 == r.first() && log.has(at, r.entries[0].Term)
}

func (c *Checker) startDamage(stored *raft.Stored) {
	c.Last = c.disk.stable
	if d := stored.Damage; d != nil {
		c.damage = &damagedLog{claim: d.End}
		for _, entries := range d.Behind {
			c.damage.runs = append(c.damage.runs, run{entries: entries})
		}
		if c.Doubt = d.Doubt; d.Doubt {
			c.doubt = &doubt{}
		}
		c.rejoinRuns()
	}
	if stored.RolledBack {
		c.abstainAfterRollback()
	}
}

// rejoinRuns appends the runs that continue the log, and drops those that contradict a leader. It reads the log up to
// c.Last from the node, which may have appended these runs already.
func (c *Checker) rejoinRuns() {
	d, log := c.damage, &c.after
	for ; len(d.runs) > 0; d.runs = d.runs[1:] {
		r := &d.runs[0]
		meet := min(c.Last, r.last())
		if r.continues(log, meet) {
			c.Last = max(c.Last, r.last())
		} else if meet < r.first() || meet > d.leaderMatch {
			break
		}
	}
	if end := (raft.Position{Index: c.Last, Term: log.term(c.Last)}); !c.Doubt && !end.Before(d.claim) {
		c.damage = nil
	}
}

func (c *Checker) noteLeaderMatch(match raft.Index) {
	if d := c.damage; d != nil {
		d.leaderMatch = max(d.leaderMatch, match)
		c.rejoinRuns()
	}
}

// limitClaim lowers a claim to the end of the log of its own term's leader.
func (c *Checker) limitClaim(last raft.Index) {
	if d := c.damage; d != nil && d.claim.Term == c.Term && d.claim.Index > last {
		d.claim.Index = last
		c.rejoinRuns()
	}
}

func (c *Checker) checkDamage() {
	var hole raft.Hole
	if d := c.damage; d != nil && len(d.runs) > 0 {
		hole = raft.Hole{First: c.Last + 1, Last: max(d.runs[0].first()-1, c.Last+1)}
	} else if d != nil {
		hole = raft.Hole{First: c.Last + 1, Last: max(d.claim.Index, c.Last+1)}
	}
	if awaited := c.awaitedVoters(); c.after.Hole != hole || !slices.Equal(c.after.Awaits, awaited) {
		c.fail("says that it lacks the entries %v and awaits the servers %v, and should name %v and %v", c.after.Hole, c.after.Awaits, hole, awaited)
	}
}

// requestMissing is what a damaged node does when it hears no leader.
func (c *Checker) requestMissing() {
	c.restartTimer()
	c.Leader = 0
	c.expireIncoming()
	switch fetch := c.nextFetch(); {
	case c.before.snapshot.Index == 0:
		c.sendToOthers(c.lastKnown, c.snapshotRequest())
	case fetch != nil:
		c.sendToOthers(c.lastKnown, fetch)
	default:
		c.askMembership()
	}
}

// nextFetch returns the request for the entries before the first run, or nil if there is no run.
func (c *Checker) nextFetch() *raft.Fetch {
	if c.damage == nil || len(c.damage.runs) == 0 {
		return nil
	}
	first := c.damage.runs[0].entries[0]
	fetch := &raft.Fetch{Term: c.Term, Index: first.Index, EntryTerm: first.Term, From: c.Last}
	if first.Index <= c.Last { // the run contradicts the log, and they meet further down
		fetch.From = c.Commit
	}
	return fetch
}

// onFetch gives the entries before the named one, from the log or from a run, as many as fit into a message.
func (c *Checker) onFetch(from raft.ID, m *raft.Fetch) {
	reply := &raft.Fetched{Term: c.Term, Index: m.Index, EntryTerm: m.EntryTerm}
	if log := c.sourceFor(m); log != nil {
		reply.Entries = log.slice(m.From, m.Index-1)
		for len(reply.Entries) > 1 && dataBytes(reply.Entries) > c.config.MaxAppendBytes {
			reply.Entries = reply.Entries[1:]
		}
		reply.PrevTerm = log.term(m.Index - 1 - raft.Index(len(reply.Entries)))
	}
	c.send(from, reply)
}

// sourceFor returns the part of the log that shows what comes before the entry that a Fetch names, or nil.
func (c *Checker) sourceFor(m *raft.Fetch) *view {
	if log := &c.before; m.Index >= log.First && log.has(m.Index, m.EntryTerm) || log.has(m.Index-1, m.EntryTerm) {
		return log
	}
	if c.damage == nil {
		return nil
	}
	for _, r := range c.damage.runs {
		if log := r.log(); m.Index >= log.First && log.has(m.Index, m.EntryTerm) {
			return log
		}
	}
	return nil
}

// onFetched lengthens the first run, and asks for more. A member that has nothing to give may have a snapshot.
func (c *Checker) onFetched(from raft.ID, m *raft.Fetched) {
	if asked := c.nextFetch(); asked == nil || asked.Index != m.Index || asked.EntryTerm != m.EntryTerm {
		return
	}
	if r := &c.damage.runs[0]; m.PrevTerm != 0 || len(m.Entries) > 0 {
		r.prevTerm, r.entries = m.PrevTerm, slices.Concat(m.Entries, r.entries)
		c.cutStaleTail(r)
		c.rejoinRuns()
	}
	if next := c.nextFetch(); next != nil && len(m.Entries) > 0 {
		c.send(from, next)
	} else if next != nil && c.Leader == 0 {
		c.send(from, c.snapshotRequest())
	}
}

// cutStaleTail cuts the log after the last entry that the run continues, unless a leader has agreed with what follows.
func (c *Checker) cutStaleTail(r *run) {
	lowest := max(r.first()-1, c.Commit, c.damage.leaderMatch)
	for after := min(c.Last, r.last()) + 1; after > lowest; after-- {
		if r.continues(&c.before, after-1) {
			c.cut(after)
			return
		}
	}
}
