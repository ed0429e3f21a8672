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
	if syncing < n.config.ElectionTimeout/2 || n.lead.transfer != nil {
		return
	}
	to := n.lead.peer(n.transferTarget())
	if to != nil && n.recentlyActive(to) && !n.inTransferBackoff(to) && to.match > n.disk.stable &&
		syncing >= 3*cmp.Or(n.syncOf(to.id), n.syncOf(n.id)) {
		n.startTransfer(to.id, reasonStalled)
	}
}
