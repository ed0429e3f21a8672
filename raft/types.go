package raft

import "time"

// ID is a member's number in the cluster. Zero is no member.
type ID uint64

// Term is Raft's logical clock: it only rises, and has at most one leader (Raft §5.1).
type Term uint64

// Index is a position in the log. The first entry has index 1, and zero is before it.
type Index uint64

// Kind tells what an entry is for.
type Kind uint8

// The kinds of entry. The numbers are on disk and on the wire: they never change.
const (
	KindCommand Kind = 1 // for the state machine
	KindEmpty   Kind = 2 // the first entry of a leader's term (Raft §8)
	KindMembers Kind = 3 // a Membership, in force from the moment it stands in the log
)

// Entry is one place in the replicated log. Entries are immutable once they are in a log: slices of them, and their
// Data, are shared between the log, messages and records.
type Entry struct {
	Index Index
	Term  Term
	Kind  Kind
	Time  time.Duration // cluster time: never falls along the log
	Data  []byte
}

// Member is one node of the cluster.
type Member struct {
	ID ID
	// Incarnation was drawn when the member's data directory was made. A node that comes back with another one has lost
	// what it promised, and is another member.
	Incarnation uint64
	// Address is where the others reach the member. This package does not use it. It may be empty for members that
	// founded the cluster.
	Address string
}

// Membership is who belongs to the cluster, each list sorted by ID. No two of its nodes have the same ID.
type Membership struct {
	Members []Member // the voters
	// Former are the voters of the membership that is being left. While there are any, the membership is joint: both
	// the old and the new voters decide (thesis §4.3).
	Former   []Member
	Learners []Member // they receive the log, and do not count
}

// Snapshot stands for every entry up to and including Index.
type Snapshot struct {
	Index      Index
	Term       Term
	Time       time.Duration // cluster time of the entry at Index
	Membership Membership
	Data       []byte // the encoded state machine; immutable
}

// Stored is what a node finds on its disk when it starts. At a founder's first start that is what Bootstrap returns,
// and at the first start of a node that a leader adds it is empty.
type Stored struct {
	Term     Term
	Vote     ID
	Snapshot Snapshot // Index 0: none
	Entries  []Entry  // contiguous, beginning at Snapshot.Index+1
	// Damage is what followed the entries and is lost in part. Nil: nothing is lost.
	Damage *Damage
	// Lease is the longest Record.Lease. Zero: there was none.
	Lease time.Duration
	// RolledBack is that of the last record.
	RolledBack bool
}

// Bootstrap founds a cluster of these members, in any order. Each of them starts for the first time with what it
// returns, and has it on disk from then on. This is done once in the life of a cluster. A member that has lost its disk
// is removed, and added again with another incarnation.
func Bootstrap(members ...Member) Stored {
	membership, err := Membership{Members: members}.Sorted()
	assert(err == nil, "nobody can found a cluster: %v", err)
	assert(len(members) > 0, "nobody can found a cluster of no members")
	return Stored{Term: firstTerm, Snapshot: Snapshot{Index: 1, Term: firstTerm, Membership: membership}}
}

// Record is what must be written, as one unit, before the messages that rest on it may leave. The node counts records
// from 1. A record is durable when it and all records before it are.
type Record struct {
	Sequence uint64
	Term     Term
	Vote     ID
	// Snapshot, when not nil, was received from another member. It replaces the whole log, and Entries follow it.
	Snapshot *Snapshot
	// Entries are to be written at their indexes. Whatever the log on disk has from the first one's index on is cut
	// off. Empty: nothing is cut.
	Entries []Entry
	// Lease is the longest promise to elect nobody else (Lease.Length) that must be remembered. It only rises, and
	// comes back as Stored.Lease. Zero: there is none.
	Lease time.Duration
	// RolledBack says that the disk is an old copy, whose log is not repaired yet. It comes back as Stored.RolledBack.
	RolledBack bool
}

// Read is a linearizable read that may now be served from any state that has applied Index.
type Read struct {
	ID    uint64 // the caller's, as given to Node.Read
	Index Index
}

// Output is what a node wants done. Its parts may be carried out at once and in any order, except that Install precedes
// Commit and both precede Reads. The next Drain into the same Output overwrites Send, Reads and Refused: a caller that
// hands them to another goroutine copies them, or drains into a new Output each time. Entries and snapshots stay as
// they are, and nobody may write to them.
type Output struct {
	Record  Record     // to be made durable, and then reported by Persisted; Sequence 0: nothing to write
	Send    []Envelope // may leave now
	Install *Snapshot  // replaces the state machine
	Commit  []Entry    // to be applied in order; only those of KindCommand are for the state machine
	Reads   []Read     // to be served once their index is applied
	// Refused are reads that no leader confirmed in time.
	Refused []uint64
	// Membership says that the nodes of the cluster have changed: see Node.Known.
	Membership bool
}

// Role is what a member is at the moment.
type Role uint8

// The roles of Raft figure 4, and the candidate of a pre-vote (thesis §9.6).
const (
	Follower Role = iota + 1
	PreCandidate
	Candidate
	Leader
)

func (r Role) String() string {
	return [...]string{"none", "follower", "pre-candidate", "candidate", "leader"}[r]
}
