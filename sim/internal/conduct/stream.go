package conduct

import (
	"slices"
	"time"

	"lockd/raft"
)

// Once a follower's log is known to match, the leader sends each entry once, without waiting for answers, as far as its
// window allows and no further. Messages keep their size limits, and the chunks of a snapshot their pause.

// stream is what a leader has sent to a follower, and what that has acknowledged.
type stream struct {
	flowing       bool       // the logs are known to match, and nothing was lost since
	probed        bool       // an Append has left since the last interruption
	resumes       bool       // it flows, and no entries have left since it began to: those of the probe may be sent again
	probe         raft.Index // the entry after which the last Append began
	sent          raft.Index // the end of the last entries that were sent
	acknowledged  raft.Index
	inFlight      []sentEntries // the Appends with entries that certainly have no answer yet
	mayBeInFlight []sentEntries // the same for those that may have none, as the leader ignores some interruptions
	lostAt        time.Duration // when the leader was last told that messages were lost
	chunk         sentChunk
}

// sentEntries are those of one Append.
type sentEntries struct{ prev, last raft.Index }

// sentChunk is the last part of a snapshot that has left.
type sentChunk struct {
	index raft.Index
	end   uint64
	at    time.Duration
}

// interrupt notes a reason for the leader to go back, and to send entries again.
func (s *stream) interrupt() { s.flowing, s.probed, s.inFlight = false, false, s.inFlight[:0] }

func (f *follower) noteAnswer(message raft.Message) {
	m, is := message.(*raft.Appended)
	if !is {
		f.interrupt()
		return
	}
	f.full, f.acknowledged = m.Full, max(f.acknowledged, m.Match)
	f.versions |= 1 << m.Version
	answered := func(s sentEntries) bool { return s.last <= m.Match }
	f.inFlight, f.mayBeInFlight = slices.DeleteFunc(f.inFlight, answered), slices.DeleteFunc(f.mayBeInFlight, answered)
	if !f.flowing && f.probed && m.Match >= f.probe {
		f.flowing, f.inFlight, f.resumes = true, f.inFlight[:0], true
	}
}

// checkAppend checks an Append as it leaves.
func (c *Monitor) checkAppend(v *view, f *follower, m *raft.Append) {
	f.sentAt, v.lead.round = v.Now(), max(v.lead.round, m.Round)
	if m.Commit != v.status.Commit {
		c.fail(TimeBound, "server %d has committed entry %d, and tells server %d of entry %d", v.ID(), v.status.Commit, f.id, m.Commit)
	}
	if !f.flowing {
		c.checkProbe(v, f, m)
		f.probed, f.probe = true, m.PrevIndex
	}
	if len(m.Entries) == 0 {
		return
	}
	if f.flowing && !f.resumes && m.PrevIndex < f.sent {
		c.fail(Reason, "server %d sends entry %d to server %d again, and nothing was lost", v.ID(), m.PrevIndex+1, f.id)
	}
	f.sent = m.PrevIndex + raft.Index(len(m.Entries))
	if sent := (sentEntries{m.PrevIndex, f.sent}); !slices.Contains(f.mayBeInFlight, sent) {
		f.mayBeInFlight = append(f.mayBeInFlight, sent)
	}
	if !f.flowing {
		return
	}
	f.inFlight, f.resumes = append(f.inFlight, sentEntries{m.PrevIndex, f.sent}), false
	if most := c.config.Raft.MaxInflight; len(f.inFlight) > most {
		c.fail(Bounded, "server %d has %d Appends in flight to server %d, and may have %d", v.ID(), len(f.inFlight), f.id, most)
	}
}

// checkWindowUsed checks that a leader holds no entry back while its smallest window has room. Entries that are in no
// record yet may wait for a batch.
func (c *Monitor) checkWindowUsed(v *view, f *follower) {
	next, limits := max(f.sent, f.acknowledged)+1, &c.config.Raft
	answered := f.acknowledged
	for _, s := range f.mayBeInFlight {
		answered = min(answered, s.prev) // an Append counts whole until its last entry is acknowledged
	}
	if !f.flowing || c.mayPause(v, f) || next > v.disk.sendable || answered+1 < v.status.First || c.view(f.id).Damaged() {
		return
	}
	if unanswered := int(next - 1 - answered); unanswered < limits.MaxInflight &&
		dataBytes(v.Node().Entries(answered + 1)[:unanswered]) < limits.MinInflightBytes {
		c.fail(TimeBound, "server %d does not send entry %d to server %d, which has only %d entries to acknowledge", v.ID(), next, f.id, unanswered)
	}
}

// mayPause reports whether a leader may hold back what it has decided to send, because messages were lost lately.
func (c *Monitor) mayPause(v *view, f *follower) bool {
	return f.lostAt != 0 && v.nodeClock.least <= f.lostAt+2*c.config.Raft.Heartbeat
}

func dataBytes(entries []raft.Entry) (bytes int) {
	for i := range entries {
		bytes += len(entries[i].Data)
	}
	return bytes
}

// checkChunk checks a part of a snapshot as it leaves.
func (c *Monitor) checkChunk(v *view, f *follower, m *raft.Chunk) {
	first := f.chunk.index != m.Index
	if first && f.flowing && f.acknowledged+1 >= v.status.First && !c.view(f.id).Damaged() && !c.mayPause(v, f) {
		c.fail(Reason, "server %d sends a snapshot to server %d, and has all entries that it lacks", v.ID(), f.id)
	}
	f.sentAt, v.lead.round = v.Now(), max(v.lead.round, m.Round)
	f.interrupt()
	if len(m.Data) == 0 {
		return
	}
	if pause := v.nodeClock.most - f.chunk.at; !first && m.Offset == f.chunk.end && pause < c.config.Raft.ChunkPause {
		c.fail(Bounded, "server %d sends two chunks to server %d within %v, and must pause for %v", v.ID(), f.id, pause, c.config.Raft.ChunkPause)
	}
	f.chunk = sentChunk{m.Index, m.Offset + uint64(len(m.Data)), v.nodeClock.least}
}

// checkSize checks that a message is no larger than the settings allow. A single entry may be.
func (c *Monitor) checkSize(v *view, message raft.Message) {
	var entries []raft.Entry
	var part []byte
	switch m := message.(type) {
	case *raft.Append:
		entries = m.Entries
	case *raft.Fetched:
		entries = m.Entries
	case *raft.Chunk:
		part = m.Data
	case *raft.SnapshotPart:
		part = m.Data
	}
	if limits := &c.config.Raft; len(entries) > 1 && dataBytes(entries) > limits.MaxAppendBytes || len(part) > limits.ChunkBytes {
		c.fail(Bounded, "server %d sends %d bytes in one message, more than it may: %s", v.ID(), dataBytes(entries)+len(part), raft.Describe(message))
	}
}
