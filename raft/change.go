package raft

import (
	"errors"
	"slices"
	"time"
)

// Node.Reconfigure returns these errors when it refuses a membership change. A refused change has had no effect.
var (
	// ErrNoCommitYet means that the leader has not yet committed an entry of its own term. Until then the leader does
	// not know the commit index, and so does not know which membership it would change. A Raft that changes one voter
	// at a time must wait for that commit to be safe (Ongaro's 2015 correction to thesis §4.1). This package uses joint
	// consensus, which would be safe without waiting, because every change needs a majority of the old voters. It waits
	// only to keep the safety proof short.
	ErrNoCommitYet = errors.New("raft: nothing is committed in this term yet")
	// ErrChanging means that another change is in progress. If a second change were allowed, three memberships would be
	// in force at once.
	ErrChanging    = errors.New("raft: another change of the membership is under way")
	ErrKnownMember = errors.New("raft: a node of that number belongs to the cluster already")
	ErrNotInside   = errors.New("raft: no such node belongs to the cluster")
	ErrNoLearner   = errors.New("raft: no node of that number is a learner")
	// ErrQuiet means that too few voters of the new membership are healthy to form a quorum. A voter is healthy if it
	// has recently answered the leader, is storing the entries that the leader sends, and is not being told of a
	// rollback. If the leader made such a change, the cluster could not commit anything, perhaps permanently.
	ErrQuiet       = errors.New("raft: too few of those that would vote have been heard lately, and keep up with the log")
	ErrNobodyVotes = errors.New("raft: nobody would be left to vote")
	ErrTooMany     = errors.New("raft: the cluster has as many nodes as it may have")
	// ErrNoNode means that a node to be added can't be stored in the log: its ID is zero or its address is too long.
	ErrNoNode = errors.New("raft: a node needs an ID that is not zero, and its address has at most 65,535 bytes")
)

// MaxMembers is the maximum number of members in a cluster, including learners.
const MaxMembers = 28

// Change describes a membership change, which is made in one step regardless of its size. An added node starts as a
// learner, and becomes a voter when it has caught up. Adding a node whose ID and incarnation are already in the cluster
// only changes its address.
type Change struct {
	Add     []Member
	Promote []ID // learners that become voters without waiting to catch up
	Remove  []ID // voters or learners
}

// Reconfigure proposes a membership change and returns the index of its entry. Once that entry is committed, the change
// can no longer be lost. If the change affects the voters, that entry holds a joint membership of the old and the new
// voters. The leader then automatically appends a second entry without the old voter list, and the change is complete
// when the second entry is committed.
func (n *Node) Reconfigure(now time.Duration, change Change) (Index, error) {
	n.advanceClock(now)
	switch {
	case n.role != Leader:
		return 0, n.explain(ErrNotLeader)
	case n.lead.transfer != nil:
		return 0, ErrTransferring
	case slices.ContainsFunc(change.Add, Member.unstorable):
		return 0, ErrNoNode
	}
	return n.change(change)
}

// unstorable reports whether m can't be encoded in a membership entry: its ID is zero or its address is too long.
func (m Member) unstorable() bool { return m.ID == 0 || len(m.Address) > maxAddressBytes }

// change checks a membership change and appends its entry. Only one change may be in progress at a time.
func (n *Node) change(change Change) (Index, error) {
	switch {
	case n.commit < n.lead.termStart:
		return 0, ErrNoCommitYet
	case n.Changing():
		return 0, ErrChanging
	}
	next, err := n.members().after(change)
	if err != nil {
		return 0, err
	}
	// The new membership is in force as soon as it is appended. If no quorum of it were answering, the cluster could
	// commit nothing more, not even a change back. So require that such a quorum has answered recently.
	if n.quorumValueIn(&next, (*Node).healthOf) == 0 {
		return 0, ErrQuiet
	}
	return n.appendMembership(next), nil
}

