package protocol

import (
	"slices"
	"time"

	"lockd/raft"
)

// A node writes one record for all that an input has changed, and nothing else. An answer that promises something
// leaves when all of that is durable. A busy leader holds new entries back until its last record is durable or
// committed.

// disk is what a node has handed to its disk, and what waits for that.
type disk struct {
	full             bool
	written, durable uint64 // sequences of records
	pending          []pendingRecord
	busySince        time.Duration // with the first pending record
	stable, covered  raft.Index    // as Status.Stable and Node.Covered
	held             []heldMessage

	// What the next record must have.
	unsaved   raft.Index // the first entry that is in no record
	hardState bool       // there is more to write than entries
	lease     time.Duration
	marked    bool // as an old copy

	lastHardState uint64 // the sequence of the last record with more than entries
}

// pendingRecord says how far the log is durable with a record, and how far a snapshot may then reach.
type pendingRecord struct {
	sequence      uint64
	last, applied raft.Index
}

type heldMessage struct {
	addressed
	sequence uint64
	term     raft.Term
}

func (c *Checker) startDisk(stored *raft.Stored) {
	last := stored.Snapshot.Index + raft.Index(len(stored.Entries))
	c.disk = disk{stable: last, covered: stored.Snapshot.Index, unsaved: last + 1, lease: stored.Lease, marked: stored.RolledBack}
}

func (c *Checker) dirty() bool { return c.disk.hardState || c.disk.unsaved <= c.Last }

func (d *disk) hardStateDurable() bool { return !d.hardState && d.lastHardState <= d.durable }

// syncing returns how long the disk has been at work on one record.
func (c *Checker) syncing() time.Duration {
	if len(c.disk.pending) == 0 {
		return 0
	}
	return c.now - c.disk.busySince
}

// cut notes that the entries from an index on are replaced. Earlier records say nothing about the new ones.
func (d *disk) cut(index raft.Index) {
	for i := range d.pending {
		d.pending[i].last = min(d.pending[i].last, index-1)
	}
	d.stable, d.unsaved = min(d.stable, index-1), min(d.unsaved, index)
}

// sendWhenDurable expects a message as soon as all that the node has changed so far is durable. Of the answers of one
// kind to one member that wait for the same record only the newest leaves, so that they don't pile up.
func (c *Checker) sendWhenDurable(to raft.ID, message raft.Message) {
	d := &c.disk
	h := heldMessage{addressed{to, message}, d.written, c.Term}
	if c.dirty() {
		h.sequence++
	}
	at := slices.IndexFunc(d.held, func(o heldMessage) bool {
		return o.sequence == h.sequence && o.term == h.term && o.to == to && sameKind(o.message, message)
	})
	_, vote := message.(*raft.VoteReply)
	switch appended, acknowledges := message.(*raft.Appended); {
	case h.sequence <= d.durable:
		c.send(to, message)
	case at < 0 || vote:
		d.held = append(d.held, h)
	case acknowledges:
		older := d.held[at].message.(*raft.Appended)
		appended.Round, appended.Match = max(appended.Round, older.Round), max(appended.Match, older.Match)
		fallthrough
	default:
		d.held[at] = h
	}
}

// persisted is the rule for records that have become durable. Answers of an earlier term are dropped.
func (c *Checker) persisted(sequence uint64) {
	d := &c.disk
	if sequence <= d.durable {
		return
	}
	d.durable, d.busySince = sequence, c.now
	for ; len(d.pending) > 0 && d.pending[0].sequence <= sequence; d.pending = d.pending[1:] {
		d.stable, d.covered = max(d.stable, d.pending[0].last), d.pending[0].applied
	}
	for ; len(d.held) > 0 && d.held[0].sequence <= sequence; d.held = d.held[1:] {
		switch h := d.held[0]; {
		case h.term != c.Term:
		case h.to == c.self.ID:
			c.onVoteReply(h.to, true)
		default:
			c.send(h.to, h.message)
		}
	}
	if d.marked && c.damage == nil && c.before.has(d.stable, c.before.end().Term) && d.hardStateDurable() {
		d.marked, d.hardState = false, true
	}
	if c.lead != nil {
		c.advanceCommit()
	}
}

// holdsBatch reports whether the new entries of a leader wait for more.
func (c *Checker) holdsBatch() bool {
	d := &c.disk
	return c.lead != nil && len(d.pending) > 0 && c.Commit+1 < d.unsaved && c.lead.first < d.unsaved &&
		dataBytes(c.after.slice(d.unsaved, c.Last)) < c.config.MaxAppendBytes
}

func (c *Checker) checkRecord(r *raft.Record, holdsBatch bool) {
	d := &c.disk
	switch due := c.dirty() && !holdsBatch; {
	case due != (r.Sequence != 0):
		c.fail("writes a record: %v, and should: %v; entries from %d on are in none", !due, due, d.unsaved)
	case due:
		c.noteRecord(r)
	}
	if n := len(d.pending); n > 0 {
		d.pending[n-1].applied = c.Commit
	} else {
		d.covered = c.Commit
	}
	if c.after.Stable != d.stable || c.node.Covered() != d.covered {
		c.fail("calls entry %d durable and allows a snapshot at entry %d, and should name %d and %d", c.after.Stable, c.node.Covered(), d.stable, d.covered)
	}
}

func (c *Checker) noteRecord(r *raft.Record) {
	d := &c.disk
	if r.Sequence != d.written+1 || r.Term != c.Term || r.Vote != c.Vote || r.Lease != d.lease || r.RolledBack != d.marked ||
		(r.Snapshot != nil) != c.expected.installs || !sameEntries(r.Entries, c.after.slice(d.unsaved, c.Last)) {
		c.fail("writes record %d with term %d, vote %d, lease %v and %d entries, and has to write the entries from %d on",
			r.Sequence, r.Term, r.Vote, r.Lease, len(r.Entries), d.unsaved)
	}
	if d.written++; d.hardState {
		d.lastHardState = d.written
	}
	if len(d.pending) == 0 {
		d.busySince = c.now
	}
	d.hardState, d.unsaved = false, c.Last+1
	d.pending = append(d.pending, pendingRecord{sequence: d.written, last: c.Last})
}
