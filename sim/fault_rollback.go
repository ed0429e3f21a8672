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
	term, vote := n.world.consensus.Durable(m)
	if !n.world.consensus.Intact(m) || m.server.Node().Term() != term || m.server.Node().Status().Vote != vote {
		return false
	}
	if old := m.diskCopy; old == nil || old.term != term || old.vote != vote {
		m.diskCopy = &diskCopy{files: m.readFiles(), term: term, vote: vote}
		return true
	}
	n.world.Tell("the disk of server %d is replaced by an old copy", m.id)
	n.world.consensus.NoteRollback(m)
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
