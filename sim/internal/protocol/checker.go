package protocol

import (
	"fmt"
	"time"

	"lockd/raft"
)

// Checker follows one process of a node.
type Checker struct {
	config raft.Config
	self   raft.Member
	node   *raft.Node
	err    error // the first finding

	now           time.Duration
	before, after view // the node before and after the present input
	// The rules change these as they go, and in the end the node must agree.
	standing
	membership raft.Membership
	expected   expected

	measured  measurements
	disk      disk
	election  election
	timer     timer
	promise   promise
	reads     followerReads
	incoming  *assembly   // nil: no snapshot is being received
	damage    *damagedLog // nil: the log is intact
	doubt     *doubt      // nil: the node knows its term and vote
	lead      *leadership // nil: the node does not lead
	lastKnown []raft.Member

	noCampaignUntil time.Duration // since it was told of its removal
	// acknowledged has the committed entries that others have acknowledged in the last term that the node led.
	acknowledged map[raft.Member]raft.Index
}

// standing is the part of a node's status that follows from its inputs.
type standing struct {
	Role                         raft.Role
	Term                         raft.Term
	Vote, Leader, Transfer       raft.ID
	Commit, Last, Since, Removed raft.Index
	Doubt                        bool
}

func standingOf(s *raft.Status) standing {
	return standing{s.Role, s.Term, s.Vote, s.Leader, s.Transfer, s.Commit, s.Last, s.Since, s.Removed, s.Doubt}
}

// New returns the checker of a node that was just made from this Config and state, at this time.
func New(node *raft.Node, config raft.Config, stored *raft.Stored, now time.Duration) *Checker {
	c := &Checker{config: config, self: raft.Member{ID: config.ID, Incarnation: config.Incarnation}, node: node, now: now}
	c.after = observe(node, &view{})
	c.before, c.lastKnown = c.after, node.Known()
	c.standing = standingOf(&c.after.Status)
	c.measured = measurements{pingedAt: now - config.MeasureInterval, reported: map[raft.ID][]raft.RoundTrip{}}
	c.startDisk(stored)
	c.startPromise(stored)
	c.startDamage(stored)
	c.startTimer()
	return c
}

// Check is called when the node has taken an input at a time, and was drained into out. The input is a raft.Input, one
// of the calls of this package, or Forged. After the first error the Checker is of no further use.
func (c *Checker) Check(now time.Duration, input any, out *raft.Output) error {
	elapsed := now - c.now
	c.now, c.before = now, c.after
	c.after = observe(c.node, &c.before)
	c.membership, c.measured.timeout, c.measured.electionTime = c.before.Membership, c.before.ElectionTimeout, c.before.ElectionTime
	c.expected.reset()
	c.take(input)
	if c.lead == nil {
		c.adoptLog()
	}
	c.checkStanding()
	if c.err != nil {
		return c.err // what the node must put out depends on it
	}
	c.drain(out)
	c.checkClock(elapsed)
	c.checkTimer()
	c.checkKnown(out)
	return c.err
}

func (c *Checker) fail(format string, arguments ...any) {
	if c.err == nil {
		c.err = fmt.Errorf("server %d %s", c.self.ID, fmt.Sprintf(format, arguments...))
	}
}

// Forged is a message that no correct member sends. It must change nothing.
type Forged struct{}

func (c *Checker) take(input any) {
	switch in := input.(type) {
	case raft.Receive:
		c.receive(raft.Member{ID: in.Envelope.From, Incarnation: in.Envelope.Incarnation}, in.Envelope.Message)
	case raft.Persisted:
		c.persisted(in.Sequence)
	case raft.Timeout:
		c.timeout()
	case raft.Unreachable:
		c.unreachable(in.Member)
	case raft.Closed:
		if c.Role == raft.Follower && c.Leader == in.Member {
			c.Leader = 0
			c.hurryTimer()
		}
	case raft.Room:
		c.disk.full = in.Full
	case raft.Snapshotted, Forged:
	default:
		c.call(input)
	}
}

// adoptLog takes over what the log of a follower says about the membership.
func (c *Checker) adoptLog() {
	c.Since, c.membership = c.after.Since, c.after.Membership
}

func (c *Checker) checkStanding() {
	if got := standingOf(&c.after.Status); got != c.standing {
		c.fail("goes from %+v to %+v, and should be at %+v", standingOf(&c.before.Status), got, c.standing)
	}
	if !sameMembership(&c.membership, &c.after.Membership) {
		c.fail("has the membership %v, and should have %v", c.after.Membership, c.membership)
	}
	c.checkDamage()
}

// drain checks what the node puts out.
func (c *Checker) drain(out *raft.Output) {
	holdsBatch := c.holdsBatch()
	if c.lead != nil {
		c.replicate(holdsBatch)
		c.checkFollowers()
	}
	c.serveFollowerReads()
	c.notePing()
	c.checkRecord(&out.Record, holdsBatch)
	c.checkOutput(out)
}

// checkClock checks cluster time. At a leader each input counts for one heartbeat interval at most.
func (c *Checker) checkClock(elapsed time.Duration) {
	want := c.after.snapshot.Time
	switch n := len(c.after.entries); {
	case c.before.Role == raft.Leader && c.Role == raft.Leader:
		want = c.before.clock + min(elapsed, c.config.Heartbeat)
	case c.Role == raft.Leader:
		want = c.before.clock
	case n > 0:
		want = c.after.entries[n-1].Time
	}
	if c.after.clock != want {
		c.fail("has the cluster time %v, and should have %v", c.after.clock, want)
	}
}

// timeout is the rule for a Timeout, which may come early.
func (c *Checker) timeout() {
	switch {
	case c.lead != nil:
		c.heartbeat()
	case !c.electionTimerExpired():
	case c.Doubt:
		c.queryTerms()
	case c.mayCampaign():
		c.startPreVote()
	case c.now < c.noCampaignUntil:
		c.restartTimer()
	case c.damage != nil:
		c.requestMissing()
	default:
		c.Leader = 0
		c.restartTimer()
		if !c.electable() {
			c.askMembership()
		}
	}
}

// electionTimerExpired reports whether a Timeout is that of the election timer. While reads wait, the node's deadline
// may be theirs. But then it has a leader, and gives that up when the timer expires.
func (c *Checker) electionTimerExpired() bool {
	if len(c.reads.waiting) > 0 {
		return c.after.Leader == 0
	}
	return c.now >= c.before.deadline
}
