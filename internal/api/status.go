package api

import (
	"time"

	"lockd/lockfsm"
	"lockd/raft"
)

// Inspected is the status of a member, which answers an Inspect.
type Inspected struct {
	Node    raft.Status
	Time    time.Duration // cluster time as this node has applied it
	Counts  lockfsm.Counts
	Version lockfsm.Version // in force, as this node has applied it
	// Supports is the latest version that this node's binary can read.
	Supports lockfsm.Version
	Members  []Progress // from a leader: how far each member is

	// The shell fills in the fields below, because it owns the connections.
	LeaderClient, LeaderHTTP string      // where the leader serves gRPC and HTTP, as host:port; empty: not known
	Unreached                []Unreached // the members to which this node can't send

	// AccessRules is a digest of this member's access rules, which is the same on members with the same rules. It is
	// empty if the member has none. ReportOnly says that they deny nothing.
	AccessRules string
	ReportOnly  bool
	// RulesRequired says that a member without access rules serves no client, as far as this one knows.
	RulesRequired bool
	// RulesStale says that this member can't use its present rules file, so older rules are in force.
	RulesStale bool

	// GrantDelay is how long a recovered cluster still grants no lock, from Time on. Zero: no delay is running.
	GrantDelay time.Duration

	// Release is that of this member's binary, such as "0.8.0". It is empty if the binary is too old to say.
	Release  string
	Problems []Problem
	// Warnings are what else an operator should know. Unlike Problems, they are no reason to put off a restart.
	Warnings []string
}

// Problem is a reason why a member might not start again, or can't serve every client.
type Problem struct {
	Check  string // such as "data" or "configuration" (docs/operate/status.md); later releases may add others
	Detail string // for people: what is wrong, and what to do; empty: the check is not decided yet
}

// Unreached is a member that a node can't send to.
type Unreached struct {
	Member  raft.ID
	Address string // where the node tried to reach it; empty: no address of it is known
	Cause   string
}

// Progress is a leader's view of one member's log.
type Progress struct {
	Member raft.ID
	Match  raft.Index // the last entry known to be durable there and the same as the leader's; zero: none is
	Lag    uint64     // entries from there to the leader's last; if Match is zero, all in the leader's log
	Active bool       // heard from within an election timeout
	// A Learner does not vote yet. Slow: it did not catch up in the number of rounds that a learner gets.
	Learner, Slow bool
	// Supports is the latest version that the member's binary can read. Zero: the member has not told this leader yet.
	Supports lockfsm.Version
	Full     bool // its disk is full, so it stores no more entries
}
