package sim

import (
	"errors"
	"maps"
	"slices"
	"time"

	"lockd/raft"
	"lockd/schedule"
	"lockd/sim/draw"
)

// A member's disk is copied, and later replaced by that copy, as by the snapshot of a virtual machine. No protocol
// survives that if the member votes before another one can tell. So the run keeps such a member out of elections until
// it has marked its disk or has the lost entries again. From then on the product alone has to keep the cluster safe.

// diskCopy is a copy of a member's disk.
type diskCopy struct {
	files map[string][]byte
	term  raft.Term
	vote  raft.ID
}

// rollback is what a member had on its disk before that was replaced by an old copy.
type rollback struct {
	had    shadow
	unread bool // no process has started from the copy yet
	marked bool // the member has been told, and has put that on its disk
}

// rollBackOften enables rollbacks, and the faults that let a member with a short log campaign afterwards.
func (k *knobs) rollBackOften(d draw.Draws) {
	k.useProduction()
	k.enable(d, []time.Duration{second, 3 * second}, schedule.Rollback, schedule.Kill, schedule.Isolation)
	for _, f := range [...]schedule.Fault{schedule.Duplicate, schedule.Straggler} {
		k.Enabled[f], k.Chance[f] = true, 50_000
	}
	for f, is := range destroys {
		k.Enabled[f] = k.Enabled[f] && !is
	}
}

// rollBack copies the disk of a follower. The next such attack on it puts the copy back, if the member is still in the
// same term: a forgotten term would let it accept a deposed leader, which no member can detect.
func (n *nemesis) rollBack(a *attack) bool {
	m := n.world.drawAtlasMember(a.draws)
	if a.Server != 0 {
		m = a.member
	}
	if m == nil || !m.destructible() || !m.up() || m.server.Node().Role() != raft.Follower {
		return false
	}
	a.Server = int(m.id)
	v := n.world.judge.view(m)
	if v.rollback != nil || v.damagedLog != nil || m.server.Node().Term() != v.durable.term || m.server.Node().Status().Vote != v.durable.vote {
		return false
	}
	if old := m.diskCopy; old == nil || old.term != v.durable.term || old.vote != v.durable.vote {
		m.diskCopy = &diskCopy{files: m.readFiles(), term: v.durable.term, vote: v.durable.vote}
		return true
	}
	n.world.Tell("the disk of server %d is replaced by an old copy", m.id)
	v.rollback = &rollback{had: v.durable.clone(), unread: true}
	m.kill(m.downtime())
	m.restoreCopy()
	return true
}

func (m *member) readFiles() map[string][]byte {
	names, err := m.disk.List()
	must(err)
	files := map[string][]byte{}
	for _, name := range names {
		file, err := m.disk.Open(name)
		must(err)
		files[name] = make([]byte, m.disk.Size(name))
		if len(files[name]) > 0 {
			_, err = file.ReadAt(files[name], 0)
		}
		must(errors.Join(err, file.Close()))
	}
	return files
}

func (m *member) restoreCopy() {
	m.disk.Wipe()
	m.disk.ClearFaults()
	m.disk.SetCapacity(0)
	for _, name := range slices.Sorted(maps.Keys(m.diskCopy.files)) {
		file, err := m.disk.Create(name)
		must(err)
		_, err = file.WriteAt(m.diskCopy.files[name], 0)
		must(errors.Join(err, file.Sync(), file.Close()))
	}
	must(m.disk.SyncDir())
	m.diskCopy = nil
	m.rollbacks++
}

// mayVoteUnnoticed reports whether a message would let a member take part in an election before it knows of its
// rollback.
func (j *judge) mayVoteUnnoticed(from *member, envelope raft.Envelope) bool {
	unaware := func(m *member) bool { r := j.view(m).rollback; return r != nil && !r.marked }
	switch envelope.Message.(type) {
	case *raft.Vote, *raft.PreVote:
		return unaware(from) || unaware(j.world.members[envelope.To-1])
	}
	return false
}

// checkRollbackAlarm judges a leader's claim that a member has lost what it acknowledged.
func (j *judge) checkRollbackAlarm(leader *member, to raft.ID, claim *raft.RolledBack) {
	if !j.world.members[to-1].damaged() {
		j.fail(Durability, "server %d says that server %d has lost entry %d, and its disk was never harmed", leader.id, to, claim.Index)
	}
	j.view(leader).acknowledged[to-1] = acknowledged{}
}

// acknowledged is the last entry that a member has acknowledged to the present process of a leader.
type acknowledged struct {
	term      raft.Term
	index     raft.Index
	rollbacks int // of the member until then
}

// checkRepairAnnounced judges a leader that sends a member entries again which that had acknowledged before a rollback:
// it has to tell the member first.
func (j *judge) checkRepairAnnounced(leader *member, to raft.ID, a *raft.Append) {
	had, m := j.view(leader).acknowledged[to-1], j.world.members[to-1]
	if r := j.view(m).rollback; r != nil && !r.marked && had.term == a.Term && had.rollbacks < m.rollbacks && a.PrevIndex < had.index {
		j.fail(Durability, "server %d repairs the log of server %d, which has lost entry %d, and does not tell it", leader.id, to, had.index)
	}
}

// noteRollbackMark notes that a member's disk says that it is an old copy.
func (j *judge) noteRollbackMark(m *member) {
	if r := j.view(m).rollback; r != nil && !r.marked {
		r.marked = true
		j.world.CountObserved(schedule.Rollback)
	}
}

// checkRollbackKnown judges a process that starts before the log is repaired: it knows what the last one was told.
func (j *judge) checkRollbackKnown(m *member) {
	if r := j.view(m).rollback; r != nil && r.marked && !m.server.Node().InDoubt() {
		j.fail(Durability, "server %d was told that its disk is an old copy, and has forgotten that in a restart", m.id)
	}
}

// noteRollbackRepaired notes when the log is as long again as it was.
func (j *judge) noteRollbackRepaired(m *member) {
	if v := j.view(m); v.rollback != nil && !v.rollback.unread && !v.durable.end().Before(v.rollback.had.end()) {
		v.rollback = nil
	}
}
