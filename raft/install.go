package raft

import "time"

// A leader sends its snapshot to a follower in chunks (Raft §7). It sends several ahead of the answers, as many as the
// window for Appends allows (flow.go), so that heartbeats do not queue behind a snapshot on a slow link.
//
// A follower takes the chunks in order and answers each with how much it has. If one is missing, the follower drops
// those after it. Each Chunk and each heartbeat in between has a round of its own, so the leader can tell a loss: an
// answer to the last chunk, or to a later round, names less than was sent. The leader then goes on from what the
// follower has, as it does when the transport reports a loss.

// installation is a snapshot on its way to a follower.
type installation struct {
	snapshot Snapshot
	sum      uint64
	received uint64        // bytes that the follower has acknowledged
	sent     uint64        // bytes that were sent
	round    uint64        // of the last chunk; zero: none was sent
	due      time.Duration // when the next one may leave
}

func (p *peer) beginInstall(snapshot Snapshot) {
	p.probe(snapshot.Index + 1)
	p.mode = installing
	p.install = installation{snapshot: snapshot, sum: checksum(snapshot.Data)}
}

// chunkDue is when the next chunk may leave. False: all is sent, or the window is full.
func (p *peer) chunkDue(c *Config) (time.Duration, bool) {
	in := &p.install
	left := in.round == 0 || in.sent < uint64(len(in.snapshot.Data))
	return max(in.due, p.pausedUntil), p.mode == installing && left && p.flow.hasRoom(c)
}

// sendChunks sends the chunks that are due. Config.ChunkPause lies between them: a follower that takes chunks quickly
// must not keep the leader from serving the others.
func (n *Node) sendChunks(p *peer) (sent bool) {
	in := &p.install
	for {
		due, some := p.chunkDue(&n.config)
		if !some || n.now < due {
			return sent
		}
		end := min(in.sent+uint64(min(n.config.ChunkBytes, p.flow.window)), uint64(len(in.snapshot.Data)))
		n.lead.round++
		n.sendChunk(p, in.sent, end)
		p.flow.sent(sentBytes{end, int(end - in.sent), n.lead.round, n.now})
		in.sent, in.round, in.due, sent = end, n.lead.round, n.now+n.config.ChunkPause, true
	}
}

// sendChunk sends a part of the snapshot. An empty one is a heartbeat, which asks how much the follower has.
func (n *Node) sendChunk(p *peer, from, to uint64) {
	in := &p.install
	n.outbox = append(n.outbox, n.envelope(p.id, &Chunk{
		Term:       n.term,
		Round:      n.lead.round,
		Index:      in.snapshot.Index,
		IndexTerm:  in.snapshot.Term,
		Time:       in.snapshot.Time,
		Membership: in.snapshot.Membership,
		Offset:     from,
		Total:      uint64(len(in.snapshot.Data)),
		Sum:        in.sum,
		Data:       in.snapshot.Data[from:to:to],
	}))
}

func (n *Node) onChunkReceived(from ID, m *ChunkReceived) {
	p := n.noteReply(from, m.Round)
	if p == nil {
		return
	}
	n.releaseReads()
	in := &p.install
	if p.mode != installing || m.Index != in.snapshot.Index || m.Offset > uint64(len(in.snapshot.Data)) {
		return
	}
	p.flow.acknowledged(m.Offset, m.Round, n.now, &n.config)
	in.received = max(in.received, m.Offset)
	in.sent = max(in.sent, m.Offset) // the follower may have a part from an earlier leader
	if m.Round >= in.round && m.Offset < in.sent {
		in.received = m.Offset
		p.resumeInstall()
	}
}

// resumeInstall goes on from what the follower has.
func (p *peer) resumeInstall() {
	p.install.sent = p.install.received
	p.flow.clearInflight()
}
