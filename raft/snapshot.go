package raft

import "hash/crc32"

// assembly is a snapshot that a member has received in part. It survives a broken connection and a change of leaders:
// the next sender of the very same snapshot goes on where the last one stopped.
type assembly struct {
	index Index
	term  Term
	total uint64
	sum   uint64
	data  []byte

	requests partRequests // without a leader: where the rest comes from
}

func (a *assembly) of(m *Chunk) bool {
	return a != nil && a.index == m.Index && a.term == m.IndexTerm && a.total == m.Total && a.sum == m.Sum
}

// maxReserved bounds the memory that is reserved for a snapshot because its sender says that it is so large. Memory
// that is never written to costs nothing.
const maxReserved = 256 << 20

// add appends a part. The buffer is allocated for the whole snapshot at once: if it grew with the parts, a large
// snapshot would be copied a dozen times, and the member would answer nobody meanwhile.
func (a *assembly) add(part []byte) {
	if need := len(a.data) + len(part); need > cap(a.data) {
		room := min(a.total, uint64(max(maxReserved, 2*need)))
		a.data = append(make([]byte, 0, room), a.data...)
	}
	a.data = append(a.data, part...)
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func checksum(data []byte) uint64 { return uint64(crc32.Checksum(data, castagnoli)) }

// SnapshotAt returns the metadata of a snapshot at index, to which the caller adds the data. index must be committed,
// and must not be before the last snapshot.
func (n *Node) SnapshotAt(index Index) Snapshot {
	assert(index <= n.commit && n.log.knows(index), "no snapshot can be taken at %d: committed up to %d", index, n.commit)
	return Snapshot{Index: index, Term: n.log.term(index), Time: n.log.time(index), Membership: n.membershipAt(index)}
}

// Covered returns the highest index at which a snapshot may be made durable now. An entry can appear in Output.Commit
// before the caller has finished writing the records from that Drain and from earlier ones. A snapshot that includes
// the entry must wait for those records. Otherwise a power loss could leave the snapshot on disk with an outdated term,
// and the member would then accept a deposed leader whose entries contradict the snapshot.
func (n *Node) Covered() Index { return n.disk.covered }

// Latest returns the latest snapshot: either a snapshot that the caller reported with Snapshotted, which is durable, or
// a snapshot received from another member, which may not be durable yet. Its Index is 0 if there is none.
func (n *Node) Latest() Snapshot { return n.log.snapshot }

// compact drops the entries that the state machine's own snapshot covers.
func (n *Node) compact(snapshot Snapshot) {
	if snapshot.Index <= n.log.snapshot.Index {
		return // a newer one came from the leader meanwhile
	}
	assert(snapshot.Index <= n.disk.covered, "a snapshot at %d became durable before the records that it rests on, which reach to %d", snapshot.Index, n.disk.covered)
	n.log.compact(snapshot, n.config.KeepBytes)
	n.compactMemberships(snapshot.Index)
}

// onChunk takes a part of the leader's snapshot (Raft §7, figure 13).
func (n *Node) onChunk(from ID, m *Chunk) {
	n.follow(from)
	if m.Index <= n.commit || n.log.matches(m.Index, m.IndexTerm) {
		// The log reaches as far by itself. What the snapshot covers is committed.
		n.commitTo(m.Index)
		n.incoming = nil
		n.sendWhenDurable(from, &Appended{Term: n.term, Round: m.Round, Match: m.Index, Full: n.disk.full, Version: n.config.Version})
		return
	}
	snapshot := n.gather(m)
	if snapshot == nil {
		n.sendWhenDurable(from, &ChunkReceived{Term: n.term, Round: m.Round, Index: m.Index, Offset: uint64(len(n.incoming.data))})
		return
	}
	n.installSnapshot(*snapshot)
	n.sendWhenDurable(from, &Appended{Term: n.term, Round: m.Round, Match: m.Index, Full: n.disk.full, Version: n.config.Version})
}

// gather adds a part to those that have arrived. It returns the snapshot when it is complete.
func (n *Node) gather(m *Chunk) *Snapshot {
	if !n.incoming.of(m) {
		n.incoming = &assembly{index: m.Index, term: m.IndexTerm, total: m.Total, sum: m.Sum}
	}
	in := n.incoming
	if m.Offset == uint64(len(in.data)) {
		in.add(m.Data)
	}
	if uint64(len(in.data)) == m.Total && checksum(in.data) != m.Sum {
		in.data = nil // two senders' snapshots differ, or a bit flipped: begin again
	}
	if uint64(len(in.data)) < m.Total {
		return nil
	}
	return &Snapshot{Index: m.Index, Term: m.IndexTerm, Time: m.Time, Membership: m.Membership, Data: in.data}
}

// installSnapshot replaces the log and the state machine. Records on their way to the disk say nothing about the new
// log.
func (n *Node) installSnapshot(snapshot Snapshot) {
	n.disk.invalidateFrom(1)
	n.log.restore(snapshot)
	n.memberships, n.membershipChanged = findMemberships(&n.log), true
	n.disk.snapshot, n.disk.unsaved = &snapshot, snapshot.Index+1
	n.install, n.incoming = &snapshot, nil
	n.commitTo(snapshot.Index)
	n.applied = snapshot.Index
	if n.damage != nil {
		n.damage.leaderMatch = snapshot.Index // an earlier leader may have agreed with more, of which nothing is left
	}
	n.noteLeaderMatch(snapshot.Index)
}
