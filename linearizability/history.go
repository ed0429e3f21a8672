package linearizability

import "time"

// History is what the clients of a lock service called, and what they were answered.
type History struct {
	// Drift and Slack say how far the service's clocks may run ahead of true time: Drift is the rate in parts per
	// million, Slack the sum of all jumps. No session may end earlier than they allow.
	Drift int64
	Slack time.Duration
	// Operations may be in any order.
	Operations []Operation
	Rules      Rules

	clockError time.Duration // how far the clock of each merged file may be from true time
	// strict: a session ends only where the history shows that it may have. See findOpenGrants.
	strict bool
}

// Rules say what a service promises, and what its history lacks. The zero value fits lockd's own histories.
type Rules struct {
	Tokens TokenScope
	// CloseProvesLife: a Close that is Done shows that the session lived when the Close was called.
	CloseProvesLife bool
	// EndsWithConnection: a session may end at any time, whatever its TTL. A refused Renew or Close shows that it did.
	EndsWithConnection bool
	// MissingRenewals: there may have been renewals that the history lacks.
	MissingRenewals bool
}

// TokenScope says over which grants the tokens of a service rise.
type TokenScope uint8

// The scopes.
const (
	GlobalTokens TokenScope = iota // over all locks
	LockTokens                     // for each lock alone
	NoTokens                       // Token and Current are zero; a Release or Check means its caller's last Acquire
)

// Operation is a call by a client and its answer. Some fields have a meaning only for the kinds named beside them.
type Operation struct {
	Kind    Kind
	Outcome Outcome
	Client  int32
	Lock    string // Acquire, Release, Check, Read, Write
	Session uint64 // Open, once answered; Renew, Close, Acquire, Release
	// Token is what an Acquire was granted, and what a Release, Check, Read or Write presents.
	Token uint64
	// Current is the token under which the lock was held when the answer was decided, or zero if the lock was free.
	// Tells is whether the answer contained it at all.
	Current uint64
	Tells   bool
	// Revision is the service's number for the state in which it decided the answer. It is zero if the service has
	// none.
	Revision uint64
	Value    uint64        // Read: the value read; Write: the value written
	Base     uint64        // Write: the value that it replaces
	TTL      time.Duration // Open; Renew, if it was granted a TTL of its own
	// AtLeast is the minimum time that an Acquire asks for: the lock stays taken for this duration after the grant,
	// also if it is released by a session, or its holder's session ends. Zero: none.
	AtLeast time.Duration
	// Seats is the limit of an Acquire that asks for a seat of a semaphore, and Shared marks one that asks for a shared
	// grant. With neither, an Acquire is exclusive. Shared also marks a Read by one of several holders of a token.
	Seats  int
	Shared bool
	// Seat is the semaphore's permit that an Acquire was granted, from 1, or the one whose resource a Read or Write
	// goes to.
	Seat int
	// Place is the holder's ID, which tells the grants of one token apart. A shared Acquire is granted it, and the
	// Release of that grant presents it. For a seat it is optional, and an exclusive grant has none.
	Place uint64

	// Call and Return number the events of the history, the call and the answer of each operation, in their order from
	// 1. No two events share a number. Return is Never if no answer came.
	Call, Return uint64
	// Called and Returned are the same events in true time. They only serve to compute the earliest time at which a
	// session may expire.
	Called, Returned time.Duration

	source *source // nil: no file's lines are known
}

// Never is the Return of an operation without an answer.
const Never = ^uint64(0)

// Kind is the operation that a client called.
type Kind uint8

// The kinds. Reads and writes go to the resource that a lock protects, all others to the lock service.
const (
	Open    Kind = iota + 1 // opens a session
	Renew                   // renews a session for its whole TTL
	Close                   // ends a session
	Acquire                 // requests a lock, and may wait for it
	Release                 // releases the lock that is held under a token
	Check                   // asks whether the lock is held under a token
	Read                    // reads the resource under a token
	Write                   // writes the resource under a token
)

// Outcome is the answer in one word.
type Outcome uint8

// The outcomes.
const (
	// Unknown means no answer, or one that says nothing. The operation may take effect at any time after its call, or
	// never.
	Unknown Outcome = iota
	Done            // succeeded; Check: the lock is held under the token
	// Refused is final: busy, timed out, stale token or unknown session; Check: the lock is not held under the token.
	Refused
	Rejected // not executed: the answer says nothing about the lock
	// Inconclusive: a Release, Close or Renew is over, and the answer does not tell whether it had an effect.
	Inconclusive
)
