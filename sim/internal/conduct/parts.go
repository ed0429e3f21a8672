package conduct

import (
	"hash/crc32"
	"time"

	"lockd/raft"
)

// A member that has lost its snapshot and hears no leader asks another member for it, in parts. The sender gives the
// part that was asked for. The receiver takes each part that fits, and always has a request out for the next one, but
// no more requests than its window allows.

// parts is how far a member has received a snapshot from another member that does not lead. The monitor follows only an
// undisturbed series of parts from one sender, and gives up at anything else.
type parts struct {
	highest raft.Index // of all snapshots of which the process has been sent anything
	fits    bool       // the last input was the next part

	index    raft.Index // of the snapshot; zero: no series is followed
	from     raft.ID
	size     uint64        // of each part but the last
	received uint64        // bytes
	sum      uint32        // of these bytes
	at       time.Duration // when the last part arrived
	asked    uint64        // the highest offset that was asked for
}

// notePart notes an input after the member has handled it.
func (v *view) notePart() {
	p, s := &v.parts, &v.step
	p.fits = false
	if p.index != 0 && (s.at >= p.at+v.ElectionTimeout() || v.Node().Leader() != 0 || !s.damaged) {
		p.index = 0
	}
	switch m := s.message.(type) {
	case *raft.Chunk:
		p.highest, p.index = max(p.highest, m.Index), 0
	case *raft.SnapshotPart:
		end := m.Offset + uint64(len(m.Data))
		wanted := s.damaged && s.leader == 0 && !s.abstains && (end == m.Total || m.Index > v.Node().Status().Last)
		switch {
		case !wanted:
			p.index = 0
		case m.Index > p.highest && m.Offset == 0: // the latest snapshot wins
			*p = parts{fits: true, index: m.Index, from: s.from.ID, size: end, received: end, at: s.at}
		case m.Index == p.index && m.Offset == p.received && s.from.ID == p.from:
			p.fits, p.received, p.at = true, end, s.at
		case m.Index > p.index || m.Index == p.index && m.Offset >= p.received:
			p.index = 0
		}
		if p.fits {
			p.sum = crc32.Update(p.sum, crc32.MakeTable(crc32.Castagnoli), m.Data)
		}
		if end == m.Total && uint64(p.sum) != m.Sum {
			p.index = 0 // it has to begin again
		}
		p.highest = max(p.highest, m.Index)
	}
}

// checkPartTaken checks after a drain that a part which fits has led to the next request, or to the whole snapshot.
func (c *Monitor) checkPartTaken(v *view, send []raft.Envelope) {
	p := &v.parts
	if p.index == 0 {
		return
	}
	for _, e := range send {
		if request, is := e.Message.(*raft.SnapshotRequest); is && request.Index == p.index {
			p.asked = max(p.asked, request.Offset)
		}
	}
	if !p.fits {
		return
	}
	c.config.Reached(PartTaken)
	switch total, most := v.step.message.(*raft.SnapshotPart).Total, uint64(c.config.Raft.MaxInflight); {
	case p.received == total && v.status.Last < p.index:
		c.fail(TimeBound, "server %d has been given all of snapshot %d, and its log ends at entry %d", v.ID(), p.index, v.status.Last)
	case p.received == total:
		p.index = 0
	case p.asked < p.received:
		c.fail(TimeBound, "server %d has %d of the %d bytes of snapshot %d, and does not ask for more", v.ID(), p.received, total, p.index)
	case p.asked >= p.received+most*p.size:
		c.fail(Bounded, "server %d has asked for more than %d parts of snapshot %d at once", v.ID(), most, p.index)
	}
	p.fits = false
}

// checkPartGiven checks that a member answers a request with that part of its snapshot, or with the beginning if the
// request is for another snapshot.
func (c *Monitor) checkPartGiven(v *view, request *raft.SnapshotRequest, send []raft.Envelope) {
	latest := v.Node().Latest()
	if latest.Index == 0 || !v.disk.idle() || v.step.abstains {
		return
	}
	offset := uint64(0)
	if request.Index == latest.Index && request.IndexTerm == latest.Term {
		offset = request.Offset
	}
	part, given := firstSent[*raft.SnapshotPart](send)
	if !given || part.Index != latest.Index || part.Offset != offset || part.Total != uint64(len(latest.Data)) {
		c.fail(TimeBound, "server %d has snapshot %d, and does not give server %d the part at byte %d", v.ID(), latest.Index, v.step.from.ID, offset)
	}
}
