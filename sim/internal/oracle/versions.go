package oracle

import (
	"fmt"
	"regexp"
	"slices"

	"lockd/lockfsm"
	"lockd/raft"
	"lockd/server"
	"lockd/sim/draw"
	"lockd/sim/internal/consensus"
)

// CheckReadable checks what is in a member's log, or about to be: its binary can read it.
func (j *Judge) CheckReadable(m Member, snapshot *raft.Snapshot, entries []raft.Entry) {
	if snapshot != nil && lockfsm.SnapshotNeeds(snapshot.Data) > m.Supports() {
		j.fail(InForce, "server %d, whose binary supports version %d, has a snapshot at entry %d that needs version %d",
			m.ID(), m.Supports(), snapshot.Index, lockfsm.SnapshotNeeds(snapshot.Data))
	}
	for i := range entries {
		if e := &entries[i]; e.Kind == raft.KindCommand && lockfsm.CommandNeeds(e.Data) > m.Supports() {
			j.fail(InForce, "server %d, whose binary supports version %d, has entry %d in its log, which needs version %d",
				m.ID(), m.Supports(), e.Index, lockfsm.CommandNeeds(e.Data))
		}
	}
}

// checkUpgradeProposed checks an Upgrade that a leader has appended to its log since the last drain: every member must
// lately have run a binary that supports the version. The entry may wait for a slow disk before it is in a record.
func (j *Judge) checkUpgradeProposed(m *process) {
	node := m.server.Node()
	if node.Role() != raft.Leader {
		return
	}
	proposed := node.Entries(max(m.firstEntry, m.upgradesCheckedTo) + 1)
	for i := range proposed {
		if upgrade, is := CommandIn(&proposed[i]).(lockfsm.Upgrade); is {
			j.checkAllSupport(m, upgrade.To, consensus.MembershipAt(node, proposed[i].Index))
		}
		m.upgradesCheckedTo = proposed[i].Index
	}
}

// checkAllSupport checks that all members support a version, or did so no longer ago than a leader may rely on their
// answers.
func (j *Judge) checkAllSupport(leader *process, to lockfsm.Version, by raft.Membership) {
	_, since := j.Consensus.LastLed(leader.Member)
	if config := &j.settings.Server.Raft; !j.settings.ServerClockFaults {
		timeout := max(config.ElectionTimeout, config.MaxElectionTimeout)
		since = max(since, leader.firstInputAt-roundUp(timeout, draw.Million, draw.Million-j.settings.ClusterDrift))
	}
	for _, one := range by.All() {
		other := j.members[one.ID-1]
		if running := other.Running() && other.Supports() >= to; !running && other.supportedUntil[to] < since {
			j.fail(InForce, "server %d proposes version %d, which no binary of server %d has supported since %v", leader.id, to, other.id, since)
		}
	}
}

// batchVersion is the first version in which every member knows a HoldBatch.
const batchVersion lockfsm.Version = 6

// versionFor returns the version that must be in force for all of a call.
func versionFor(c *call) lockfsm.Version {
	needs := c.traits.Since
	switch r := c.Request.(type) {
	case server.HoldBatch:
		for _, item := range r.Items {
			needs = max(needs, versionForItem(item))
		}
	case lockfsm.Acquire:
		for r.Client, needs = 0, max(needs, lockfsm.Oldest); !needs.Supports(r); { // it waits as before without its client
			needs++
		}
	case lockfsm.Command:
		for needs = max(needs, lockfsm.Oldest); !needs.Supports(r); {
			needs++
		}
	}
	return needs
}

func versionForItem(item server.BatchItem) lockfsm.Version {
	switch {
	case item.WaitLimit != 0:
		return lockfsm.WaitLimitVersion
	case item.Shape != lockfsm.Exclusive || len(item.Names) > 0:
		return lockfsm.ShapeVersion
	case item.AtMost != 0:
		return lockfsm.RevocationVersion
	}
	return batchVersion
}

// mayLackVersion reports whether a member may say that a version was not in force when a call arrived. A new leader
// must first give the other members time to tell it what they support.
func (j *Judge) mayLackVersion(m *process, c *call, needs lockfsm.Version) bool {
	asked := m.Now() >= m.electedAt+j.settings.Server.Raft.Heartbeat || m.server.Machine().Version() == m.Supports()
	return m.stopping || m.Supports() < needs || asked && j.stateAt(min(c.committed, m.Status().Last)).version < needs
}

// ranOlderBinaries returns the members that have run a binary without a version since a leader was elected.
func (j *Judge) ranOlderBinaries(leader *process, needs lockfsm.Version) (ids []raft.ID) {
	_, since := j.Consensus.LastLed(leader.Member)
	for _, m := range j.members {
		if m.Running() && m.Supports() < needs || m.lackedUntil[needs] >= since {
			ids = append(ids, m.id)
		}
	}
	return ids
}

var (
	blame       = regexp.MustCompile(`\b(newer|older)\b[^:.]*`)
	namedMember = regexp.MustCompile(`member (\d+)`)
)

// wrongBlame checks a refusal that asks for a newer binary: it names members, and each of them has run an older one.
func wrongBlame(message string, older []raft.ID) string {
	clause := blame.FindString(message)
	blamed := namedMember.FindAllStringSubmatch(clause, -1)
	if clause != "" && len(blamed) == 0 {
		return "it asks for a newer binary, and does not say which member runs an older one"
	}
	for _, named := range blamed {
		if !slices.ContainsFunc(older, func(id raft.ID) bool { return fmt.Sprint(uint64(id)) == named[1] }) {
			return "it blames the binary of " + named[0] + ", which is not too old"
		}
	}
	return ""
}

// blameCases calibrate wrongBlame.
func blameCases() []Case {
	check := func(message string, older ...raft.ID) func() {
		return func() {
			if wrong := wrongBlame(message, older); wrong != "" {
				Fail(Reply, "%s", wrong)
			}
		}
	}
	return []Case{
		{"an old binary is blamed", "", check("it needs a newer binary on member 2: member 3 is silent", 2)},
		{"a silent member is named as such", "", check("member 3 has not been heard from")},
		{"a new binary is blamed", Reply, check("it needs a newer binary on member 2, member 3", 2)},
		{"all binaries are blamed", Reply, check("it needs a newer lockd on every member", 2)},
	}
}

// CheckOutdated checks that a server stops if it was sent what its binary can't read, and only then.
func (j *Judge) CheckOutdated(m Member, out *server.Output, sentUnreadable bool) {
	outdated := out.Outdated != nil
	if outdated != sentUnreadable {
		j.fail(InForce, "server %d stops because it is too old: %v; it was sent what it can't read: %v", m.ID(), outdated, sentUnreadable)
	}
	if outdated && (out.Record.Sequence != 0 || len(out.Send)+len(out.Replies)+len(out.Queued) > 0 || out.Snapshot != nil) {
		j.fail(InForce, "server %d has met a version that it does not support, and goes on: %s", m.ID(), j.describe(server.Output{
			Record: out.Record, Send: out.Send, Replies: out.Replies, Queued: out.Queued, Snapshot: out.Snapshot,
		}))
	}
}
