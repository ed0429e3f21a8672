package raft

import "time"

// Envelope carries one message between two members.
type Envelope struct {
	From, To ID
	// Incarnation is the sender's incarnation. A reply counts only for the member with that incarnation, never for a
	// later node with the same ID. A transport with one sender per connection may send it once for all messages.
	Incarnation uint64
	Message     Message
}

// Message is a pointer to one of the structs below. A message is immutable once it has been put in an envelope.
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
	Term      Term // the sender's current term, not yet incremented
	LastIndex Index
	LastTerm  Term
	// Attempt is the number of this pre-vote. It distinguishes its replies from those to an earlier pre-vote.
	Attempt uint64
}

// PreVoteReply answers a PreVote.
type PreVoteReply struct {
	Term    Term // the voter's current term
	Attempt uint64
	Granted bool
}

// Vote is RequestVote of figure 2.
type Vote struct {
	Term      Term // the candidate's term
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
	// Round counts the leader's rounds of heartbeats. A reply confirms the leader up to the round that it echoes.
	Round   uint64
	Entries []Entry
}

// Appended reports that the sender's log matches the leader's up to Match, and is durable up to there.
type Appended struct {
	Term  Term
	Round uint64
	Match Index
	Full  bool // the sender's disk is full
	// Version is Config.Version of the sender.
	Version uint8
}

// Mismatch reports that the sender's log has no entry of PrevTerm at PrevIndex.
type Mismatch struct {
	Term      Term
	Round     uint64
	PrevIndex Index // as in the Append that is refused
	// Last is the sender's last index. ConflictTerm is the term of its entry at PrevIndex, or 0 if its log is shorter,
	// and ConflictIndex is the first index of that term. They let the leader skip a whole term in one step (Raft §5.3).
	Last          Index
	ConflictTerm  Term
	ConflictIndex Index
}

// Lost is sent instead of a Mismatch by a member whose disk is damaged: the entries that it acknowledged after Last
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
	Index Index // the last entry that the follower had acknowledged
}

// Fetch asks for the entries that precede an entry which the sender can read. It is valid in any term and changes no
// state.
type Fetch struct {
	Term      Term
	Index     Index // the index of the entry that the sender has
	EntryTerm Term
	From      Index // the first entry that the sender can use
}

// Fetched answers a Fetch.
type Fetched struct {
	Term      Term
	Index     Index // as in the Fetch
	EntryTerm Term
	// Entries are the entries immediately before Index, as many as the sender can read and fit into one message.
	// PrevTerm is the term of the entry before the first of them. Entries is empty if the sender has none to give.
	PrevTerm Term
	Entries  []Entry
}

// SnapshotRequest asks for a part of the receiver's snapshot. It is sent by a member that has lost its own snapshot, or
// that lacks entries which the receiver does not have either. It changes nothing.
type SnapshotRequest struct {
	Term      Term
	Index     Index // the index of the snapshot that the sender has in part, or zero if it has none
	IndexTerm Term
	Offset    uint64 // the first byte that is wanted
}

// SnapshotPart answers a SnapshotRequest.
type SnapshotPart struct {
	Term       Term
	Index      Index // the snapshot's index
	IndexTerm  Term
	Time       time.Duration
	Membership Membership
	Offset     uint64
	Total      uint64 // length of the snapshot's data
	Sum        uint64 // CRC32C of the snapshot's data
	Data       []byte
}

// TermQuery asks for the receiver's term. It is sent by a member that has lost its own term, and changes nothing.
type TermQuery struct {
	Term  Term   // the latest term that the sender can read from its disk
	Nonce uint64 // chosen at random by the sender's process
}

// TermReply answers a TermQuery.
type TermReply struct {
	Term  Term // the sender's current term
	Nonce uint64
	// Membership is the membership in force at the sender, Since is its log index, and Settled reports whether it is
	// committed.
	Since      Index
	Settled    bool
	Membership Membership
}

// Chunk is a part of a snapshot (Raft §7).
type Chunk struct {
	Term       Term
	Round      uint64
	Index      Index // the snapshot's index
	IndexTerm  Term
	Time       time.Duration
	Membership Membership
	Offset     uint64
	Total      uint64 // length of the snapshot's data
	Sum        uint64 // CRC32C of the snapshot's data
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

// ReadIndex asks the leader for the index that must be applied before the sender serves the reads that began before
// this message was sent (thesis §6.4).
type ReadIndex struct {
	Term Term
	Ask  uint64 // the follower's number for this request
	// Lease says that the leader may confirm the reads by its lease.
	Lease bool
}

// ReadIndexReply answers a ReadIndex. The sender confirmed its leadership after the ReadIndex had arrived.
type ReadIndexReply struct {
	Term  Term
	Ask   uint64
	Index Index
	// Leased says that the leader may rely on leases that it asked for earlier.
	Leased bool
	Last   Index // the end of the leader's log
}

// Lease asks a follower not to elect another leader for the duration Length (thesis §6.4.1).
type Lease struct {
	Term   Term
	Sent   time.Duration // the time of sending, by the leader's clock
	Length time.Duration // zero, which older versions send, means Config.ElectionTimeout
}

// LeaseReply says that the sender has promised the lease.
type LeaseReply struct {
	Term   Term
	Sent   time.Duration // as in the Lease
	Length time.Duration // the promised duration; zero, which older versions send, means Config.ElectionTimeout
}

// Ping measures the round trip to the receiver, which answers at once. It is valid in any term and changes nothing.
type Ping struct {
	Term Term
	Sent time.Duration // the time of sending, by the sender's clock
}

// Pong answers a Ping, and reports what the sender has measured.
type Pong struct {
	Term Term
	Sent time.Duration // as in the Ping
	Sync time.Duration // the median time to make a record durable on the sender's disk, or zero if unknown
	// RoundTrips are the round-trip times between the sender and the other members.
	RoundTrips []RoundTrip
	Budget     uint64 // the sender's Config.Budget; zero from older binaries
}

// RoundTrip is the median round-trip time to a member.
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
