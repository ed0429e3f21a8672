package lockfsm

import "time"

// Status is the outcome of a command. The numbers are stored in snapshots and never change.
type Status uint8

// Statuses up to Waiting are successes. All others are refusals, which change nothing but the session's acknowledged
// mark.
const (
	OK      Status = 1 // opened, renewed, granted, released, canceled
	Waiting Status = 2 // queued: the answer comes with a later entry

	Busy              Status = 10 // the lock is held, and the Acquire had NoWait
	TimedOut          Status = 11 // the caller's bounded wait ran out
	Canceled          Status = 12 // a Cancel came before the grant, or the waiter was passed over
	UnknownSession    Status = 13 // never opened, closed, or expired
	StaleToken        Status = 14 // of an older grant: its holder lost or released the lock
	FutureToken       Status = 15 // no grant had this token yet
	ZeroToken         Status = 16
	WrongName         Status = 17 // the token is that of another lock's holder, or the target of a Cancel is no Acquire
	SequenceReused    Status = 18 // the sequence number was used for another command
	SequenceForgotten Status = 19 // the client has acknowledged the answer to this number
	InvalidName       Status = 20
	InvalidValue      Status = 21
	InvalidOwner      Status = 22
	InvalidTTL        Status = 23
	InvalidWait       Status = 24
	TooManySessions   Status = 25
	TooManyLocks      Status = 26
	TooManyWaiters    Status = 27
	TooManyRequests   Status = 28 // one session has too many unacknowledged requests
	InvalidAtLeast    Status = 29
	// Unsupported is the refusal of a server, before the log: not every member is known to run a binary that can do
	// what the command asks for. A member runs an older one, or has not been heard from since the cluster was
	// bootstrapped or upgraded. The command was not executed, and its number is not used up.
	Unsupported Status = 30

	InvalidAtMost Status = 31
	InvalidReason Status = 32
	// NotRenewed answers a renewal that understands revocations, if its session has more of them than one answer holds.
	// The client acts on those that it was told, and renews again at once.
	NotRenewed Status = 33
	// Denied says that one of Applied.Objections stands. The answer is not stored, and the request's number is not used
	// up. No client is ever sent this status: older ones would not know it.
	Denied Status = 34
	// SharedToken refuses a Release or a Revoke that has the token of a shared lock, and no place. Like Denied, it is
	// not stored, and a server says it in other words.
	SharedToken  Status = 35
	InvalidSeats Status = 36
)

// Result is the answer to a command.
type Result struct {
	Status  Status
	Seat    Seat          // Acquire: that of its grant of a semaphore; else zero
	Session SessionID     // Open: the session; else the request's own
	TTL     time.Duration // Open: as granted
	Token   Token         // Acquire: the grant's own; else zero
	// Current is the token under which the lock is held after the entry. It is zero if the lock is free or the command
	// is about no lock. It is also zero in the answer to a repeated Acquire if no session holds the lock any more, and
	// the lock is kept for its minimum time, or if the grant was revoked. Last is the highest token ever granted.
	//
	// Of several grants, Current has the token of the Acquire's own while that is held. Otherwise it has the token of
	// the oldest, or zero where that could be taken for the Acquire's own.
	Current  Token
	Last     Token
	Place    Place  // Acquire: its place in the log, if it was queued or granted; else zero
	Revision uint64 // index of the entry that decided
	// HeldTokens is set by a renewal: the sum of the tokens under which the session holds locks, so with one lock it is
	// that lock's token. A shared grant counts as 2^63 plus its place instead. HeldKnown tells whether the answer
	// contains the sum. Other answers do not, nor do those of servers of an earlier version.
	HeldTokens uint64
	HeldKnown  bool
	// Notices is set by a server in the answer to a renewal, if the session has revocations that its client has not
	// acknowledged. The client must end those locks before it extends its lease. The answer to a repeated Acquire has
	// only those of its own lock, which the client must not acknowledge.
	Notices *Notices
}

// Settled is the answer to an Acquire that had waited.
type Settled struct {
	Place  Place
	Result Result
}

// Renewal is the answer to a Renew for one session.
type Renewal struct {
	Session SessionID
	Status  Status // OK, UnknownSession, NotRenewed or Denied
}

// Applied is what one entry did. The next Apply reuses its slices.
type Applied struct {
	Result   Result
	Renewals []Renewal   // of a Renew, in its order
	Settled  []Settled   // in the order in which they were decided
	Ended    []SessionID // sessions that the entry ended
	Events   []Event     // in the order in which they have happened
	Work     int         // how many waits, grants and answers of ended sessions the entry has ended, and waiters admitted

	Objections Objections // to the command, or to some session of a Renew; also those that its caller has waived
}
