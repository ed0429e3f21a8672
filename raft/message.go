package raft

import "time"

// Envelope carries one message between two members.
type Envelope struct {
	From, To ID
	// Incarnation is the sender's. An answer counts for the member of that incarnation only, never for a later node
	// with the same ID. A connection on which one node sends may carry it once for all messages.
	Incarnation uint64
	Message     Message
}

// Message is one of the structs below, by pointer. A message that was put in an envelope never changes again.
//
// A new field needs a line in the list of wire/fields.go. If members already send the message, the field comes with a
// new version and the message with a new kind (wire/kind.go), whose bytes are recorded in wire/envelope_test.go.
type Message interface {
	// term is the sender's, by which the receiver dates the message.
	term() Term
}

// Messages returns one message of each type, for encodings that must know the types behind an interface, such as
// encoding/gob.
func Messages() []Message {
	return []Message{
		new(PreVote), new(PreVoteReply), new(Vote), new(VoteReply), new(Append), new(Appended), new(Mismatch), new(Lost), new(Fetch), new(Fetched),
		new(SnapshotRequest), new(SnapshotPart), new(TermQuery), new(TermReply), new(Chunk), new(ChunkReceived), new(StaleTerm), new(TimeoutNow),
		new(ReadIndex), new(ReadIndexReply), new(Lease), new(LeaseReply), new(Ping), new(Pong), new(RolledBack),
	}
}

// PreVote asks whether a vote would be granted, and changes nothing (thesis §9.6).
type PreVote struct {
	Term      Term // the sender's own, not yet raised
	LastIndex Index
	LastTerm  Term
	// Attempt is the number of this pre-vote. It tells the answers from those to an earlier one.
	Attempt uint64
}

// PreVoteReply answers a PreVote.
type PreVoteReply struct {
	Term    Term // the voter's own
	Attempt uint64
	Granted bool
}

// Vote is RequestVote of figure 2.
type Vote struct {
	Term      Term // the candidate's
	LastIndex Index
	LastTerm  Term
	// Transfer says that the leader itself asked for this election, so that voters need not protect the leader (thesis
	// §4.2.3).
	Transfer bool
}

// VoteReply answers a Vote.
type VoteReply struct {
	Term    Term
	Granted bool
}

// Append is AppendEntries of figure 2; without entries it is a heartbeat.
type Append struct {
	Term      Term
	PrevIndex Index
	PrevTerm  Term
	Commit    Index
	// Round counts the leader's rounds of heartbeats. An answer confirms the leader up to the round that it names.
	Round   uint64
	Entries []Entry
}

// Appended says that the sender's log equals the leader's up to Match, durably.
type Appended struct {
	Term  Term
	Round uint64
	Match Index
	Full  bool // the sender's disk has no room
	// Version is Config.Version of the sender.
	Version uint8
}

// Mismatch says that the sender's log has no entry of PrevTerm at PrevIndex.
type Mismatch struct {
	Term      Term
	Round     uint64
	PrevIndex Index // as in the Append that is refused
	// Last is the sender's last index. ConflictTerm is the term of its entry at PrevIndex, or 0 if the log ends before,
	// and ConflictIndex the first index of that term. With both, the leader skips a whole term in one step (Raft §5.3).
	Last          Index
	ConflictTerm  Term
	ConflictIndex Index
}

// Lost is sent instead of a Mismatch by a member whose disk is damaged: the entries that it acknowledged behind Last
// can't be read any more.
type Lost struct {
	Term      Term
	Round     uint64
	PrevIndex Index // as in the Append that is refused
	Last      Index // where the leader looks next; before PrevIndex
}

// RolledBack tells a follower that it lacks an entry which it has acknowledged: its disk is an old copy.
type RolledBack struct {
	Term  Term
	Index Index // the last entry that it had acknowledged
}

// Fetch asks for the entries before one that the sender can read. It is valid in any term and changes nothing.
type Fetch struct {
	Term      Term
	Index     Index // of the entry that the sender has
	EntryTerm Term
	From      Index // the first entry that it can use
}

// Fetched answers a Fetch.
type Fetched struct {
	Term      Term
	Index     Index // as in the Fetch
	EntryTerm Term
	// Entries are those right before Index, as many as the sender can read and fit into a message. PrevTerm is the term
	// of the entry before the first of them. Without entries, the sender has none to give.
	PrevTerm Term
	Entries  []Entry
}

// SnapshotRequest asks for a part of the receiver's snapshot. It is sent by a member that has lost its own, or that
// lacks entries which the receiver does not have either. It changes nothing.
type SnapshotRequest struct {
	Term      Term
	Index     Index // of the snapshot that the sender has in part; zero: it has none
	IndexTerm Term
	Offset    uint64 // the first byte that is wanted
}

