package sim

import "lockd/sim/internal/oracle"

// Oracle names a check. Each stands for one promise that must hold in every run (sim/README.md).
type Oracle string

// The oracles.
const (
	Election     Oracle = "election-safety"     // a term has at most one leader
	Completeness Oracle = "leader-completeness" // a new leader has every entry that was committed before
	Matching     Oracle = "log-matching"        // what one member has applied at an index, every member applies there
	StateMachine Oracle = "state-machine"       // members that have applied the same entries are in the same state
	// Term and commit index of a process never fall, nor a term across a restart.
	Monotonic Oracle = "monotonic"
	Loyalty   Oracle = "loyalty" // leader stickiness: a member grants no pre-vote against a leader that it hears
	// A healthy leader keeps its post, or hands over to a member that does better.
	Stability Oracle = "stable-leader"
	// A member that was told of its removal did not belong to the cluster as of the entry that it was told of.
	Removal Oracle = "removal"
	// Empty members form one cluster, when they are told to. Later they replace only members whose disks are gone, one
	// at a time.
	Admission  Oracle = "admission"
	Leasing    Oracle = "lease-safety" // promises of leases are kept, and nobody is elected while another leader has a lease
	Durability Oracle = "durability"   // what was reported durable is there after a restart
	Recovery   Oracle = "recovery"     // after any crash a member can read its own disk
	// A scrub finds each corrupted file that it reads, and the file is replaced.
	Scrubbing   Oracle = "scrub"
	Assertion   Oracle = "assertion"        // the invariants that the product itself asserts hold
	Tokens      Oracle = "token-order"      // tokens rise over all grants, in the log and as clients see them
	Exclusion   Oracle = "mutual-exclusion" // no lock is granted before its last grant has ended
	FirstCome   Oracle = "first-come"       // the longest waiter is served first
	DeadSession Oracle = "dead-session"     // nothing is granted to a session that has ended
	// Every command does and answers what the lock model says, repeated or not.
	ExactlyOnce Oracle = "exactly-once"
	// No session expires before its TTL has passed in true time, within the drift.
	EarlyExpiry Oracle = "early-expiry"
	// No lock is free or passes on before the minimum time is over that was asked for, in true time, within the drift.
	MinimumTime Oracle = "minimum-time"
	// A revoked lock passes on only when its holder no longer counts on it, and no maximum time ends early.
	Revocation Oracle = "revocation"
	// Once access rules are required, no session or lock is used or changed by an identity without the right.
	Ownership    Oracle = "ownership"
	HolderLimit  Oracle = "holder-limit"  // a lock never has more holders than any of them allows
	Seating      Oracle = "seat"          // each holder of a semaphore has its own permit (seat), within its limit
	ReaderWriter Oracle = "reader-writer" // a shared holder is never together with one that is not shared
	Overtaking   Oracle = "overtaking"    // no request is granted while an earlier one waits, whatever their shapes are
	// No request is left waiting while its lock has room for it, or for long after the faults have ended.
	Starvation Oracle = "starvation"
	WholeSet   Oracle = "whole-set" // a client is told that it holds a set only if it holds each of its locks
	// A watcher gets the events of the log in order, none missed and none twice, and they reproduce the state.
	Watching Oracle = "watch"
	// The history of a lock has its last grants as the log has them, and all that have ended after its horizon.
	LockHistory Oracle = "lock-history"
	// No entry does more than a step of work, and the state fits into the memory of every voter.
	Bounded Oracle = "bounded"
	Belief  Oracle = "belief" // no client believes in a lock that the servers have taken from it
	Reply   Oracle = "reply"  // clients are told what the log decided, and nothing else
	// The version in force never falls, and no log holds what its member's binary can't read.
	InForce Oracle = "version-in-force"
	// The resource accepts no lower token after a higher one, and no update is lost.
	Fencing Oracle = "fenced-resource"
	// One order of all operations explains every answer that clients got (porcupine).
	Linearizable Oracle = "linearizability"
	Sweep        Oracle = "token-sweep" // the same, by the order of tokens
	// Members and clients act within the time that the run's own delays and their timeouts allow.
	TimeBound Oracle = "time-bound"
	// Nothing is refused, repeated or given up without a reason: no call, vote, session, ticket or leadership.
	Reason Oracle = "reason"
	Status Oracle = "status" // what members and sessions report about themselves is true
	// What is encoded is decoded unchanged, and what no correct member can have sent is refused.
	Encoding  Oracle = "encoding"
	Protocol  Oracle = "protocol"    // accepted for schedules and scripts that name it; it checks nothing
	Undecided Oracle = "undecided"   // the checks of the history ended within their steps
	Liveness  Oracle = "liveness"    // after the healing every client is served
	Exercise  Oracle = "not-vacuous" // locks were granted
	Harness   Oracle = "harness"     // the simulator itself works
)

// Guarantees stands in Config.Judge for all oracles but those of time, reasons, status and encoding, and leaves out the
// audits and drills of the disk. These notice most bugs first, and so hide whether a bug breaks a guarantee.
const Guarantees Oracle = "guarantees"

// Judges are the oracles that Config.Judge may name.
var Judges = selectableOracles()

func selectableOracles() (names []Oracle) {
	for _, name := range oracle.Selectable {
		names = append(names, Oracle(name))
	}
	return names
}

// Calibrate tests the oracles, and returns the first mistake of one of them.
func Calibrate() error { return oracle.Calibrate(casesWithClusters()...) }
