package lockfsm

import "time"

// LockView is the state of a lock, and one of its grants: the oldest, unless another was asked for. The view of a free
// lock contains only the name.
type LockView struct {
	Name    string
	Token   Token // zero: free
	Session SessionID
	Owner   string // the holder's session's, or the last holder's
	Value   []byte
	Since   time.Duration // cluster time of the grant
	// Left is the time until the deadline of the holder's session, as of the last entry applied. It is never negative.
	Left time.Duration
	// Kept says that the lock is in its minimum hold time, and stays taken although its holder has given it back, or
	// its session has ended. Session is zero then, and Left is the rest of that time. A lock of a large session that
	// has ended is also shown so, until a step gives it back.
	Kept    bool
	Waiters int
	// GrantedAt is the time of day of the grant.
	GrantedAt UnixTime
	// AtMost is the maximum time of a grant that has one, until the grant is revoked or its holder is gone.
	AtMost time.Duration
	// Revocation is set if the grant was revoked and its holder may still be working. Left is then the time for which
	// the lock stays unavailable at most. The caller must not change it.
	Revocation *Revocation

	// These are zero for an exclusive lock.
	Shape   Shape
	Seat    Seat
	Place   Place
	Holders int // how many grants the lock has, including kept and revoked ones

	Identity string // that the grant belongs to; empty: its session was opened without access rules
}

// WaiterView is one waiter in a lock's queue.
type WaiterView struct {
	Place   Place
	Session SessionID
	Owner   string
	Since   time.Duration // cluster time of its Acquire
	Until   time.Duration // cluster time at which a bounded wait ends, or Forever
	Shape   Shape
}

// SessionView is the state of one session.
type SessionView struct {
	Session SessionID
	Owner   string
	TTL     time.Duration
	Left    time.Duration // as in LockView
	Held    int           // locks it holds
	Tokens  uint64        // as Result.HeldTokens
	Waiting int           // its queued Acquires

	Identity string // that the session belongs to; empty: it was opened without access rules
}

// UsageView is what one identity has, as its quota counts it.
type UsageView struct {
	Identity                 string
	Sessions, Locks, Waiters int
}

// Counts are the present sizes of the machine and totals since its first entry. The totals are part of the state.
type Counts struct {
	Sessions, Locks, Waiters, Requests int // each grant of a lock counts as a lock

	Grants   uint64 // grants made
	Releases uint64 // grants given back by Release, Cancel or Withdraw; the others ended with their sessions
	Expiries uint64 // sessions ended by Expire
	TimedOut uint64 // bounded waits that ran out
	Cancels  uint64 // Acquires taken back before their grant by Cancel or Withdraw
}