// SnapshotPart answers a SnapshotRequest.
type SnapshotPart struct {
	Term       Term
	Index      Index // the snapshot's
	IndexTerm  Term
	Time       time.Duration
	Membership Membership
	Offset     uint64
	Total      uint64 // length of the snapshot's data
	Sum        uint64 // CRC32C of all of it
	Data       []byte
}

// TermQuery asks for the receiver's term. It is sent by a member that does not know its own any more, and changes
// nothing.
type TermQuery struct {
	Term  Term   // as far as the sender can read
	Nonce uint64 // drawn by the sender's process
}

// TermReply answers a TermQuery.
type TermReply struct {
	Term  Term // the sender's own
	Nonce uint64
	// Membership is the one in force at the sender, Since is where it stands in the log, and Settled says that it is
	// committed.
	Since      Index
	Settled    bool
	Membership Membership
}

// Chunk is a part of a snapshot (Raft §7).
type Chunk struct {
	Term       Term
	Round      uint64
	Index      Index // the snapshot's
	IndexTerm  Term
	Time       time.Duration
	Membership Membership
	Offset     uint64
	Total      uint64 // length of the snapshot's data
	Sum        uint64 // CRC32C of all of it
	Data       []byte
}

// ChunkReceived says how many bytes of the snapshot at Index the sender has.
type ChunkReceived struct {
	Term   Term
	Round  uint64
	Index  Index
	Offset uint64 // the next byte that is wanted
}

// StaleTerm answers a leader of an older term. That leader steps down when it learns of Term.
type StaleTerm struct {
	Term Term
}

// TimeoutNow tells the receiver to campaign at once (thesis §3.10).
type TimeoutNow struct {
	Term Term
}

// ReadIndex asks the leader which index a read must have applied that began before this message was sent (thesis §6.4).
type ReadIndex struct {
	Term Term
	Ask  uint64 // the follower's own number for it
	// Lease says that the reads may go by the leader's lease.
	Lease bool
}

// ReadIndexReply answers a ReadIndex. The leader was confirmed after the ReadIndex had arrived.
type ReadIndexReply struct {
	Term  Term
	Ask   uint64
	Index Index
	// Leased says that the leader may rely on leases that it asked for earlier.
	Leased bool
	Last   Index // the end of the leader's log
}

// Lease asks a follower to elect nobody else for a while (thesis §6.4.1).
type Lease struct {
	Term   Term
	Sent   time.Duration // when, by the leader's clock
	Length time.Duration // for how long; zero, as older programs say: Config.ElectionTimeout
}

// LeaseReply says that the sender has promised the lease.
type LeaseReply struct {
	Term   Term
	Sent   time.Duration // as in the Lease
	Length time.Duration // how long the sender has promised; zero, as older programs say: Config.ElectionTimeout
}

// Ping measures the round trip to the receiver, which answers at once. It is valid in any term and changes nothing.
type Ping struct {
	Term Term
	Sent time.Duration // when, by the sender's clock
}

// Pong answers a Ping, and reports what the sender has measured.
type Pong struct {
	Term Term
	Sent time.Duration // as in the Ping
	Sync time.Duration // how long a record usually takes on the sender's disk; zero: not known
	// RoundTrips are those between the sender and the other members.
	RoundTrips []RoundTrip
	Budget     uint64 // the sender's Config.Budget; zero from older binaries
}

// RoundTrip is how long a message to a member and the answer usually take together.
type RoundTrip struct {
	Member ID
	Time   time.Duration
}

func (m *PreVote) term() Term         { return m.Term }
func (m *PreVoteReply) term() Term    { return m.Term }
func (m *Vote) term() Term            { return m.Term }
func (m *VoteReply) term() Term       { return m.Term }
func (m *Append) term() Term          { return m.Term }
func (m *Appended) term() Term        { return m.Term }
func (m *Mismatch) term() Term        { return m.Term }
func (m *Lost) term() Term            { return m.Term }
func (m *RolledBack) term() Term      { return m.Term }
func (m *Fetch) term() Term           { return m.Term }
func (m *Fetched) term() Term         { return m.Term }
func (m *SnapshotRequest) term() Term { return m.Term }
func (m *SnapshotPart) term() Term    { return m.Term }
func (m *TermQuery) term() Term       { return m.Term }
func (m *TermReply) term() Term       { return m.Term }
func (m *Chunk) term() Term           { return m.Term }
func (m *ChunkReceived) term() Term   { return m.Term }
func (m *StaleTerm) term() Term       { return m.Term }
func (m *TimeoutNow) term() Term      { return m.Term }
func (m *ReadIndex) term() Term       { return m.Term }
func (m *ReadIndexReply) term() Term  { return m.Term }
func (m *Lease) term() Term           { return m.Term }
func (m *LeaseReply) term() Term      { return m.Term }
func (m *Ping) term() Term            { return m.Term }
func (m *Pong) term() Term            { return m.Term }
