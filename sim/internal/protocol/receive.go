package protocol

import (
	"reflect"

	"lockd/raft"
)

// receive has the rules for terms, and says whose messages count.
func (c *Checker) receive(from raft.Member, message raft.Message) {
	if c.Doubt {
		c.receiveAbstaining(from, message)
		return
	}
	if c.receiveInAnyTerm(from, message) || !c.heeds(from, message) {
		return
	}
	term := termOf(message)
	if term > c.Term {
		c.stepDown(term)
	}
	switch {
	case term < c.Term:
		c.receiveStale(from.ID, message)
	case c.lead != nil:
		c.receiveAsLeader(from.ID, message)
	default:
		c.receiveCurrent(from.ID, message)
	}
}

// termOf returns the first field of a message.
func termOf(message raft.Message) raft.Term {
	return raft.Term(reflect.ValueOf(message).Elem().Field(0).Uint())
}

// receiveInAnyTerm handles the messages whose term does not matter, and reports whether this is one.
func (c *Checker) receiveInAnyTerm(from raft.Member, message raft.Message) bool {
	switch m := message.(type) {
	case *raft.Ping:
	case *raft.Pong:
		c.onPong(from, m)
	case *raft.PreVote:
		c.onPreVote(from.ID, m)
		c.tellRemoved(from)
	case *raft.Fetch:
		c.onFetch(from.ID, m)
		c.tellRemoved(from)
	case *raft.SnapshotRequest:
		c.onSnapshotRequest(from.ID, m)
		c.tellRemoved(from)
	case *raft.Fetched:
		c.onFetched(from.ID, m)
	case *raft.SnapshotPart:
		c.onSnapshotPart(from.ID, m)
	case *raft.TermQuery:
		c.sendWhenDurable(from.ID, &raft.TermReply{Term: c.Term, Nonce: m.Nonce, Since: c.Since, Settled: c.Since <= c.Commit, Membership: c.membership})
	case *raft.TermReply:
		c.onMembership(m)
	default:
		return false
	}
	return true
}

// heeds reports whether a message counts. Requests count from any node, and replies only from members.
func (c *Checker) heeds(from raft.Member, message raft.Message) bool {
	switch m := message.(type) {
	case *raft.Append, *raft.Chunk, *raft.TimeoutNow, *raft.ReadIndex, *raft.ReadIndexReply, *raft.Lease, *raft.RolledBack:
		return true
	case *raft.Vote:
		return m.Transfer || !c.protectsLeader()
	}
	return belongs(&c.membership, from)
}

func (c *Checker) receiveStale(from raft.ID, message raft.Message) {
	switch m := message.(type) {
	case *raft.PreVoteReply:
		c.onPreVoteReply(from, m)
	case *raft.Vote:
		c.sendWhenDurable(from, &raft.VoteReply{Term: c.Term})
	case *raft.Append, *raft.Chunk:
		c.sendWhenDurable(from, &raft.StaleTerm{Term: c.Term})
	}
}

func (c *Checker) receiveAsLeader(from raft.ID, message raft.Message) {
	switch m := message.(type) {
	case *raft.Vote:
		c.onVote(from, m)
	case *raft.Appended:
		c.onAppended(c.noteAnswer(from, m.Round), m)
	case *raft.Mismatch:
		c.onMismatch(c.noteAnswer(from, m.Round), m)
	case *raft.Lost:
		c.onLost(c.noteAnswer(from, m.Round), m)
	case *raft.ChunkReceived:
		c.onChunkReceived(c.noteAnswer(from, m.Round), m)
	case *raft.ReadIndex:
		c.onReadIndex(from, m)
	case *raft.LeaseReply:
		c.onLeaseReply(from, m)
	}
}

func (c *Checker) receiveCurrent(from raft.ID, message raft.Message) {
	switch m := message.(type) {
	case *raft.PreVoteReply:
		c.onPreVoteReply(from, m)
	case *raft.Vote:
		c.onVote(from, m)
	case *raft.VoteReply:
		c.onVoteReply(from, m.Granted)
	case *raft.TimeoutNow:
		if c.Role == raft.Follower && c.Leader == from && c.mayCampaign() {
			c.campaign(true)
		}
	case *raft.Append:
		c.onAppend(from, m)
	case *raft.Chunk:
		c.onChunk(from, m)
	case *raft.RolledBack:
		c.onRolledBack()
	case *raft.ReadIndexReply:
		c.onReadIndexReply(m)
	case *raft.Lease:
		c.onLease(from, m)
	}
}
