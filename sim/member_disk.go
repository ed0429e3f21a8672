package sim

import (
	"errors"
	"time"

	"lockd/raft"
	"lockd/schedule"
	"lockd/server"
	"lockd/sim/disk"
	"lockd/sim/draw"
	"lockd/sim/internal/environment"
	"lockd/wal"
)

var clusterID = wal.ClusterID{'s', 'i', 'm'}

func (m *member) options() wal.Options {
	return wal.Options{Member: m.id, Incarnation: m.Incarnation(), Cluster: clusterID, SegmentSize: m.world.knobs.segmentBytes}
}

func incarnation(place int) uint64 { return uint64(place) + 1001 }

// Incarnation returns the incarnation of the member's present disk.
func (m *member) Incarnation() uint64 { return m.MemberIncarnation() + uint64(m.wipes)<<32 }

// MemberIncarnation returns the incarnation under which the node belongs to the cluster. A disk that was wiped since
// then held what the member had acknowledged.
func (m *member) MemberIncarnation() uint64 { return incarnation(m.place) + uint64(m.replacements)<<32 }

// form writes the identity of the new cluster, and its first snapshot, to the member's directory.
func (m *member) form(first raft.Snapshot) {
	log, _, err := wal.Open(m.disk, m.options())
	must(err)
	_, err = log.FormFrom(clusterID, first)
	must(err)
	must(log.Close())
}

// joinsLater reports whether the member's disk was not there when the cluster was formed.
func (m *member) joinsLater() bool { return m.place >= m.world.founders() || m.replacements > 0 }

// start begins a process, which recovers what the last one left on the disk.
func (m *member) start() {
	w := m.world
	m.reset()
	m.disk.RestoreSpace()
	m.noteOldSegments()
	if m.midWriteSite.Occurs() {
		m.midWriteSite.RecordOccurred()
		m.haltSoon(30)
	}
	log, recovered, err := wal.Open(m.disk, m.options())
	if err == nil && !recovered.Identity.Formed() && m.joinsLater() {
		// A real node joins when a member of the cluster greets it. Until then no member sends it anything, here and
		// there.
		_, err = log.Join(clusterID)
		recovered.Identity.Cluster = clusterID
	}
	switch {
	case err != nil:
		m.openFailed(err)
		return
	case !recovered.Identity.Formed():
		m.directoryWiped()
		return
	case recovered.Damaged != nil:
		m.checkDamage(&recovered)
	}
	w.consensus.CheckRecovered(m, &recovered.Stored, recovered.Damaged != nil)
	if m.secondPowerLoss > 0 && !w.Healed() {
		m.disk.HaltAt(m.disk.Operations() + m.secondPowerLoss)
	}
	m.log = log
	m.clock = environment.NewClock(m.processDraws.Between(0, time.Hour), w.drawDrift(m.processDraws, 1), w.knobs.drift)
	m.batch, m.troubledAt = 1, w.Now()
	m.election = m.drawElectionTimeout()
	config := server.Config{
		Raft:    w.knobs.raft(m.id, recovered.Identity.Incarnation, m.election, draw.New(w.config.Seed, "election", m.place, int(m.boot))),
		Version: m.supports, SnapshotBytes: w.knobs.snapshotBytes, MaxCalls: w.knobs.calls, ClockInterval: second,
		RenewalDelay: w.knobs.renewalDelay, LeaderWait: w.knobs.leaderWait, DrainWork: w.knobs.drainWork,
	}
	m.server, err = server.New(config, recovered.Stored, m.Now())
	if err != nil {
		m.outdated(err)
		return
	}
	w.judge.checkReadable(m, &recovered.Stored.Snapshot, recovered.Stored.Entries)
	w.judge.noteStarted(m)
	m.noteMixedVersions()
	m.beginScrub()
	w.Tell("server %d starts, term %d, log up to entry %d", m.id, recovered.Stored.Term, m.server.Node().Status().Last)
	m.SetTimer()
}

// openFailed ends a process that could not open its log.
func (m *member) openFailed(err error) {
	var damage *wal.DamageError
	switch {
	case errors.As(err, &damage):
		m.identityLost(damage)
	case m.lacksRoom(err):
		m.world.Tell("server %d can't start: its disk is full", m.id)
		m.kill(m.downtime())
	default:
		m.survives(err)
	}
}

// usualSync returns the shortest time of a sync, and the mean of what is added to it.
func (m *member) usualSync() (least, longer time.Duration) {
	if flush := m.world.knobs.flush[m.place]; flush != 0 {
		return flush + m.world.syncSway(m.place, flush/8), flush / 50
	}
	return m.world.knobs.syncTime / 4, m.world.knobs.syncTime
}

