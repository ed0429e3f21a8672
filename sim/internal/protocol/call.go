package protocol

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"lockd/raft"
)

// These are the calls of a node's methods, with their arguments and results.
type (
	Propose struct {
		Command []byte
		Index   raft.Index
		Err     error
	}
	Read struct {
		ID  uint64
		By  raft.Confirmation
		Err error
	}
	Transfer struct {
		To  raft.ID
		Err error
	}
	Reconfigure struct {
		Change raft.Change
		Index  raft.Index
		Err    error
	}
	Ask struct{ Round uint64 }
)

func (c *Checker) call(input any) {
	switch in := input.(type) {
	case Propose:
		c.checkError(in, in.Err, c.propose(in.Command))
		c.checkIndex(in.Index, in.Err)
	case Read:
		c.checkError(in, in.Err, c.read(in.ID, in.By))
	case Transfer:
		c.checkError(in, in.Err, c.transfer(in.To))
	case Reconfigure:
		c.checkError(in, in.Err, c.reconfigure(in.Change))
		c.checkIndex(in.Index, in.Err)
	case Ask:
		if want := c.ask(); in.Round != want {
			c.fail("names round %d as the next one, and that is round %d", in.Round, want)
		}
	default:
		panic(fmt.Sprintf("protocol: %T is no input", input))
	}
}

// checkError checks the result of a call. A node without a leader adds what its caller has to correct, if anything.
func (c *Checker) checkError(call any, got, want error) {
	leaderless := c.Leader == 0 && (want == raft.ErrNotLeader || want == raft.ErrNoLeader)
	overdue := c.now >= c.before.deadline+c.config.ElectionTimeout
	misused := c.damage == nil && (!belongs(&c.membership, c.self) || c.stalled() || overdue)
	if !errors.Is(got, want) || (got != want) != (leaderless && misused) {
		c.fail("answers a call of %T with the error %q, and should answer %q", call, fmt.Sprint(got), fmt.Sprint(want))
	}
}

func (c *Checker) checkIndex(index raft.Index, err error) {
	if err == nil && index != c.Last || err != nil && index != 0 {
		c.fail("names entry %d for a proposal, and its log ends at entry %d", index, c.Last)
	}
}

// leadsFreely returns why the node takes no proposals, or nil.
func (c *Checker) leadsFreely() error {
	switch {
	case c.lead == nil:
		return raft.ErrNotLeader
	case c.Transfer != 0:
		return raft.ErrTransferring
	}
	return nil
}

// propose takes a command, unless too much waits for a commit or for the disk.
func (c *Checker) propose(command []byte) error {
	const entryBytes = 64 // in memory, beside the data
	if err := c.leadsFreely(); err != nil {
		return err
	}
	waiting := c.before.slice(min(c.Commit, c.disk.stable)+1, c.Last)
	if len(waiting) > 0 && len(waiting)*entryBytes+dataBytes(waiting)+len(command) > c.config.MaxUncommittedBytes {
		return raft.ErrFull
	}
	c.Last++
	want := []raft.Entry{{Index: c.Last, Term: c.Term, Kind: raft.KindCommand, Time: c.after.clock, Data: command}}
	if !sameEntries(c.after.slice(c.Last, c.Last), want) {
		c.fail("must take a command, and it is not in entry %d", c.Last)
	}
	return nil
}

func (c *Checker) read(id uint64, by raft.Confirmation) error {
	switch {
	case c.lead != nil && by == raft.ByLease && c.useLease():
		c.expected.reads = append(c.expected.reads, raft.Read{ID: id, Index: c.Commit})
	case c.lead != nil:
		c.lead.reads = append(c.lead.reads, c.newLeaderRead(id))
	case c.Leader != 0:
		c.reads.waiting = append(c.reads.waiting, followerRead{id: id, request: c.reads.requests + 1, by: by, since: c.now})
	default:
		return raft.ErrNoLeader
	}
	return nil
}

func (c *Checker) transfer(to raft.ID) error {
	if err := c.leadsFreely(); err != nil {
		return err
	}
	target := c.lead.follower(to)
	if to == 0 {
		target = c.bestTarget()
	}
	if target == nil || target.catchUp != nil {
		return raft.ErrNotMember
	}
	c.startTransfer(target.ID)
	return nil
}

func (c *Checker) reconfigure(change raft.Change) error {
	if err := c.leadsFreely(); err != nil {
		return err
	}
	if slices.ContainsFunc(change.Add, func(m raft.Member) bool { return m.ID == 0 || len(m.Address) > math.MaxUint16 }) {
		return raft.ErrNoNode
	}
	return c.change(change)
}

func (c *Checker) ask() uint64 {
	if c.lead == nil {
		return 0
	}
	c.lead.wantsRound = true
	return c.lead.round + 1
}
