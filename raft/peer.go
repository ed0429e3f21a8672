package raft

import "time"

// mode is how a leader talks to a follower.
//
//	          answered
//	probing ──────────────▶ streaming
//	 │   ▲                   │     ▲
//	 │   └───────────────────┘     │
//	 │    mismatch, or             │
//	 │    something was lost       │
//	 ▼                             │
//	installing ────────────────────┘
//	          the snapshot is in place
//
// From probing or streaming to installing, when the follower's next entry is gone from the leader's log.
type mode uint8

const (
	probing    mode = iota // one Append at a time, until the logs are known to match
	streaming              // as many Appends as the bounds allow
	installing             // the snapshot, in chunks
)

// peer is what a leader knows of one follower.
//
// Invariants: match < next; match never falls within a term, unless the follower's disk has lost what it had.
type peer struct {
	id          ID
	incarnation uint64
	mode        mode
	match       Index // the follower's log is durable, and equal to the leader's, up to here
	next        Index // the first entry that was not sent
	probeSent   bool  // while probing: the probe is not answered yet

	flow flow // while streaming or installing
	// lostAt is when a message to the follower was last lost on this side. Until pausedUntil it is sent only
	// heartbeats.
	lostAt, pausedUntil time.Duration

	unneeded   bool          // the last commit did not wait for it
	restsUntil time.Duration // if it is unneeded: see batch.go
	resting    bool          // the last Drain has held entries back from it

	heard                time.Duration // when it last answered; at first, when this leader was elected
	progressed           time.Duration // when its match last rose, or it last had all committed entries
	answered             bool          // it has answered this leader, and not closed its connection since
	diskFull             bool          // as it last said
	transferBackoffUntil time.Duration // until then no transfer to it: it was told to campaign and did not win
	round                uint64        // the latest confirmation round that it answered
	// leaseUntil is when its last promise ends, by this leader's clock.
	leaseUntil   time.Duration
	readRequests []pendingRead // its ReadIndex requests that wait for a round, by their own numbers

	acknowledged acknowledgement
	rolledBack   Index // it had acknowledged this entry, and has lost it; zero: nothing of the kind is known
	// repairedUntold says that it has that entry again, and was not told of its loss: see tellRollback.
	repairedUntold bool

	version      uint8  // Config.Version, as it last said; zero: not yet
	versionRound uint64 // the round in which it said so

	install installation
	catchUp *catchUp // of a learner only
}

// advance records up to where a follower's log matches, and tells whether that is news.
func (p *peer) advance(match Index, round uint64, now time.Duration, c *Config) bool {
	news := match > p.match
	if news {
		p.progressed = now
	}
	p.match = max(p.match, match)
	p.next = max(p.next, p.match+1)
	switch {
	case p.mode == probing && match >= p.next-1, p.mode == installing && match >= p.install.snapshot.Index:
		if p.mode == installing {
			p.flow.fastest = 0 // a chunk is answered at once, an Append when it is durable
		}
		p.mode, p.probeSent, p.install = streaming, false, installation{}
		p.flow.clearInflight()
	case p.mode == streaming:
		p.flow.acknowledged(uint64(match), round, now, c)
	}
	return news
}

// noteVersion records the version of the follower's binary, unless it answered a later round: another binary may run
// there since.
func (p *peer) noteVersion(m *Appended) {
	if m.Round >= p.versionRound {
		p.version, p.versionRound = m.Version, m.Round
	}
}

// probe begins to look for the entry up to which the logs match.
func (p *peer) probe(next Index) {
	assert(next > p.match, "member %d has entry %d already", p.id, next)
	p.mode, p.next, p.probeSent = probing, next, false
	p.flow.clearInflight()
}

// replicateTo sends a follower what is due.
func (n *Node) replicateTo(p *peer) {
	if p.next <= n.log.base() && p.mode != installing {
		p.beginInstall(n.log.snapshot)
	}
	if n.lead.heartbeatPending {
		n.tellRollback(p)
	}
	p.resting = n.rests(p)
	sent, prev := false, p.next-1
	switch p.mode {
	case probing:
		sent = n.now >= p.pausedUntil && n.sendProbe(p)
	case streaming:
		sent = n.now >= p.pausedUntil && !p.resting && n.sendEntries(p)
		prev = p.next - 1
	case installing:
		if !n.sendChunks(p) && n.lead.heartbeatPending {
			n.sendChunk(p, p.install.sent, p.install.sent)
		}
		return
	}
	// Send the heartbeat beside the entries: entries are answered when they are durable, a heartbeat at once.
	if n.lead.heartbeatPending && (!sent || p.mode == streaming) {
		n.sendAppend(p.id, prev, nil)
	}
}

// sendProbe sends one Append. If it is lost, a heartbeat takes its place, as an Append without entries.
func (n *Node) sendProbe(p *peer) bool {
	if p.probeSent {
		return false
	}
	p.probeSent = true
	var entries []Entry
	if edge := n.lastSendable(); p.next <= edge {
		entries = n.log.upTo(p.next, edge, min(n.config.MaxAppendBytes, p.flow.window))
	}
	n.sendAppend(p.id, p.next-1, entries)
	return true
}

// sendEntries sends entries without waiting for answers (thesis §10.2.1). If some are lost, the next message does not
// match, or the transport reports it, and the leader probes again.
func (n *Node) sendEntries(p *peer) bool {
	sent, edge := false, n.lastSendable()
	for p.next <= edge && p.flow.hasRoom(&n.config) {
		entries := n.log.upTo(p.next, edge, min(n.config.MaxAppendBytes, p.flow.window))
		n.sendAppend(p.id, p.next-1, entries)
		p.next += Index(len(entries))
		p.flow.sent(sentBytes{uint64(p.next - 1), dataBytes(entries), n.lead.round, n.now})
		sent = true
	}
	if sent && p.next > edge { // a follower that is catching up does not rest
		p.restsUntil = n.now + n.config.RestDelay/2
	}
	return sent
}

// sendAppend sends entries that follow prev. It does not wait for the leader's disk: leader and followers write at the
// same time (thesis §10.2.1).
func (n *Node) sendAppend(to ID, prev Index, entries []Entry) {
	n.outbox = append(n.outbox, n.envelope(to, &Append{
		Term:      n.term,
		PrevIndex: prev,
		PrevTerm:  n.log.term(prev),
		Commit:    n.commit,
		Round:     n.lead.round,
		Entries:   entries,
	}))
}

func dataBytes(entries []Entry) int {
	bytes := 0
	for i := range entries {
		bytes += len(entries[i].Data)
	}
	return bytes
}