func (m *member) syncTime() time.Duration {
	long := m.world.Now() < m.slowDiskUntil
	least, longer := m.usualSync()
	d := least + m.syncDraws.Exponential(longer)
	if long {
		m.world.CountObserved(schedule.SlowDisk)
		return 50*d + 20*millisecond
	}
	return d
}

// snapshotTime returns how long a snapshot takes to save. Records that were handed out before it may become durable
// later.
func (m *member) snapshotTime() time.Duration {
	return microsecond + time.Duration(draw.Pick(m.syncDraws, 0, 1, 20))*m.syncTime()/2
}

// persist puts a record into the queue for the disk.
func (m *member) persist(record raft.Record) {
	if record.Sequence == 0 {
		return
	}
	if len(m.queue) == 0 {
		m.queuedSince = m.world.Now()
	}
	m.queue = append(m.queue, record)
	if !m.writing {
		m.write()
	}
}

// write appends all queued records for which there is room. One sync makes them durable together. The log is driven in
// the same order as in a real node (daemon/disk.go).
func (m *member) write() {
	if m.commitLacksRoom {
		return
	}
	m.disk.RestoreSpace()
	m.releasing, m.released = max(m.releasing, m.released), 0
	votes := m.append()
	switch {
	case !m.up():
	case m.written == m.durable:
		m.endBatch()
	default:
		m.writing = true
		takes := m.syncTime()
		m.syncEnds = m.world.Now() + takes
		m.noteStall()
		m.world.Plan(m.syncEnds, environment.Event{Kind: diskDone, Place: int32(m.place), Boot: m.boot})
		if votes && m.voteSite.Occurs() {
			m.voteSite.RecordOccurred()
			m.world.Plan(m.world.Now()+m.voteSite.Draws().Between(1, takes), environment.Event{Kind: voteWriteLosesPower, Place: int32(m.place), Boot: m.boot})
		}
	}
}

// noteStall counts records for which the leader's disk takes so long that the leader steps down
// (raft/transfer_stalled.go), by the fastest clock allowed.
func (m *member) noteStall() {
	halfTimeout := m.election / 2 * 9 / 10
	if m.syncEnds-m.queuedSince >= halfTimeout && m.server.Node().Role() == raft.Leader {
		m.world.leaderStalls++
	}
	if least, longer := m.usualSync(); m.syncEnds-m.world.Now() >= max(halfTimeout, 2*(least+longer)) {
		m.troubledAt = m.syncEnds
	}
}

// append appends queued records to the log until one does not fit, and reports whether any of them holds a new vote.
func (m *member) append() (votes bool) {
	appended := 0
	for m.recordLacksRoom = false; appended < len(m.queue); appended++ {
		record := &m.queue[appended]
		if record.Sequence > m.appendedSequence {
			m.appendedSequence = record.Sequence
			m.world.judge.checkReadable(m, record.Snapshot, record.Entries)
			m.world.consensus.NoteAppended(m, record)
		}
		err := m.log.Append(*record)
		if m.recordLacksRoom = m.lacksRoom(err); m.recordLacksRoom {
			break
		}
		if !m.survives(err) {
			return votes
		}
		if record.RolledBack {
			m.world.consensus.NoteRollbackMark(m)
		}
		if record.Snapshot != nil {
			m.released = max(m.released, record.Snapshot.Index)
		}
		m.written = record.Sequence
		votes = votes || record.Vote != m.vote && record.Vote != 0
		m.vote = record.Vote
	}
	left := copy(m.queue, m.queue[appended:])
	clear(m.queue[left:])
	m.queue = m.queue[:left]
	return votes
}

// synced handles the event at which the disk has synced, or at which a full disk is asked for room again.
func (m *member) synced() {
	m.disk.RestoreSpace()
	if m.writing && m.world.Now() >= m.syncEnds {
		m.sync()
	}
	if m.up() && !m.writing && m.retryRoomAt != 0 && m.world.Now() >= m.retryRoomAt {
		m.retryRoom()
	}
}

// sync makes the appended records durable. The disk begins its next batch before the server learns of this one. A real
// node writes the log's mark only when the log is idle. Here the mark is written at once, and a power loss may undo it,
// so that recovery meets logs with a mark and without.
func (m *member) sync() {
	err := m.log.Sync()
	if m.commitLacksRoom = m.lacksRoom(err); m.commitLacksRoom {
		m.world.hit(commitRepeated)
		m.endBatch()
		return
	}
	if !m.survives(err) || !m.survives(m.log.Mark()) {
		return
	}
	written := m.written
	m.durable = written
	m.world.consensus.NotePersisted(m, written)
	if m.survives(m.log.Prepare()) {
		m.endBatch()
	}
	if m.up() {
		m.step(raft.Persisted{Sequence: written})
	}
}