// after returns the membership that results from applying change to m. If the voters change, the result is a joint
// membership of the old and the new voters (thesis §4.3).
func (m *Membership) after(change Change) (Membership, error) {
	m, added := m.relocate(change)
	next := Membership{Members: m.Members, Learners: m.Learners}
	for _, id := range change.Remove {
		if m.find(id) == nil {
			return Membership{}, ErrNotInside
		}
	}
	next.Members, next.Learners = without(next.Members, change.Remove), without(next.Learners, change.Remove)
	for _, id := range change.Promote {
		at := position(next.Learners, id)
		if at < 0 {
			return Membership{}, ErrNoLearner
		}
		next.Members = with(next.Members, next.Learners[at])
		next.Learners = without(next.Learners, []ID{id})
	}
	for _, member := range added {
		// Look in the old membership too, so that one change can't remove an ID and add it again.
		if m.find(member.ID) != nil || position(next.Learners, member.ID) >= 0 {
			return Membership{}, ErrKnownMember
		}
		next.Learners = with(next.Learners, member)
	}
	switch {
	case len(next.Members) == 0:
		return Membership{}, ErrNobodyVotes
	case len(next.All()) > MaxMembers:
		return Membership{}, ErrTooMany
	}
	if !slices.Equal(next.Members, m.Members) {
		next.Former = m.Members
	}
	return next, nil
}

// relocate applies the address changes in change.Add: the nodes that are already members, but have a new address. It
// returns m with the new addresses, and the other nodes of change.Add. An address affects no quorum, so it needs no
// joint membership.
func (m *Membership) relocate(change Change) (relocated *Membership, added []Member) {
	for _, member := range change.Add {
		known := m.find(member.ID)
		if known == nil || known.Incarnation != member.Incarnation || known.Address == member.Address || slices.Contains(change.Remove, member.ID) {
			added = append(added, member)
			continue
		}
		m = new(m.Relocated(member))
	}
	return m, added
}

// appendMembership appends a membership entry to the log. The membership is in force at once, before it is committed
// (thesis §4.1).
func (n *Node) appendMembership(m Membership) Index {
	index := n.appendEntry(KindMembers, AppendMembership(nil, m))
	n.addMemberships(n.log.slice(index, index))
	n.rebuildPeers()
	return index
}

// rebuildPeers updates the leader's list of followers to match the current membership. A follower that stays keeps its
// replication progress. A node with a known ID but a new incarnation (another data directory) starts from scratch,
// because it doesn't have the entries that its predecessor acknowledged.
func (n *Node) rebuildPeers() {
	before, m := n.lead.peers, n.members()
	n.lead.peers = make([]peer, 0, len(before)+1)
	for _, member := range m.All() {
		if member.ID == n.id {
			continue
		}
		p := peer{id: member.ID, incarnation: member.Incarnation, next: n.log.last() + 1, heard: n.now, flow: newFlow(&n.config)}
		p.progressed, p.acknowledged = n.now, n.recallAcknowledgement(member)
		for i := range before {
			if before[i].id == member.ID && before[i].incarnation == member.Incarnation {
				p = before[i]
			}
		}
		switch learns := has(m.Learners, member.ID, member.Incarnation); {
		case !learns:
			p.catchUp = nil
		case p.catchUp == nil:
			p.catchUp = n.newCatchUp()
		}
		n.lead.peers = append(n.lead.peers, p)
	}
	if t := n.lead.transfer; t != nil && n.lead.peer(t.to) == nil {
		n.lead.transfer = nil
	}
}

// advanceMembershipChange takes the next step of a membership change once the latest membership is committed. After the
// joint membership (C_old,new), the leader appends the new one (C_new). After that, a leader that is no longer a voter
// transfers its leadership (thesis §4.2.2, §4.3).
func (n *Node) advanceMembershipChange() {
	switch m := n.members(); {
	case n.latestMembershipEntry().index > n.commit:
	case m.joint():
		n.appendMembership(Membership{Members: m.Members, Learners: m.Learners})
	case n.removed() && n.lead.transfer == nil:
		n.startTransfer(n.transferTarget(), reasonRemoved)
	}
}

// removed reports whether the latest membership is committed and this node is not a voter in it. A leader that removes
// itself keeps leading until then, because it must first replicate the new membership to the others (thesis §4.2.2).
func (n *Node) removed() bool { return !n.votes() && n.latestMembershipEntry().index <= n.commit }
