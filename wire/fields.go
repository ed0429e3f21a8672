package wire

import "lockd/raft"

// message lists the fields of each message in their order on the wire, for writing and reading, in every version. Each
// kind of field knows how versions write it.
//
// A new field of a message that is in use comes last, under a condition on the version that brings it, as Lease.Length
// does. In that version the message gets another kind (laterKinds), because members that support no such version can't
// read the field.
func (c *cursor) message(message raft.Message) {
	switch m := message.(type) {
	case *raft.PreVote:
		number(c, &m.Term)
		number(c, &m.LastIndex)
		number(c, &m.LastTerm)
		number(c, &m.Attempt)
	case *raft.PreVoteReply:
		number(c, &m.Term)
		number(c, &m.Attempt)
		c.boolean(&m.Granted)
	case *raft.Vote:
		number(c, &m.Term)
		number(c, &m.LastIndex)
		number(c, &m.LastTerm)
		c.boolean(&m.Transfer)
	case *raft.VoteReply:
		number(c, &m.Term)
		c.boolean(&m.Granted)
	case *raft.Append:
		number(c, &m.Term)
		number(c, &m.PrevIndex)
		number(c, &m.PrevTerm)
		number(c, &m.Commit)
		number(c, &m.Round)
		c.entries(&m.Entries, m.PrevIndex, m.PrevTerm)
	case *raft.Appended:
		number(c, &m.Term)
		number(c, &m.Round)
		number(c, &m.Match)
		c.boolean(&m.Full)
		c.byte(&m.Version)
	case *raft.Mismatch:
		number(c, &m.Term)
		number(c, &m.Round)
		number(c, &m.PrevIndex)
		number(c, &m.Last)
		number(c, &m.ConflictTerm)
		number(c, &m.ConflictIndex)
	case *raft.Lost:
		number(c, &m.Term)
		number(c, &m.Round)
		number(c, &m.PrevIndex)
		number(c, &m.Last)
	case *raft.Fetch:
		number(c, &m.Term)
		number(c, &m.Index)
		number(c, &m.EntryTerm)
		number(c, &m.From)
	case *raft.Fetched:
		number(c, &m.Term)
		number(c, &m.Index)
		number(c, &m.EntryTerm)
		number(c, &m.PrevTerm)
		c.entries(&m.Entries, m.Index, m.PrevTerm)
	case *raft.TermQuery:
		number(c, &m.Term)
		number(c, &m.Nonce)
	case *raft.TermReply:
		number(c, &m.Term)
		number(c, &m.Nonce)
		number(c, &m.Since)
		c.boolean(&m.Settled)
		c.membership(&m.Membership)
	case *raft.SnapshotRequest:
		number(c, &m.Term)
		number(c, &m.Index)
		number(c, &m.IndexTerm)
		number(c, &m.Offset)
	case *raft.SnapshotPart:
		number(c, &m.Term)
		number(c, &m.Index)
		number(c, &m.IndexTerm)
		c.duration(&m.Time)
		c.membership(&m.Membership)
		number(c, &m.Offset)
		number(c, &m.Total)
		number(c, &m.Sum)
		c.data(&m.Data)
	case *raft.Chunk:
		number(c, &m.Term)
		number(c, &m.Round)
		number(c, &m.Index)
		number(c, &m.IndexTerm)
		c.duration(&m.Time)
		c.membership(&m.Membership)
		number(c, &m.Offset)
		number(c, &m.Total)
		number(c, &m.Sum)
		c.data(&m.Data)
	case *raft.ChunkReceived:
		number(c, &m.Term)
		number(c, &m.Round)
		number(c, &m.Index)
		number(c, &m.Offset)
	case *raft.StaleTerm:
		number(c, &m.Term)
	case *raft.TimeoutNow:
		number(c, &m.Term)
	case *raft.ReadIndex:
		number(c, &m.Term)
		number(c, &m.Ask)
		c.boolean(&m.Lease)
	case *raft.ReadIndexReply:
		number(c, &m.Term)
		number(c, &m.Ask)
		number(c, &m.Index)
		c.boolean(&m.Leased)
		number(c, &m.Last)
	case *raft.Lease:
		number(c, &m.Term)
		c.duration(&m.Sent)
		if c.version >= measured {
			c.duration(&m.Length)
		}
	case *raft.LeaseReply:
		number(c, &m.Term)
		c.duration(&m.Sent)
		if c.version >= measured {
			c.duration(&m.Length)
		}
	case *raft.Ping:
		number(c, &m.Term)
		c.duration(&m.Sent)
	case *raft.Pong:
		number(c, &m.Term)
		c.duration(&m.Sent)
		c.duration(&m.Sync)
		c.roundTrips(&m.RoundTrips)
		if c.version >= budgeted {
			number(c, &m.Budget)
		}
	case *raft.RolledBack:
		number(c, &m.Term)
		number(c, &m.Index)
	}
}
