package protocol

import (
	"time"

	"lockd/raft"
)

// A leader probes with one Append at a time until a follower's log is known to match. Then it streams entries as far as
// the window allows. If the next entry is gone from its log, it sends its snapshot.

// stream is what a leader has sent to one follower.
type stream struct {
	match, next raft.Index
	streams     bool
	probeSent   bool
	install     *installation // nil: no snapshot is being sent
	window      window
	// After a loss the entries are sent again at once, but only once in each heartbeat interval.
	lostAt, pausedUntil time.Duration
}

type installation struct {
	snapshot       raft.Snapshot
	received, sent uint64 // bytes
	round          uint64 // of the last chunk; zero: none was sent
	due            time.Duration
}

func (s *stream) probes() bool { return !s.streams && s.install == nil }

func (s *stream) probe(next raft.Index) {
	s.next, s.streams, s.probeSent, s.install, s.window.inFlight = next, false, false, nil, nil
}

func (c *Checker) replicateTo(f *follower, sendable raft.Index) {
	if f.next < c.after.First && f.install == nil {
		f.probe(c.after.snapshot.Index + 1)
		f.install = &installation{snapshot: c.after.snapshot}
	}
	heartbeat := c.lead.heartbeats
	if heartbeat {
		c.tellRollback(f)
	}
	if f.install != nil {
		c.sendChunks(f)
		return
	}
	if c.now >= f.pausedUntil && f.probes() && !f.probeSent {
		f.probeSent, heartbeat = true, false
		c.sendAppend(f, c.nextEntries(f, sendable))
	}
	for c.now >= f.pausedUntil && f.streams && f.next <= sendable && f.window.hasRoom() {
		entries := c.nextEntries(f, sendable)
		c.sendAppend(f, entries)
		f.next += raft.Index(len(entries))
		f.window.add(uint64(f.next-1), dataBytes(entries), c.lead.round, c.now)
	}
	if heartbeat {
		c.sendAppend(f, nil)
	}
}

// nextEntries returns as many entries as fit into a message and into the window, and at least one if there is any.
func (c *Checker) nextEntries(f *follower, sendable raft.Index) []raft.Entry {
	entries, room := c.after.slice(f.next, sendable), min(c.config.MaxAppendBytes, f.window.size)
	for i := range entries {
		if room -= len(entries[i].Data); room < 0 {
			return entries[:max(i, 1)]
		}
	}
	return entries
}

func (c *Checker) sendAppend(f *follower, entries []raft.Entry) {
	c.send(f.ID, &raft.Append{Term: c.Term, PrevIndex: f.next - 1, PrevTerm: c.after.term(f.next - 1), Commit: c.Commit, Round: c.lead.round, Entries: entries})
}

func (c *Checker) onAppended(f *follower, m *raft.Appended) {
	if f.full = m.Full; m.Round >= f.versionRound {
		f.version, f.versionRound = m.Version, m.Round
	}
	c.noteAcknowledged(f, m.Match)
	news := m.Match > f.match
	f.match = max(f.match, m.Match)
	f.next = max(f.next, f.match+1)
	switch {
	case f.streams:
		f.window.acknowledge(uint64(m.Match), m.Round, c.now)
	case f.install != nil && m.Match >= f.install.snapshot.Index:
		f.streams, f.install, f.window.inFlight = true, nil, nil
		f.window.fastest = 0 // chunks are answered faster than entries
	case f.install == nil && m.Match+1 >= f.next:
		f.streams = true
	}
	if news {
		c.advanceCommit()
	}
	c.trackCatchUp(f)
	c.releaseReads()
}

