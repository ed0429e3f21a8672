package wire

import (
	"fmt"

	"lockd/lockfsm"
	"lockd/raft"
)

// kind says which message an envelope holds, and in which encoding.
type kind byte

// The first kinds of messages. The numbers are on the wire and never change. A new message takes a number that is
// neither here nor in laterKinds.
const (
	kindPreVote         kind = 1
	kindPreVoteReply    kind = 2
	kindVote            kind = 3
	kindVoteReply       kind = 4
	kindAppend          kind = 5
	kindAppended        kind = 6
	kindMismatch        kind = 7
	kindChunk           kind = 8
	kindChunkReceived   kind = 9
	kindStaleTerm       kind = 10
	kindTimeoutNow      kind = 11
	kindReadIndex       kind = 12
	kindReadIndexReply  kind = 13
	kindLease           kind = 14
	kindLeaseReply      kind = 15
	kindLost            kind = 20
	kindFetch           kind = 21
	kindFetched         kind = 22
	kindTermQuery       kind = 25
	kindTermReply       kind = 26
	kindSnapshotRequest kind = 27
	kindSnapshotPart    kind = 28
	kindPing            kind = 29
	kindPong            kind = 30
	kindRolledBack      kind = 34
)

// The versions that changed the messages between members.
const (
	packed   lockfsm.Version = 2 // Append and Appended, the most frequent messages, take fewer bytes
	measured lockfsm.Version = 3 // members measure each other, and a lease names its length
	budgeted lockfsm.Version = 6 // members tell their memory budgets, and that one was rolled back
)

// laterKinds are the kinds of later versions: those of new messages, and those of messages whose fields have changed.
// Members without such a version can't read them. A message is sent under its latest kind that the receiver can read.
var laterKinds = []struct {
	version lockfsm.Version
	message kind // its first kind
	kind    kind
}{
	{packed, kindAppend, 23},
	{packed, kindAppended, 24},
	{measured, kindPing, kindPing},
	{measured, kindPong, kindPong},
	{measured, kindLease, 31},
	{measured, kindLeaseReply, 32},
	{budgeted, kindPong, 33},
	{budgeted, kindRolledBack, kindRolledBack},
}

// forms has the message of each kind, by its first kind, and the first version that has the kind. kinds is the inverse:
// the kind of a message in each version.
var forms, kinds = tables()

type form struct {
	message kind
	version lockfsm.Version
}

func tables() (forms [256]form, kinds [lockfsm.Newest + 1][256]kind) {
	for k := range forms {
		forms[k] = form{kind(k), lockfsm.Oldest}
		for v := range kinds {
			kinds[v][k] = kind(k)
		}
	}
	for _, later := range laterKinds {
		forms[later.kind] = form{later.message, later.version}
		for v := later.version; v <= lockfsm.Newest; v++ {
			kinds[v][later.message] = later.kind
		}
	}
	return forms, kinds
}

// in returns the kind of a message in a version.
func (k kind) in(v lockfsm.Version) kind { return kinds[min(v, lockfsm.Newest)][k] }

// Speaks returns whether a version has a message. Members with an earlier version work without it.
func Speaks(v lockfsm.Version, message raft.Message) bool {
	return forms[kindOf(message).in(v)].version <= v
}

// kindOf returns the first kind of a message.
func kindOf(message raft.Message) kind {
	switch message.(type) {
	case *raft.PreVote:
		return kindPreVote
	case *raft.PreVoteReply:
		return kindPreVoteReply
	case *raft.Vote:
		return kindVote
	case *raft.VoteReply:
		return kindVoteReply
	case *raft.Append:
		return kindAppend
	case *raft.Appended:
		return kindAppended
	case *raft.Mismatch:
		return kindMismatch
	case *raft.Lost:
		return kindLost
	case *raft.Fetch:
		return kindFetch
	case *raft.Fetched:
		return kindFetched
	case *raft.TermQuery:
		return kindTermQuery
	case *raft.TermReply:
		return kindTermReply
	case *raft.SnapshotRequest:
		return kindSnapshotRequest
	case *raft.SnapshotPart:
		return kindSnapshotPart
	case *raft.Chunk:
		return kindChunk
	case *raft.ChunkReceived:
		return kindChunkReceived
	case *raft.StaleTerm:
		return kindStaleTerm
	case *raft.TimeoutNow:
		return kindTimeoutNow
	case *raft.ReadIndex:
		return kindReadIndex
	case *raft.ReadIndexReply:
		return kindReadIndexReply
	case *raft.Lease:
		return kindLease
	case *raft.LeaseReply:
		return kindLeaseReply
	case *raft.Ping:
		return kindPing
	case *raft.Pong:
		return kindPong
	case *raft.RolledBack:
		return kindRolledBack
	}
	panic(fmt.Sprintf("wire: a %T has no kind: every raft message needs one", message))
}

// newMessage returns nil for a kind that this version does not know.
func newMessage(k kind) raft.Message {
	switch forms[k].message {
	case kindPreVote:
		return new(raft.PreVote)
	case kindPreVoteReply:
		return new(raft.PreVoteReply)
	case kindVote:
		return new(raft.Vote)
	case kindVoteReply:
		return new(raft.VoteReply)
	case kindAppend:
		return new(raft.Append)
	case kindAppended:
		return new(raft.Appended)
	case kindMismatch:
		return new(raft.Mismatch)
	case kindLost:
		return new(raft.Lost)
	case kindFetch:
		return new(raft.Fetch)
	case kindFetched:
		return new(raft.Fetched)
	case kindTermQuery:
		return new(raft.TermQuery)
	case kindTermReply:
		return new(raft.TermReply)
	case kindSnapshotRequest:
		return new(raft.SnapshotRequest)
	case kindSnapshotPart:
		return new(raft.SnapshotPart)
	case kindChunk:
		return new(raft.Chunk)
	case kindChunkReceived:
		return new(raft.ChunkReceived)
	case kindStaleTerm:
		return new(raft.StaleTerm)
	case kindTimeoutNow:
		return new(raft.TimeoutNow)
	case kindReadIndex:
		return new(raft.ReadIndex)
	case kindReadIndexReply:
		return new(raft.ReadIndexReply)
	case kindLease:
		return new(raft.Lease)
	case kindLeaseReply:
		return new(raft.LeaseReply)
	case kindPing:
		return new(raft.Ping)
	case kindPong:
		return new(raft.Pong)
	case kindRolledBack:
		return new(raft.RolledBack)
	}
	return nil
}
