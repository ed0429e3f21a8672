package raft

import "time"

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

// A commit needs only a quorum. The followers that the last one did not wait for are spare: the others have formed a
// quorum without them, and probably will again. So after an Append, a spare follower gets no more entries for half of
// Config.SpareDelay, which saves it and the leader most of their messages and fsyncs. If it then answers first, another
// follower becomes the spare. Nothing waits where commands are further apart than that, as with slow disks or links.
//
// The second half of the delay is slack, in which the next command usually saves the leader a Timeout.

// noteSpares is called when the commit index has risen.
func (n *Node) noteSpares() {
	for i := range n.lead.peers {
		p := &n.lead.peers[i]
		p.spare = p.match < n.commit
	}
}

// rests reports whether the next entries for a follower wait for more.
func (n *Node) rests(p *peer) bool {
	return p.spare && n.now < p.restsUntil && !n.lead.heartbeatPending && n.lead.transfer == nil
}

// restDue returns when the entries that wait for a spare follower must be sent, if there are any.
func (n *Node) restDue(p *peer) (at time.Duration, some bool) {
	return p.restsUntil + n.config.SpareDelay/2, p.mode == streaming && p.next <= n.lastSendable() && n.rests(p)
}
