package sim

import (
	"errors"
	"math/rand/v2"
	"time"

	"lockd/raft"
	"lockd/schedule"
	"lockd/sim/draw"
	"lockd/wal"
)

// There are three sorts of disk faults. A power loss may take what was never synced; that happens to every member. A
// write or a sync may fail, or find the disk full; then the process ends or waits, and nothing durable is lost. But bit
// rot, a misdirected write and a replaced disk destroy durable data. A cluster survives that on a minority of its
// members, as long as none of them returns without what it had promised. So a run draws beforehand which members it may
// happen to (the fault atlas). A member whose damage can't be repaired from the others stays out for the rest of the
// run.

// storage is the history of a member's disk, and what the present process knows about it.
type storage struct {
	rottenFiles     []string  // files with a flipped bit
	damageNoticed   bool      // a process has reported the damage
	lastOldSegment  int       // segments up to this one may be left from before a damaged log began anew
	wipes           int       // counts the disks that were destroyed
	diskCopy        *diskCopy // that a rollback may put back; nil: none
	rollbacks       int
	replacements    int // counts the disks replaced while the node did not belong to the cluster
	secondPowerLoss int // the disk operation after the next recovery at which power fails again; zero: none

	// Of the present process.
	full             bool          // the server was told that the disk is full
	recordLacksRoom  bool          // for the first record in the queue
	commitLacksRoom  bool          // for records that the log has taken: it writes them again later
	durable          uint64        // sequence of the last durable record
	syncEnds         time.Duration // when the running sync ends
	retryRoomAt      time.Duration // when a full disk is asked for room again; zero: it has room
	appendedSequence uint64        // sequence of the last record given to the log
	released         raft.Index    // the log may drop entries up to here
	releasing        raft.Index    // the same, for the running batch
}

// reset forgets what only the last process knew.
func (s *storage) reset() {
	s.full, s.recordLacksRoom, s.commitLacksRoom = false, false, false
	s.durable, s.appendedSequence, s.syncEnds, s.retryRoomAt, s.released, s.releasing = 0, 0, 0, 0, 0, 0
}

// atlas reports for each member whether its disk may lose durable data.
func (w *world) atlas() []bool {
	d := draw.New(w.config.Seed, "atlas")
	fragile, places := make([]bool, w.config.Members), make([]int, w.config.Members)
	for place := range places {
		places[place] = place
	}
	for i := range w.knobs.atlasSize(w.config.Members) {
		other := i + d.Below(len(places)-i)
		places[i], places[other] = places[other], places[i]
		fragile[places[i]] = true
	}
	return fragile
}

// atlasSize returns how many members are in the atlas.
func (k *knobs) atlasSize(members int) int {
	if k.atlas != 0 {
		return min(k.atlas, members)
	}
	return (members - 1) / 2
}

// Damaged reports whether durable data was destroyed here, noticed or not. Nothing may depend on such a member.
func (m *member) Damaged() bool {
	return m.wipes > 0 || m.rollbacks > 0 || len(m.rottenFiles) > 0 || len(m.disk.MisdirectedFiles()) > 0
}

// destructible reports whether durable data may be destroyed here.
func (m *member) destructible() bool { return m.lostReason == "" && m.world.atlas()[m.place] }

// harmDisk carries out an attack on a disk. Faults that destroy durable data hit a member of the atlas, unless the plan
// names its target.
func (n *nemesis) harmDisk(a *attack) bool {
	if chosen := n.world.drawAtlasMember(a.draws); chosen != nil && a.Server == 0 && destroys[a.Fault] {
		a.member = chosen
	}
	m := a.member
	a.recordMember()
	switch a.Fault {
	case schedule.BitRot:
		return m.rot(a.draws)
	case schedule.Misdirected:
		return m.misdirect(a.draws)
	case schedule.Wipe:
		return m.wipe()
	case schedule.WriteError:
		return m.failWrite(a.draws)
	case schedule.FailedSync:
		return m.failSync(a.draws)
	}
	a.recordDuration()
	return m.fill(a.Fault, a.lasts, a.draws)
}