// endBatch releases entries that a snapshot covers, tells the server whether the disk is full, and begins the next
// batch.
func (m *member) endBatch() {
	lack := m.recordLacksRoom || m.commitLacksRoom
	if m.releasing > 0 {
		err := m.log.Release(m.releasing)
		if m.lacksRoom(err) {
			lack = true
		} else if !m.survives(err) {
			return
		} else {
			m.releasing = 0
		}
	}
	m.writing = false
	m.noteRoom(lack || m.log.Full())
	if m.up() && !m.writing && (len(m.queue) > 0 && !m.recordLacksRoom || m.released > 0) {
		m.write()
	}
}

// roomInterval is how often a full disk is asked for room again, as in a real node.
const roomInterval = 100 * millisecond

// noteRoom tells the server when its disk becomes full, and when there is room again.
func (m *member) noteRoom(full bool) {
	if full && m.retryRoomAt == 0 {
		m.retryRoomAt = m.world.Now() + roomInterval
		m.world.Plan(m.retryRoomAt, environment.Event{Kind: diskDone, Place: int32(m.place), Boot: m.boot})
	}
	if full == m.full {
		return
	}
	m.full, m.troubledAt = full, m.world.Now()
	if full {
		m.disk.NoteFull()
		m.world.Tell("the disk of server %d is full", m.id)
	} else {
		m.world.Tell("the disk of server %d has room again", m.id)
	}
	m.step(raft.Room{Full: full})
}

// retryRoom asks a full disk for room.
func (m *member) retryRoom() {
	m.retryRoomAt = 0
	if m.commitLacksRoom {
		m.commitLacksRoom = false
		m.write()
		return
	}
	if err := m.log.Reserve(); m.lacksRoom(err) || m.survives(err) {
		m.write()
	}
}

// saveSnapshot encodes and saves the state as of when the snapshot was ordered; the lock machine has gone on since
// then. If the disk is full, it tries again later.
func (m *member) saveSnapshot() {
	m.disk.RestoreSpace()
	snapshot := m.snapshot.Snapshot
	snapshot.Data = m.snapshot.Machine.Encode()
	err := m.log.SaveSnapshot(snapshot)
	if m.lacksRoom(err) {
		m.world.Plan(m.world.Now()+roomInterval, environment.Event{Kind: snapshotDone, Place: int32(m.place), Boot: m.boot})
		return
	}
	m.snapshot = nil
	if !m.survives(err) {
		return
	}
	m.step(raft.Snapshotted{Snapshot: snapshot})
	if m.up() {
		m.released = max(m.released, snapshot.Index)
		if !m.writing {
			m.write()
		}
	}
}

// survives reports whether the process goes on after a disk operation. Any error ends it, as it ends a real node.
func (m *member) survives(err error) bool {
	if err == nil {
		return true
	}
	var fault *disk.FaultError
	switch {
	case errors.Is(err, disk.ErrHalted):
		m.haltedInWrite()
	case errors.As(err, &fault):
		m.diskFailed(fault)
	default:
		fail(Recovery, "server %d can't go on with its own disk: %v", m.id, err)
	}
	return false
}

// haltSoon makes the disk stop the process before one of its next operations, or between a write that may be torn and
// its sync.
func (m *member) haltSoon(within int) {
	switch at := m.processDraws.Below(within); m.processDraws.Below(4) {
	case 0:
		m.disk.HaltAtName()
	case 1:
		m.disk.HaltAtTear()
	default:
		m.disk.HaltAt(m.disk.Operations() + 1 + at)
	}
}

// haltedInWrite ends a process that its disk has stopped during an operation. Half of these ends are power losses, and
// all of them if a second power loss was planned.
func (m *member) haltedInWrite() {
	if m.secondPowerLoss > 0 {
		m.world.Tell("server %d loses power again, soon after it came back", m.id)
		m.losePower()
		return
	}
	m.world.CountObserved(schedule.MidWrite)
	if m.processDraws.Chance(draw.Million / 2) {
		m.world.Tell("server %d is stopped by a loss of power in the middle of a write", m.id)
		m.crashDisk()
		m.stopProcess(m.downtime())
	} else {
		m.world.Tell("server %d is killed in the middle of a write", m.id)
		m.kill(m.downtime())
	}
}

// downtime draws how long a member stays down.
func (m *member) downtime() time.Duration {
	return 5*millisecond + m.processDraws.Exponential(draw.Pick(m.processDraws, 50*millisecond, 500*millisecond, 3*second))
}
