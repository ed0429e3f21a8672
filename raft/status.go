package raft

import (
	"slices"
	"time"
)

// Status is how a node sees itself.
type Status struct {
	ID         ID
	Role       Role
	Term       Term
	Vote       ID
	Leader     ID // zero: not known
	Commit     Index
	Applied    Index // entries up to here were handed out to be applied
	First      Index // the first entry kept
	Last       Index
	Stable     Index // durable here
	Snapshot   Index
	Membership Membership
	Since      Index // the entry, or snapshot, that holds the membership
	Transfer   ID    // the member that leadership is being handed to; zero: none
	Hole       Hole  // the entries that can't be read
	Doubt      bool  // the last record is lost: the member abstains until all voters have told it their terms
	// RolledBack says that this process runs on an old copy of its disk, as a leader has found. It stays set when the
	// log is repaired; until then Doubt or Hole is set too.
	RolledBack bool
	// Awaits are the voters whose answers are missing then. The list is also empty while no other voter is known, and
	// when all known voters have answered but a change of the membership is undecided.
	Awaits  []ID
	Full    bool // the disk has no room
	Stalled bool // the disk has been at work on one record for half as long as an election may take
	// Removed is the committed entry as of which this node does not belong to the cluster. The node does not campaign
	// then, and its directory is of no use any more. Zero: it has not heard of a removal.
	Removed Index
	// Rejected counts the messages since the start that were dropped because no correct member sends them. Rejection
	// says what was wrong with the last one.
	Rejected  uint64
	Rejection string
	// ElectionTimeout is the one in force (Node.ElectionTimeout).
	ElectionTimeout time.Duration
	// ElectionTime is how long an election may take (Node.ElectionTime).
	ElectionTime time.Duration
	// Sync is how long a record usually takes on this member's disk. Zero: not known yet.
	Sync time.Duration
	// Links are what this member has measured of the others, sorted by ID. Members that have not answered lately are
	// left out.
	Links []LinkStatus
}

// LinkStatus is what a member knows of the link to another one, and of that one's disk.
type LinkStatus struct {
	Member    ID
	RoundTrip time.Duration // how long a message and its answer usually take together
	Sync      time.Duration // how long a record usually takes on its disk; zero: not known
}

// Status is how the node sees itself now.
func (n *Node) Status() Status {
	s := Status{
		ID: n.id, Role: n.role, Term: n.term, Vote: n.vote, Leader: n.leader,
		Commit: n.commit, Applied: n.applied, First: n.log.base() + 1, Last: n.log.last(), Stable: n.disk.stable,
		Snapshot: n.log.snapshot.Index, Membership: *n.members(), Since: n.latestMembershipEntry().index, Hole: n.Hole(), Doubt: n.InDoubt(), Awaits: n.awaitedVoters(), Full: n.disk.full, Stalled: n.stalled(),
		RolledBack: n.rollback.noticed, Removed: n.removal.since, Rejected: n.rejected, Rejection: n.rejection,
		ElectionTimeout: n.ElectionTimeout(), ElectionTime: n.ElectionTime(), Sync: n.measured.syncs.median(), Links: n.linkStatus(),
	}
	if n.role == Leader && n.lead.transfer != nil {
		s.Transfer = n.lead.transfer.to
	}
	return s
}

func (n *Node) linkStatus() (links []LinkStatus) {
	for i := range n.measured.links {
		if l := &n.measured.links[i]; n.fresh(l) {
			links = append(slices.Grow(links, len(n.measured.links)-i), LinkStatus{Member: l.member, RoundTrip: l.roundTrips.median(), Sync: l.sync})
		}
	}
	return links
}

// FollowerStatus is how a leader sees another member.
type FollowerStatus struct {
	ID     ID
	Match  Index // up to here its log is durable and equal to the leader's
	Active bool  // it answered within the last election timeout
	Full   bool  // its disk has no room
	// Installing says that the member is being sent a snapshot.
	Installing bool
	Learner    bool // it does not vote yet
	// Slow says that the learner could not catch up in ten rounds. It stays a learner until an operator promotes it.
	Slow bool
	// Version is the member's Config.Version, as it said in answer to the round Told. Zero: it has not said it to this
	// leader.
	Version uint8
	Told    uint64
	// RolledBack is an entry that the member has acknowledged to this node and then lost. Zero: there is none.
	RolledBack Index
}

// Followers is how a leader sees the others. It is empty at any other member.
func (n *Node) Followers() []FollowerStatus {
	if n.role != Leader {
		return nil
	}
	followers := make([]FollowerStatus, 0, len(n.lead.peers))
	for i := range n.lead.peers {
		p := &n.lead.peers[i]
		followers = append(followers, FollowerStatus{
			ID: p.id, Match: p.match, Installing: p.mode == installing,
			Active: n.recentlyActive(p), Full: p.diskFull, Learner: p.catchUp != nil, Slow: p.catchUp != nil && p.catchUp.slow(),
			Version: p.version, Told: p.versionRound, RolledBack: p.rolledBack,
		})
	}
	return followers
}

// Changing tells whether a change of the membership is under way: the one in force is joint or not committed.
func (n *Node) Changing() bool {
	return n.members().joint() || n.latestMembershipEntry().index > n.commit
}

// Removed is Status.Removed.
func (n *Node) Removed() Index { return n.removal.since }

// Role is what the node is at the moment.
func (n *Node) Role() Role { return n.role }

// Term is the node's current term.
func (n *Node) Term() Term { return n.term }

// Leader is the leader of the current term. Zero: it is not known.
func (n *Node) Leader() ID { return n.leader }

// Entries returns the log from an index on. It is for tests and simulations that compare logs.
func (n *Node) Entries(from Index) []Entry {
	return n.log.slice(max(from, n.log.base()+1), n.log.last())
}
