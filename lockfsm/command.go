package lockfsm

import "time"

// SessionID names a session: it is the index of the entry that opened it. Zero names none.
type SessionID uint64

// Token is a fencing token: every grant of every lock takes the next one, except that the holders of a shared lock have
// the same. Zero is never a token.
type Token uint64

// Sequence numbers a session's requests, from 1. Zero marks a request that is never repeated, so its answer is not
// stored.
type Sequence uint64

// Place is the ID of a waiter or a holder: the log index of its Acquire. It also orders the queue.
type Place uint64

// Command is one of the structs below, by value.
type Command interface{ isCommand() }

// Open creates a session. If a live session was opened with the same nonce, Open returns that session, so an Open whose
// answer was lost is safe to retry. With nonce zero each Open creates a new session.
type Open struct {
	Nonce uint64
	TTL   time.Duration // MinTTL to MaxTTL
	Owner string        // for people: host and process, say
}

// Renew moves the deadline of each session to one full TTL after the entry's time.
type Renew struct {
	Sessions []SessionID
	// NextRevocation is empty, or has an element for each session: the Number of the last Revocation that its client
	// has acted on, plus one. Zero says that the client does not understand revocations. It needs RevocationVersion.
	NextRevocation []uint64
}

// Close ends a session: its locks go to the next waiters, its own waiters leave their queues.
type Close struct {
	Session SessionID
	// Forced says that an operator closes the session, not its client. That only changes the Cause of the events. It
	// needs RevocationVersion.
	Forced bool
}

// Expire ends the sessions whose deadline is still the one named. A renewal that came before it in the log has moved
// the deadline, and the session lives on.
type Expire struct {
	Sessions []Expiry
}

// Expiry names a session and the deadline that the leader saw pass.
type Expiry struct {
	Session  SessionID
	Deadline time.Duration // cluster time
}

// Request makes a command exactly-once: a repeated (Session, Sequence) gets its first answer again.
type Request struct {
	Session  SessionID
	Sequence Sequence
	// Acknowledged is the highest number up to which the client has received all answers. The machine deletes those
	// answers.
	Acknowledged Sequence
}

// How long an Acquire waits.
const (
	NoWait  time.Duration = 0
	Forever time.Duration = -1
)

// Acquire requests a lock. Locks are not reentrant: a second Acquire by the same session queues like any other.
type Acquire struct {
	Request
	Name  string
	Value []byte        // for people: shown with the lock while it is held
	Wait  time.Duration // NoWait, Forever, or the longest wait in cluster time
	// AtLeast is the lock's minimum time: it stays taken for this duration after its grant, even if its holder has
	// given it back or is gone. Zero: there is none. It needs a version in force that Supports it.
	AtLeast time.Duration
	// AtMost is the lock's maximum time: the grant is revoked when it has lasted for this duration. Zero: there is
	// none. It needs RevocationVersion.
	AtMost time.Duration
	// Shape is the lock mode, which says who may hold the lock at the same time. Any but Exclusive needs ShapeVersion.
	Shape Shape
	// Place is zero, except in the repetition by which the holder of a seat or of a shared lock asks whether it still
	// holds that. The machine has forgotten the place of an Acquire whose answer is acknowledged.
	Place Place
	// WaitLimit bounds a Wait of Forever, as that duration in Wait would. But it is no part of the request's identity:
	// a repetition may have another limit or none, and only the first execution counts. Zero: there is none. It needs
	// WaitLimitVersion.
	WaitLimit time.Duration
	// Client lets the waiter be passed over while that client is away: see Presence. Zero: it keeps its place. It is no
	// part of the request's identity, and needs PresenceVersion.
	Client ClientID
}

// Release ends the grant that has this token. Session may be zero. A token that no lock is held under changes
// nothing.
type Release struct {
	Request
	Name  string
	Token Token
	Place Place // of the grant; it may be zero unless the token is shared. It needs ShapeVersion
}

// Cancel takes back an earlier Acquire of the session, whatever its state: a waiter leaves its queue, a granted lock is
// released, and an Acquire that arrives only later is refused.
type Cancel struct {
	Request
	Target Sequence
}

// Withdraw takes back the Acquire at Place. The server proposes it when the caller is gone and the Acquire has no
// sequence number under which it could be repeated.
type Withdraw struct {
	Name  string
	Place Place
}

// Presence marks a client as away, or clears that mark. It concerns the waiters that name the client, in sessions of
// the identity. Each of them whose turn comes during the mark leaves its queue with Canceled. The mark ends with the
// client's last waiter. It needs PresenceVersion.
type Presence struct {
	Identity string
	Client   ClientID
	Away     bool
}

// Revoke takes the grant that has this token from its holder. The lock stays unavailable until the holder has given it
// back, or the lease that it was promised has run out. It needs RevocationVersion.
type Revoke struct {
	Name   string
	Token  Token
	By     string // for people: who revokes, at most MaxOwner bytes
	Reason string // for people: at most MaxReason bytes
	Now    bool   // pass the lock on at once, although its holder may still be working
	Place  Place  // as in Release
}

// Stamp tells the time of day at its entry. Events are dated from the last Stamp, and nothing else depends on it. It
// needs RevocationVersion.
type Stamp struct {
	At UnixTime
}

// Clock carries the entry's time, and takes the next step of the work that earlier entries have left.
type Clock struct{}

// Upgrade raises the version in force to To, if it is lower. Later entries may be written in that version.
type Upgrade struct {
	To Version
}

// Attributed is a client's command together with its caller: see "Identities" in the package's overview. Command is an
// Open, Renew, Close, Acquire, Release, Cancel or Revoke. It needs AccessVersion.
type Attributed struct {
	By      Caller
	Command Command
}

// RequireRules records whether members need access rules to serve clients. It needs AccessVersion.
type RequireRules struct {
	Required bool
}

func (Open) isCommand()     {}
func (Renew) isCommand()    {}
func (Close) isCommand()    {}
func (Expire) isCommand()   {}
func (Acquire) isCommand()  {}
func (Release) isCommand()  {}
func (Cancel) isCommand()   {}
func (Withdraw) isCommand() {}
func (Presence) isCommand() {}
func (Revoke) isCommand()   {}
func (Stamp) isCommand()    {}
func (Clock) isCommand()    {}
func (Upgrade) isCommand()  {}

func (Attributed) isCommand()   {}
func (RequireRules) isCommand() {}
