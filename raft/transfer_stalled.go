package raft

import (
	"cmp"
	"time"
)

// A disk may hang for minutes and come back: a controller resets, a volume is throttled, a file system is frozen.
// Heartbeats don't touch the disk, so followers would obey a leader with such a disk for as long as it lasts. They
// commit without it until its memory is full of entries that are not durable there. Then nothing goes on, and no
// follower has a reason to campaign.
//
// So members watch how long a record takes. Its time begins when the disk has finished the record before it: a disk
// that is slow and steady does not hang.

// syncing returns how long this member's disk has been at work on one record.
func (n *Node) syncing() time.Duration {
	if len(n.disk.pending) == 0 {
		return 0
	}
	return n.now - n.disk.recordStarted
}

// stalled tells whether one record takes half as long as an election may. With a slower disk no election succeeds.
func (n *Node) stalled() bool { return n.syncing() >= n.ElectionTime()/2 }

// transferFromStalledDisk hands leadership over when one record takes this leader's disk much longer than usual, and a
// follower's disk is clearly better: it has made durable what this one has not, and usually takes less than a third of
// what this record has taken already. Where all disks are slow, none is better, and the leader stays. It also stays
// when a record takes twice as long as usual, because a log that prepares its next segment needs an fsync for that. A
// follower that has not yet said how long its disk takes is assumed to have one like this.
//
// The bound is the configured timeout, however long the links are, so that a disk that hangs is noticed as soon in any
// cluster.
func (n *Node) transferFromStalledDisk() {
	syncing := n.syncing()
	if syncing < n.config.ElectionTimeout/4 || n.lead.transfer != nil {
		return
	}
	to := n.lead.peer(n.transferTarget())
	if to == nil || !n.observeStall(to) || syncing < n.config.ElectionTimeout/2 {
		return
	}
	if n.recentlyActive(to) && !n.inTransferBackoff(to) && syncing >= 3*cmp.Or(n.syncOf(to.id), n.syncOf(n.id)) {
		n.startTransfer(to.id, reasonStalled)
	}
}

// stall is what a leader has observed at its heartbeats while its disk is at work on one slow record.
type stall struct {
	record    uint64
	sent      Index // the last entry that followers could have when the stall was noticed
	overtaken bool  // at the last heartbeat, a follower had made it durable
}

// observeStall is called at each heartbeat of a stall, and reports whether p's disk works meanwhile. To be ahead is not
// enough if both members share a disk: it may have stopped between their fsyncs, and when it comes back, one of them
// finishes first. So p must have finished all that it was sent, and a heartbeat ago.
func (n *Node) observeStall(p *peer) (works bool) {
	s := &n.lead.stall
	if record := n.disk.pending[0].sequence; s.record != record {
		*s = stall{record: record, sent: max(n.lastSendable(), n.disk.stable+1)}
	}
	before := s.overtaken
	s.overtaken = p.match >= s.sent
	return before && s.overtaken
}
