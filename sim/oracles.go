package sim

import "lockd/sim/internal/oracle"

// Oracle names a check. Each stands for one promise that must hold in every run (sim/README.md).
type Oracle string

// The oracles.
const (
	Election     Oracle = "election-safety"     // a term has at most one leader
	Completeness Oracle = "leader-completeness" // a new leader has every entry that was committed before
	Matching     Oracle = "log-matching"        // all members apply the same entry at each index
	StateMachine Oracle = "state-machine"       // members that have applied the same entries are in the same state
	// Monotonic checks that a member's term and commit index never decrease while its process runs, and that its term
	// does not decrease across a restart.
	Monotonic Oracle = "monotonic"
	Loyalty   Oracle = "loyalty" // leader stickiness: a member that hears from a leader grants no pre-vote
	// Stability checks that a healthy leader stays the leader, unless it hands over to a member that performs better.
	Stability Oracle = "stable-leader"
	// Removal checks that if a member is told that it was removed as of some entry, the membership at that entry really
	// does not include it.
	Removal Oracle = "removal"
	// Admission checks that members with empty disks bootstrap exactly one cluster, and only when they are told to.
	// Later, a member with an empty disk may only replace a member whose disk is lost, and only one at a time.
	Admission Oracle = "admission"
	// Leasing checks leader leases: a member that has promised to elect no other leader keeps that promise, and no
	// member is elected while another leader still has a lease.
	Leasing    Oracle = "lease-safety"
	Durability Oracle = "durability" // what was reported durable is there after a restart
	Recovery   Oracle = "recovery"   // after any crash a member can read its own disk
	// Scrubbing checks that a scrub finds each corrupted file that it reads, and that the file is replaced.
	Scrubbing   Oracle = "scrub"
	Assertion   Oracle = "assertion"        // the invariants that the product itself asserts hold
	Tokens      Oracle = "token-order"      // tokens rise over all grants, in the log and as clients see them
	Exclusion   Oracle = "mutual-exclusion" // no lock is granted before its previous grant has ended
	FirstCome   Oracle = "first-come"       // the waiter that has waited longest is served first
	DeadSession Oracle = "dead-session"     // nothing is granted to a session that has ended
	// ExactlyOnce checks that every command, including a repeated one, has the same effect and the same answer as in
	// the reference model.
	ExactlyOnce Oracle = "exactly-once"
	// EarlyExpiry checks that no session expires before its TTL has passed in true time, with a tolerance for the
	// allowed clock drift.
	EarlyExpiry Oracle = "early-expiry"
	// MinimumTime checks that no lock is freed or passed on before its minimum time has passed in true time, with a
	// tolerance for the allowed clock drift.
	MinimumTime Oracle = "minimum-time"
	// Revocation checks that a revoked lock passes on only when its holder no longer believes that it holds the lock,
	// and that no maximum time ends early.
	Revocation Oracle = "revocation"
	// Ownership checks that, once access rules are required, no identity uses or changes a session or a lock without
	// the right to do so.
	Ownership    Oracle = "ownership"
	HolderLimit  Oracle = "holder-limit"  // a lock never has more holders than any holder's request allows
	Seating      Oracle = "seat"          // each holder of a semaphore has its own permit (seat), within its limit
	ReaderWriter Oracle = "reader-writer" // a lock never has shared and non-shared holders at the same time
	Overtaking   Oracle = "overtaking"    // no request is granted while an earlier one waits, whatever their shapes are
	// Starvation checks that no request is left waiting while its lock has room for it, or for long after the faults
	// have ended.
	Starvation Oracle = "starvation"
	WholeSet   Oracle = "whole-set" // a client is told that it holds a set only if it holds each of its locks
	// Watching checks that a watcher gets the events of the log in order, with none missing or repeated, and that these
	// events reproduce the state.
	Watching Oracle = "watch"
	// LockHistory checks that the history which a server reports for a lock matches the lock's latest grants in the
	// log. The history must include every grant that ended after its horizon, the entry from which it claims to be
	// complete.
	LockHistory Oracle = "lock-history"
	// Bounded checks that no entry does more work than one step allows (see lockfsm.Settings), and that the state fits
	// into the memory of every voter.
	Bounded Oracle = "bounded"
	Belief  Oracle = "belief" // no client believes that it holds a lock which the servers have taken from it
	Reply   Oracle = "reply"  // every answer to a client matches the outcome of the committed entries
	// InForce checks that the cluster version never decreases, and that no member's log contains an entry that the
	// member's binary can't read.
	InForce Oracle = "version-in-force"
	// Fencing checks that the resource accepts no lower token after a higher one, and that no update is lost.
	Fencing Oracle = "fenced-resource"
	// Linearizable checks, with the Porcupine checker, that some sequential order of all operations explains every
	// answer that the clients got.
	Linearizable Oracle = "linearizability"
	Sweep        Oracle = "token-sweep" // like Linearizable, but checked by the order of the tokens
	// TimeBound checks that members and clients act within the time that their timeouts and the run's delays allow.
	TimeBound Oracle = "time-bound"
	// Reason checks that no call, vote, session, ticket or leadership is refused, retried or given up unless something
	// in the run justifies it.
	Reason Oracle = "reason"
	Status Oracle = "status" // what members and sessions report about themselves is true
	// Encoding checks that encoded data decodes to the same value, and that a message which no correct member can have
	// sent is refused.
	Encoding  Oracle = "encoding"
	Protocol  Oracle = "protocol"    // checks nothing; exists because schedules and scripts may name it
	Undecided Oracle = "undecided"   // the checks of the history finish within their budget of search steps
	Liveness  Oracle = "liveness"    // every client is served after the faults have ended for a majority
	Exercise  Oracle = "not-vacuous" // locks were granted
	Harness   Oracle = "harness"     // the simulator itself works
)

// Guarantees is a value for Config.Judge that selects all oracles except TimeBound, Reason, Status and Encoding. It
// also turns off the extra tests of the log on spare disks (the audits and drills in sim/README.md). The omitted checks
// detect most bugs first and end the run, so while they are on, a run does not show whether a bug would also break a
// guarantee.
const Guarantees Oracle = "guarantees"

// Judges are the oracles that Config.Judge may name.
var Judges = selectableOracles()

func selectableOracles() (names []Oracle) {
	for _, name := range oracle.Selectable {
		names = append(names, Oracle(name))
	}
	return names
}

// Calibrate tests the oracles themselves, on cases that are known to be correct or incorrect. It returns an error for
// the first case that an oracle gets wrong.
func Calibrate() error { return oracle.Calibrate(casesWithClusters()...) }
