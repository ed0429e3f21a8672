package protocol

import (
	"hash/crc32"
	"slices"

	"lockd/raft"
)

// A node takes the parts of a snapshot in order, from its leader or, if its log is damaged and it has no leader, from
// any member. It keeps what it has when the sender changes.

// assembly is a snapshot that has arrived in part.
type assembly struct {
	snapshot   raft.Snapshot
	total, sum uint64
	requests   partRequests
}

// partRequests are those to a member that does not lead.
type partRequests struct {
	from        raft.ID
	size, asked uint64 // of each part, and up to which byte
	window      window
	idle        bool // nothing has arrived since the election timer last expired
}

func (a *assembly) of(m *raft.Chunk) bool {
	return a != nil && a.snapshot.Index == m.Index && a.snapshot.Term == m.IndexTerm && a.total == m.Total && a.sum == m.Sum
}

func (a *assembly) have() uint64 { return uint64(len(a.snapshot.Data)) }

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func checksum(data []byte) uint64 { return uint64(crc32.Checksum(data, castagnoli)) }

// gather adds a part if it is the next one, and reports whether the snapshot is complete. If its checksum is wrong, it
// begins again.
func (c *Checker) gather(m *raft.Chunk) bool {
	if !c.incoming.of(m) {
		c.incoming = &assembly{snapshot: raft.Snapshot{Index: m.Index, Term: m.IndexTerm}, total: m.Total, sum: m.Sum}
	}
	in := c.incoming
	if m.Offset == in.have() {
		in.snapshot.Data = append(in.snapshot.Data, m.Data...)
	}
	if in.have() == in.total && checksum(in.snapshot.Data) != in.sum {
		in.snapshot.Data = nil
	}
	in.snapshot.Time, in.snapshot.Membership = m.Time, m.Membership
	return in.have() == in.total
}

// install replaces the log by the snapshot that has just become complete.
func (c *Checker) install() {
	want, got := &c.incoming.snapshot, &c.after.snapshot
	if got.Index != want.Index || got.Term != want.Term || got.Time != want.Time ||
		!sameMembership(&got.Membership, &want.Membership) || !slices.Equal(got.Data, want.Data) {
		c.fail("has received all of the snapshot at entry %d, and has not installed it", want.Index)
	}
	c.disk.cut(1)
	c.Last, c.disk.unsaved, c.disk.hardState, c.expected.installs = want.Index, want.Index+1, true, true
	c.commitTo(c.Last)
	if c.damage != nil {
		c.damage.leaderMatch = c.Last
		c.rejoinRuns()
	}
}

func (c *Checker) onChunk(from raft.ID, m *raft.Chunk) {
	c.follow(from)
	switch {
	case m.Index <= c.Commit || c.before.has(m.Index, m.IndexTerm):
		c.commitTo(m.Index)
		c.incoming = nil
	case c.gather(m):
		c.install()
	default:
		c.sendWhenDurable(from, &raft.ChunkReceived{Term: c.Term, Round: m.Round, Index: m.Index, Offset: c.incoming.have()})
		return
	}
	c.sendWhenDurable(from, c.acknowledgement(m.Round, m.Index))
}

// onSnapshotRequest gives the part that is asked for, or the first one if the request is for another snapshot.
func (c *Checker) onSnapshotRequest(from raft.ID, m *raft.SnapshotRequest) {
	s, offset := &c.before.snapshot, uint64(0)
	total := uint64(len(s.Data))
	if m.Index == s.Index && m.IndexTerm == s.Term && m.Offset <= total {
		offset = m.Offset
	}
	if s.Index != 0 {
		c.sendWhenDurable(from, &raft.SnapshotPart{
			Term: c.Term, Index: s.Index, IndexTerm: s.Term, Time: s.Time, Membership: s.Membership,
			Offset: offset, Total: total, Sum: checksum(s.Data), Data: s.Data[offset:min(offset+uint64(c.config.ChunkBytes), total)],
		})
	}
}

func (c *Checker) snapshotRequest() *raft.SnapshotRequest {
	if in := c.incoming; in != nil {
		return &raft.SnapshotRequest{Term: c.Term, Index: in.snapshot.Index, IndexTerm: in.snapshot.Term, Offset: in.have()}
	}
	return &raft.SnapshotRequest{Term: c.Term}
}

// onSnapshotPart takes a part from a member that does not lead. The latest of several snapshots wins.
func (c *Checker) onSnapshotPart(from raft.ID, m *raft.SnapshotPart) {
	part := &raft.Chunk{Index: m.Index, IndexTerm: m.IndexTerm, Time: m.Time, Membership: m.Membership, Offset: m.Offset, Total: m.Total, Sum: m.Sum, Data: m.Data}
	in, size := c.incoming, uint64(len(m.Data))
	switch same := in.of(part); {
	case c.damage == nil || c.Leader != 0 || m.Index <= c.Last || size == 0 && m.Total > 0:
	case same && m.Offset > in.have():
		if r := &in.requests; from == r.from && m.Offset+size >= r.asked { // the missing part was lost
			r.asked, r.window.inFlight = in.have(), nil
			c.requestParts(from, r.size)
		}
	case same && m.Offset < in.have(), !same && (m.Offset > 0 || in != nil && m.Index <= in.snapshot.Index):
	case c.gather(part):
		c.stepDown(max(c.Term, m.IndexTerm))
		c.install()
	default:
		c.restartTimer()
		c.requestParts(from, size)
	}
}

// requestParts asks for the parts that follow, as far ahead as the window allows.
func (c *Checker) requestParts(from raft.ID, size uint64) {
	in := c.incoming
	r := &in.requests
	if r.from != from {
		*r = partRequests{from: from, size: size, window: newWindow(&c.config)}
	}
	r.idle = false
	r.window.acknowledge(in.have(), 0, c.now)
	if r.asked < in.have() || in.have() == 0 {
		r.asked, r.window.inFlight = in.have(), nil
	}
	for r.asked < in.total && r.window.hasRoom() {
		request, end := c.snapshotRequest(), min(r.asked+r.size, in.total)
		request.Offset = r.asked
		c.send(from, request)
		r.window.add(end, int(end-r.asked), 0, c.now)
		r.asked = end
	}
}

// expireIncoming gives up a snapshot of which nothing has arrived during a whole election timeout.
func (c *Checker) expireIncoming() {
	if in := c.incoming; in != nil && !in.requests.idle {
		in.requests = partRequests{idle: true}
		return
	}
	c.incoming = nil
}