// destroys lists the faults that destroy durable data.
var destroys = [schedule.Faults]bool{schedule.BitRot: true, schedule.Misdirected: true, schedule.Wipe: true}

// drawAtlasMember draws a member of the atlas; nil: the atlas is empty.
func (w *world) drawAtlasMember(d draw.Draws) *member {
	var some []*member
	for place, is := range w.atlas() {
		if is {
			some = append(some, w.members[place])
		}
	}
	choice := d.Uint64()
	if len(some) == 0 {
		return nil
	}
	return some[choice%uint64(len(some))]
}

// rot flips one bit on the disk, but not where a misdirected write went. A last record that was misdirected is noticed
// by what is found in its place. If that were destroyed, too, no log could tell that there was a record.
func (m *member) rot(d draw.Draws) bool {
	names, err := m.disk.List()
	must(err)
	if !m.destructible() || len(names) == 0 {
		return false
	}
	name := names[d.Below(len(names))]
	size := int(m.disk.Size(name))
	if size == 0 {
		return false
	}
	bit := d.Below(8 * size)
	if m.disk.Misplaced(name, int64(bit)) {
		return false
	}
	m.disk.FlipBit(name, int64(bit))
	m.rottenFiles = append(m.rottenFiles, name)
	m.world.Tell("bit %d of byte %d of %s on the disk of server %d flips", bit%8, bit/8, name, m.id)
	return true
}

// misdirect sends one of the next writes to another place of its file.
func (m *member) misdirect(d draw.Draws) bool {
	if !m.up() || !m.destructible() {
		return false
	}
	m.disk.Misdirect(rand.New(d))
	m.world.Tell("the next write of server %d goes to another place of its file", m.id)
	return true
}

// wipe replaces the disk by an empty one.
func (m *member) wipe() bool {
	if !m.destructible() {
		return false
	}
	m.world.Tell("the disk of server %d is replaced by an empty one", m.id)
	m.disk.Wipe()
	m.rottenFiles = nil
	m.wipes++
	m.lastOldSegment = 0
	if m.up() {
		m.stopProcess(m.downtime())
	}
	return true
}

// failWrite makes one of the next writes fail.
func (m *member) failWrite(d draw.Draws) bool {
	if !m.up() {
		return false
	}
	m.disk.FailWrite(1 + d.Below(8))
	return true
}

// failSync makes one of the next syncs fail.
func (m *member) failSync(d draw.Draws) bool {
	if !m.up() {
		return false
	}
	m.disk.FailSync(1 + d.Below(4))
	return true
}

// fill leaves the disk little room, or none, for a while.
func (m *member) fill(f schedule.Fault, lasts time.Duration, d draw.Draws) bool {
	segment := int(m.world.knobs.segmentBytes)
	room := draw.Pick(d, 0, d.Below(segment), d.Below(4*segment))
	if m.lostReason != "" || m.disk.Filled() {
		return false
	}
	m.world.Tell("the disk of server %d has %d bytes left, for %v", m.id, room, lasts)
	m.disk.Fill(f, int64(room), lasts)
	return true
}

// endDiskFaults ends all faults of the disk, except for what was destroyed.
func (m *member) endDiskFaults() {
	m.slowDiskUntil = 0
	m.disk.EndFaults()
}

// lacksRoom reports whether an error says that the disk is full. It may say so only while that is true.
func (m *member) lacksRoom(err error) bool {
	if !errors.Is(err, wal.ErrDiskFull) {
		return false
	}
	if !m.disk.Filled() {
		fail(Recovery, "the disk of server %d has room, and the log says that it is full: %v", m.id, err)
	}
	m.disk.NoteFull()
	return true
}

// crashDisk does to the disk what a power loss does.
func (m *member) crashDisk() {
	if m.up() && m.writing {
		m.haltBatch()
	}
	m.secondPowerLoss = m.disk.CutPower()
}

// haltBatch stops the disk in the middle of a batch: before its write, or most often between the write and the sync, or
// when everything is durable and no process knows it.
func (m *member) haltBatch() {
	m.disk.HaltAt(m.disk.Operations() + draw.Pick(m.processDraws, 1, 2, 2, 2, 3))
	_ = m.log.Sync() // it always fails, with disk.ErrHalted
}