// onMismatch goes back to the end of the follower's log, or to the end of the term in conflict.
func (c *Checker) onMismatch(f *follower, m *raft.Mismatch) {
	c.releaseReads()
	if !c.checkRollback(f, m) || !(f.probes() && m.PrevIndex+1 == f.next || f.streams && m.PrevIndex > f.match) {
		return
	}
	next := m.Last + 1
	if m.ConflictTerm != 0 {
		next = m.ConflictIndex
		for index := c.before.First - 1; index <= m.PrevIndex; index++ {
			if c.before.has(index, m.ConflictTerm) {
				next = index + 1
			}
		}
	}
	if next = min(next, m.PrevIndex); m.PrevIndex <= f.match {
		f.match = next - 1
	}
	f.probe(max(next, f.match+1))
}

// onLost goes on from what a damaged follower can read.
func (c *Checker) onLost(f *follower, m *raft.Lost) {
	c.releaseReads()
	f.acknowledged = min(f.acknowledged, m.Last)
	if f.streams || f.probes() && m.PrevIndex+1 == f.next {
		f.match = min(f.match, m.Last)
		f.probe(m.Last + 1)
	}
}

// unreachable goes back to what a follower is known to have, with the smallest window.
func (c *Checker) unreachable(id raft.ID) {
	if c.lead == nil {
		return
	}
	f := c.lead.follower(id)
	switch {
	case f == nil || f.probes():
		return
	case f.streams:
		f.probe(f.match + 1)
	default:
		f.install.sent = f.install.received
	}
	f.window = newWindow(&c.config)
	c.lead.round++
	switch next := f.lostAt + c.config.Heartbeat; {
	case c.now < f.pausedUntil:
	case f.lostAt > 0 && c.now < next:
		f.lostAt, f.pausedUntil = next, next
	default:
		f.lostAt = c.now
	}
}

// chunkDue returns when the next chunk may leave, if there is one and the window has room.
func (s *stream) chunkDue() (due time.Duration, some bool) {
	in := s.install
	if in == nil || in.round != 0 && in.sent >= uint64(len(in.snapshot.Data)) || !s.window.hasRoom() {
		return 0, false
	}
	return max(in.due, s.pausedUntil), true
}

// sendChunks sends the chunks that are due, each in a round of its own. A heartbeat is a chunk without data.
func (c *Checker) sendChunks(f *follower) {
	in, heartbeat := f.install, c.lead.heartbeats
	for due, some := f.chunkDue(); some && due <= c.now; due, some = f.chunkDue() {
		size := min(c.config.ChunkBytes, f.window.size, len(in.snapshot.Data)-int(in.sent))
		c.lead.round++
		c.sendChunk(f, size)
		in.sent, in.round, in.due, heartbeat = in.sent+uint64(size), c.lead.round, c.now+c.config.ChunkPause, false
		f.window.add(in.sent, size, in.round, c.now)
	}
	if heartbeat {
		c.sendChunk(f, 0)
	}
}

func (c *Checker) sendChunk(f *follower, size int) {
	s, offset := &f.install.snapshot, f.install.sent
	c.send(f.ID, &raft.Chunk{
		Term: c.Term, Round: c.lead.round, Index: s.Index, IndexTerm: s.Term, Time: s.Time, Membership: s.Membership,
		Offset: offset, Total: uint64(len(s.Data)), Sum: checksum(s.Data), Data: s.Data[offset:][:size],
	})
}

// onChunkReceived skips what the follower has from an earlier leader. If an answer to the last chunk or a later round
// names less than was sent, the rest was lost.
func (c *Checker) onChunkReceived(f *follower, m *raft.ChunkReceived) {
	c.releaseReads()
	in := f.install
	if in == nil || m.Index != in.snapshot.Index || m.Offset > uint64(len(in.snapshot.Data)) {
		return
	}
	f.window.acknowledge(m.Offset, m.Round, c.now)
	in.received, in.sent = max(in.received, m.Offset), max(in.sent, m.Offset)
	if m.Round >= in.round && m.Offset < in.sent {
		in.received, in.sent, f.window.inFlight = m.Offset, m.Offset, nil
	}
}
