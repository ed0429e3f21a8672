package raft

// A record, an Append and an answer cost much more than the commands in them. So a busy leader batches: while its disk
// is at work and entries are on their way to be committed, new entries wait, and then leave as one record and one
// Append to each follower. It is Nagle's rule for small packets (RFC 896): a single client never waits, because nothing
// is on its way then. A leader with a slow disk goes on at the pace of its followers, because what they commit without
// the leader ends the wait too.

// holdsBatch reports whether new entries wait for more. The first entry of a term does not wait, nor do entries that
// fill a message.
func (n *Node) holdsBatch() bool {
	d, l := &n.disk, n.lead
	return l != nil && len(d.pending) > 0 && n.commit < d.unsaved-1 && l.termStart < d.unsaved && l.batchBytes < n.config.MaxAppendBytes
}

// lastSendable is the last entry that the leader may send.
func (n *Node) lastSendable() Index {
	if n.holdsBatch() {
		return n.disk.unsaved - 1
	}
	return n.log.last()
}

// A commit needs only a quorum, and the members that formed the last one will probably form the next. So each other
// follower rests after an Append: it gets no more entries for half of Config.RestDelay, which saves it and the leader
// most of their messages and fsyncs. If it then answers first, another follower rests in its place. In the second half
// of the delay, the next command usually takes the entries along, so that no Timeout is needed.

// noteUnneeded is called when the commit index has risen.
func (n *Node) noteUnneeded() {
	for i := range n.lead.peers {
		p := &n.lead.peers[i]
		p.unneeded = p.match < n.commit
	}
}

// rests reports whether there are entries for a follower that wait for more.
func (n *Node) rests(p *peer) bool {
	urgent := n.lead.heartbeatPending || n.lead.transfer != nil
	return p.unneeded && n.now < p.restsUntil && !urgent && p.mode == streaming && p.next <= n.lastSendable()
}
