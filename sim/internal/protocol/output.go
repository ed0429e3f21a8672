package protocol

import (
	"reflect"
	"slices"

	"lockd/raft"
)

// expected is what a node must put out for the present input.
type expected struct {
	messages []addressed
	reads    []raft.Read
	refused  []uint64
	installs bool
}

type addressed struct {
	to      raft.ID
	message raft.Message
}

func (e *expected) reset() {
	*e = expected{messages: e.messages[:0], reads: e.reads[:0], refused: e.refused[:0]}
}

func (c *Checker) send(to raft.ID, message raft.Message) {
	c.expected.messages = append(c.expected.messages, addressed{to, message})
}

func (c *Checker) sendToOthers(members []raft.Member, message raft.Message) {
	for _, m := range members {
		if m.ID != c.self.ID {
			c.send(m.ID, message)
		}
	}
}

func (c *Checker) checkOutput(out *raft.Output) {
	e := &c.expected
	for _, sent := range out.Send {
		c.checkSent(sent)
	}
	if len(e.messages) > 0 {
		c.fail("does not send server %d %s", e.messages[0].to, raft.Describe(e.messages[0].message))
	}
	if !slices.Equal(out.Reads, e.reads) || !slices.Equal(out.Refused, e.refused) {
		c.fail("serves the reads %v and refuses %v, and should serve %v and refuse %v", out.Reads, out.Refused, e.reads, e.refused)
	}
	applied := c.before.Commit
	if e.installs {
		applied = c.after.snapshot.Index
	}
	if (out.Install != nil) != e.installs || !sameEntries(out.Commit, c.after.slice(applied+1, c.Commit)) {
		c.fail("does not hand out exactly what is committed from entry %d to entry %d", c.before.Commit+1, c.Commit)
	}
}

// checkSent strikes a message off the expected ones. Their order is free.
func (c *Checker) checkSent(sent raft.Envelope) {
	switch sent.Message.(type) {
	case *raft.Ping, *raft.Pong: // package conduct checks when they are sent, and what they report
		if term := termOf(sent.Message); term != c.Term {
			c.fail("measures server %d in term %d, and is in term %d", sent.To, term, c.Term)
		}
		return
	}
	e := &c.expected
	at := slices.IndexFunc(e.messages, func(a addressed) bool { return a.to == sent.To && c.sameMessage(a.message, sent.Message) })
	if at >= 0 && sent.From == c.self.ID && sent.Incarnation == c.self.Incarnation {
		e.messages = slices.Delete(e.messages, at, at+1)
		return
	}
	should := "nothing of the kind"
	for _, a := range slices.Backward(e.messages) {
		if a.to == sent.To && sameKind(a.message, sent.Message) {
			should = raft.Describe(a.message)
		}
	}
	c.fail("sends server %d %s, and should send %s", sent.To, raft.Describe(sent.Message), should)
}

func sameKind(a, b raft.Message) bool { return reflect.TypeOf(a) == reflect.TypeOf(b) }

// sameMessage compares an expected message with one that was sent. It learns the numbers that the node draws.
func (c *Checker) sameMessage(want, got raft.Message) bool {
	if !sameKind(want, got) {
		return false
	}
	switch w := want.(type) {
	case *raft.Appended:
		return *w == *got.(*raft.Appended)
	case *raft.Append:
		g := got.(*raft.Append)
		return w.Term == g.Term && w.PrevIndex == g.PrevIndex && w.PrevTerm == g.PrevTerm && w.Commit == g.Commit && w.Round == g.Round &&
			sameEntries(w.Entries, g.Entries)
	case *raft.Fetched:
		g := got.(*raft.Fetched)
		return w.Term == g.Term && w.Index == g.Index && w.EntryTerm == g.EntryTerm && w.PrevTerm == g.PrevTerm && sameEntries(w.Entries, g.Entries)
	case *raft.TermQuery:
		g := got.(*raft.TermQuery)
		return w.Term == g.Term && c.isNonce(g.Nonce)
	case *raft.ReadIndex:
		g := got.(*raft.ReadIndex)
		return w.Term == g.Term && w.Lease == g.Lease && c.reads.isNumber(w.Ask, g.Ask)
	case *raft.TermReply: // a membership that came with a snapshot may be named by the snapshot's index or by its entry
		g := got.(*raft.TermReply)
		return w.Term == g.Term && w.Nonce == g.Nonce && w.Settled == g.Settled && sameMembership(&w.Membership, &g.Membership) &&
			(w.Since == g.Since || 0 < g.Since && max(w.Since, g.Since) <= c.after.snapshot.Index)
	}
	return reflect.DeepEqual(want, got)
}

func sameEntries(a, b []raft.Entry) bool {
	return slices.EqualFunc(a, b, func(x, y raft.Entry) bool {
		return x.Index == y.Index && x.Term == y.Term && x.Kind == y.Kind && x.Time == y.Time && slices.Equal(x.Data, y.Data)
	})
}

func sameMembership(a, b *raft.Membership) bool {
	return slices.Equal(a.Members, b.Members) && slices.Equal(a.Former, b.Former) && slices.Equal(a.Learners, b.Learners)
}
