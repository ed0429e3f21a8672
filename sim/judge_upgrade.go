package sim

import (
	"lockd/lockfsm"
	"lockd/raft"
	"lockd/sim/draw"
	"lockd/sim/internal/consensus"
)

// checkReadable checks what is in a member's log, or about to be: its binary can read it.
func (j *judge) checkReadable(m *member, snapshot *raft.Snapshot, entries []raft.Entry) {
	if snapshot != nil && lockfsm.SnapshotNeeds(snapshot.Data) > m.supports {
		j.fail(InForce, "server %d, whose program supports version %d, has a snapshot at entry %d that needs version %d",
			m.id, m.supports, snapshot.Index, lockfsm.SnapshotNeeds(snapshot.Data))
	}
	for i := range entries {
		if e := &entries[i]; e.Kind == raft.KindCommand && lockfsm.CommandNeeds(e.Data) > m.supports {
			j.fail(InForce, "server %d, whose program supports version %d, has entry %d in its log, which needs version %d",
				m.id, m.supports, e.Index, lockfsm.CommandNeeds(e.Data))
		}
	}
}

// checkUpgradeProposed checks an Upgrade that a leader has appended to its log since the last drain: every member must
// lately have run a binary that supports the version. The entry may wait for a slow disk before it is in a record.
func (j *judge) checkUpgradeProposed(m *member) {
	node, s := m.server.Node(), &m.serving
	if node.Role() != raft.Leader {
		return
	}
	proposed := node.Entries(max(s.firstEntry, s.upgradesCheckedTo) + 1)
	for i := range proposed {
		if upgrade, is := upgradeIn(&proposed[i]); is {
			j.checkAllSupport(m, upgrade.To, consensus.MembershipAt(node, proposed[i].Index))
		}
		s.upgradesCheckedTo = proposed[i].Index
	}
	// A fault may downgrade a member just when the entry is written and sent.
	for i := range m.output.Record.Entries {
		if e := &m.output.Record.Entries[i]; e.Term == node.Term() {
			if _, is := upgradeIn(e); is {
				j.world.nemesis.downgradeAtUpgrade(m)
			}
		}
	}
}

func upgradeIn(e *raft.Entry) (upgrade lockfsm.Upgrade, is bool) {
	upgrade, is = commandIn(e).(lockfsm.Upgrade)
	return upgrade, is
}

// checkAllSupport checks that all members support a version, or did so no longer ago than a leader may rely on their
// answers.
func (j *judge) checkAllSupport(leader *member, to lockfsm.Version, by raft.Membership) {
	_, since := j.world.consensus.LastLed(leader)
	if k := &j.world.knobs; !k.serverClocksFail() {
		since = max(since, leader.firstInputAt-roundUp(max(k.election, k.longest), draw.Million, draw.Million-k.maxDrift))
	}
	for _, one := range by.All() {
		other := j.world.members[one.ID-1]
		if running := other.Running() && other.supports >= to; !running && other.supportedUntil[to] < since {
			j.fail(InForce, "server %d proposes version %d, which no program of server %d has supported since %v", leader.id, to, other.id, since)
		}
	}
}

// awaitUpgrade waits until the version in force has risen, once everybody is served. The leader may have to ask all
// members several times if they are slow, but not for ever.
func (w *world) awaitUpgrade() {
	w.runUntil(w.config.Duration+w.livenessTimeout(), w.upgraded)
	if !w.upgraded() {
		fail(Liveness, "%v after a majority had healed, all members work and support a later version than %d, which is in force", w.livenessTimeout(), w.judge.model.Version)
	}
}

// upgraded reports whether the highest version that all members support is in force, if all members work. A node whose
// disk was replaced while it was being added is not the one that belongs to the cluster, and that one will never
// answer.
func (w *world) upgraded() bool {
	common := lockfsm.Newest
	for _, one := range w.consensus.Membership().All() {
		m := w.members[one.ID-1]
		if !m.Is(one) || !m.Running() || !m.core || m.Paused() || m.Abstains() {
			return true
		}
		common = min(common, m.supports)
	}
	return w.judge.model.Version >= common
}
