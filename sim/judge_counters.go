package sim

import (
	"slices"

	"lockd/internal/harness/lockmodel"
	"lockd/raft"
	"lockd/server"
)

// counters are what a server's statistics must be, as far as the judge counts them itself.
type counters struct {
	server.Statistics
	before        server.Statistics // at the last drain
	countsFrom    raft.Index        // the cluster's totals count for the entries after this one; zero: not known yet
	snapshotAt    raft.Index        // of the last snapshot that it has ordered, started from or received
	hole          raft.Hole         // at the last drain
	replacesFiles bool              // a scrub has asked for a snapshot, and may need several
}

// checkCounters compares the statistics behind a member's metrics with what the judge has seen.
func (j *judge) checkCounters(m *member) {
	c, got := &m.serving.counted, m.server.Statistics()
	if m.output.Snapshot != nil {
		c.Snapshots++ // one that still waits for its records counts as well
	}
	if got.Calls != c.Calls || got.Snapshots < c.Snapshots || got.Refused != c.Refused || got.Terms != c.Terms || got.Elected != c.Elected {
		j.fail(Status, "server %d has counted %+v, and should have %+v", m.id, got, c.Statistics)
	}
	from, to := raft.Index(m.serving.revision), raft.Index(m.server.Machine().Revision())
	if m.output.Record.Snapshot == nil && from > j.base && to > from {
		j.checkTotals(m, &got, from, to)
		j.checkEvents(m, from, to)
	}
	if to == from && len(m.output.Events) > 0 {
		j.fail(Status, "server %d has applied nothing, and reports the events %+v", m.id, m.output.Events)
	}
	if m.Status().Leader != 0 && c.countsFrom == 0 && to > from {
		c.countsFrom = j.world.consensus.LastCommitted()
		for _, other := range j.world.members {
			c.countsFrom = max(c.countsFrom, other.Status().Last)
		}
	}
	if depths := m.server.Depths(); m.serving.idle && (depths.Proposed != 0 || depths.Waiting+depths.Reading > m.inFlight()+m.serving.abandoned) {
		j.fail(Status, "server %d has applied its whole log and has %d calls, and reports %+v", m.id, len(m.calls), depths)
	}
	if missing := c.hole.First; missing != 0 && m.inputs == 1 && (m.Status().Last >= missing) != (got.Repaired > c.before.Repaired) {
		j.fail(Status, "server %d lacked entry %d, has entry %d, and counts %d more as repaired", m.id, missing, m.Status().Last, got.Repaired-c.before.Repaired)
	}
	c.before, c.hole = got, m.Status().Hole
}

// checkBehind checks how many entries a member says that it lacks: no fewer than it knows of, and no more than exist.
func (j *judge) checkBehind(m *member) {
	applied, behind := raft.Index(m.server.Machine().Revision()), raft.Index(m.server.Behind())
	if applied > 1 && applied+behind < m.Status().Commit || applied+behind > j.world.consensus.LastCommitted() {
		j.fail(Status, "server %d has applied entry %d, and reports that it is %d entries behind", m.id, applied, behind)
	}
}

// checkTotals checks what a member has added to its totals for the entries of one drain.
func (j *judge) checkTotals(m *member, got *server.Statistics, from, to raft.Index) {
	c, a, b := &m.serving.counted, j.stateAt(from).counts, j.stateAt(to).counts
	added := [...]uint64{got.Granted - c.before.Granted, got.Released - c.before.Released, got.Expired - c.before.Expired, got.TimedOut - c.before.TimedOut}
	should := [...]uint64{b.Grants - a.Grants, b.Releases - a.Releases, b.Expiries - a.Expiries, b.TimedOut - a.TimedOut}
	if c.countsFrom == 0 || from < c.countsFrom {
		should = added // the entries from around its start may count or not
	}
	if added != should || got.Applied-c.before.Applied != uint64(to-from) {
		j.fail(Status, "server %d counts %v grants, releases, expiries and timeouts for the entries %d to %d, which have %v", m.id, added, from+1, to, should)
	}
}

// checkEvents checks that a member reports the events of the entries of one drain, each once and in order.
func (j *judge) checkEvents(m *member, from, to raft.Index) {
	left, countsFrom := m.output.Events, m.serving.counted.countsFrom
	for index := from + 1; index <= to; index++ {
		should := j.stateAt(index).applied.Events
		switch {
		case len(left) >= len(should) && lockmodel.SameEvents(left[:len(should)], should):
			left = left[len(should):]
		case countsFrom != 0 && index > countsFrom: // the entries from around its start may be left out
			j.fail(Status, "server %d reports the events %+v, and entry %d has %+v", m.id, left, index, should)
		}
	}
	if len(left) > 0 {
		j.fail(Status, "server %d reports the events %+v, which the entries %d to %d don't have", m.id, left, from+1, to)
	}
}

// checkSnapshotTaken checks that a member takes a snapshot when its log has grown enough, and only then.
func (j *judge) checkSnapshotTaken(m *member) {
	c, revision := &m.serving.counted, raft.Index(m.server.Machine().Revision())
	if received := m.output.Record.Snapshot; received != nil {
		c.snapshotAt = received.Index
	}
	if revision <= j.base+1 || c.snapshotAt <= j.base {
		return
	}
	grown := func(to raft.Index) int { return j.stateAt(to).logBytes - j.stateAt(c.snapshotAt).logBytes }
	if ordered := m.output.Snapshot; ordered != nil {
		if bytes := grown(ordered.Snapshot.Index); bytes < j.world.knobs.snapshotBytes && !c.replacesFiles {
			j.fail(Reason, "server %d takes a snapshot after %d bytes of log, and should wait for %d", m.id, bytes, j.world.knobs.snapshotBytes)
		}
		c.snapshotAt = ordered.Snapshot.Index
		return
	}
	most := max(j.world.knobs.snapshotBytes, len(m.server.Node().Latest().Data))
	if log := m.LogStatus(); grown(revision) >= most && !m.SavesSnapshot() && m.Status().Stable == m.Status().Last && log.Written == log.Durable &&
		m.server.Node().Covered() >= revision {
		j.fail(Bounded, "server %d has applied %d bytes of log since its last snapshot, and should take one after %d", m.id, grown(revision), most)
	}
}

// checkDelays checks what a member says about slow disks and links, which operators are warned of.
func (j *judge) checkDelays(m *member) {
	status := m.Status()
	var should []server.Delay
	if status.Sync > 0 {
		should = append(should, server.Delay{Member: m.id, Time: status.Sync})
	}
	for _, l := range status.Links {
		if l.RoundTrip > 0 { // a clock that stands still measures none
			should = append(should, server.Delay{Member: min(m.id, l.Member), Peer: max(m.id, l.Member), Time: l.RoundTrip})
		}
	}
	delays := server.Delays(status)
	if !slices.Equal(delays, should) {
		j.fail(Status, "server %d reports the delays %v, and has measured %v", m.id, delays, should)
	}
	for _, d := range delays {
		if got := d.Severity(status); got != severityOf(d, status) || got != server.Normal && d.Explain(status) == "" {
			j.fail(Status, "server %d gives the %v the severity %d, with an election timeout of %v", m.id, d, got, status.ElectionTimeout)
		}
	}
}

func severityOf(d server.Delay, status *raft.Status) server.Severity {
	switch {
	case d.Peer == 0 && d.Time > status.ElectionTime/2, d.Peer != 0 && d.Time > status.ElectionTimeout/2:
		return server.TooLong
	case d.Time >= server.SlowThreshold:
		return server.Slow
	}
	return server.Normal
}
