package lockfsm

import "time"

// SessionID names a session: it is the index of the entry that opened it. Zero means no session.
type SessionID uint64

// Token is a fencing token: every grant of every lock takes the next value of one counter, except that the holders of a
// shared lock all have the same token. Zero is never a token.
type Token uint64

// Sequence numbers a session's requests, from 1. Zero marks a request that is never repeated, so its answer is not
// stored.
type Sequence uint64

// Place is the ID of a waiter or a holder: the log index of its Acquire. A lock's queue is ordered by place.
type Place uint64

// Command is one of this package's command structs, such as Open or Acquire. It holds the struct itself, not a pointer.
type Command interface{ isCommand() }

// Open creates a session. If a live session was opened with the same nonce, Open returns that session, so an Open whose
// answer was lost is safe to retry. With nonce zero each Open creates a new session.
type Open struct {
	Nonce uint64
	TTL   time.Duration // MinTTL to MaxTTL
	Owner string        // describes the client to people, for example by its host and process
}

// Renew moves the deadline of each session to one full TTL after the entry's time.
type Renew struct {
	Sessions []SessionID
	// NextRevocation acknowledges revocations. It is empty, or has one element for each of Sessions. The element is one
	// more than the Number of the last Revocation that the session's client has acted on. An element of zero means that
	// the client does not understand revocations. The field needs RevocationVersion.
	NextRevocation []uint64
}

// Close ends a session. The session's locks go to the next waiters, and its own waiters leave their queues.
type Close struct {
	Session SessionID
	// Forced means that the session is closed by an operator rather than by its client. The only effect is a different
	// Cause in the events. Forced needs RevocationVersion.
	Forced bool
}

// Expire ends each listed session whose deadline is still the one that its Expiry names. If a renewal came before the
// Expire in the log, the session has a new deadline and stays alive.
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

// Special values of Acquire.Wait: don't wait for a lock that is taken, or wait without a deadline.
const (
	NoWait  time.Duration = 0
	Forever time.Duration = -1
)

// Acquire requests a lock. Locks are not reentrant: a second Acquire by the same session queues like any other.
type Acquire struct {
	Request
	Name  string
	Value []byte        // a note that is shown to people while the lock is held
	Wait  time.Duration // NoWait, Forever, or the longest wait in cluster time
	// AtLeast is the lock's minimum time: the lock stays taken for this duration after its grant, even if its holder
	// has released it or the holder's session has ended. Zero means no minimum time. Any other value needs cluster
	// version 4 (see Version.Supports).
	AtLeast time.Duration
	// AtMost is the lock's maximum time: the grant is revoked when it has lasted for this duration. Zero means no
	// maximum time. Any other value needs RevocationVersion.
	AtMost time.Duration
	// Shape is the lock mode, which says who may hold the lock at the same time. Any shape other than Exclusive needs
	// ShapeVersion.
	Shape Shape
	// Place is normally zero. The holder of a seat or of a shared lock can repeat its Acquire to ask whether it still
	// holds its grant, and then sets Place to the place of that grant. This is necessary because the machine deletes
	// the stored answer, with the place, when the client acknowledges it.
	Place Place
	// WaitLimit sets a timeout for an Acquire whose Wait is Forever. It has the same effect as that duration in Wait,
	// but is ignored when the machine compares a retry with the original request. So a retry may have a different limit
	// or none, and the limit of the first execution applies. Zero means no limit. Any other value needs
	// WaitLimitVersion.
	WaitLimit time.Duration
	// Client identifies the waiter's process, so that the waiter can be passed over while that process is away: see
	// Presence. If Client is zero, the waiter is never passed over. Like WaitLimit, Client may differ in a retry. It
	// needs PresenceVersion.
	Client ClientID
}

// Release ends the grant that has this token. Session may be zero, which is how an operator frees a lock by force. If
// no grant has the token, the Release changes nothing.
type Release struct {
	Request
	Name  string
	Token Token
	// Place identifies the grant. It is required for a shared lock, and may otherwise be zero. It needs ShapeVersion.
	Place Place
}

// Cancel takes back an earlier Acquire of the session, whatever its state: a waiter leaves its queue, a granted lock is
// released, and an Acquire that arrives only later is refused.
type Cancel struct {
	Request
	Target Sequence
}

// Withdraw takes back the Acquire at Place. The server proposes a Withdraw when the caller of an Acquire without a
// sequence number is gone. Such an Acquire can't be repeated, so nobody would ever learn its answer.
type Withdraw struct {
	Name  string
	Place Place
}

// Presence marks a client as away, or clears that mark. It affects the waiters whose Acquire has this Client and whose
// session belongs to this Identity. If the turn of such a waiter comes while the client is marked as away, the waiter
// leaves its queue with the status Canceled. The mark is cleared when the client has no waiters left. Presence needs
// PresenceVersion.
type Presence struct {
	Identity string
	Client   ClientID
	Away     bool
}

// Revoke takes the grant that has this token from its holder. The lock stays unavailable until the holder releases it,
// or until the lease that the holder had at the time of the Revoke runs out. Revoke needs RevocationVersion.
type Revoke struct {
	Name   string
	Token  Token
	By     string // who revokes, as a text for people; at most MaxOwner bytes
	Reason string // why, as a text for people; at most MaxReason bytes
	Now    bool   // pass the lock on at once, although its holder may still be working
	Place  Place  // identifies the grant, like Release.Place
}

// Stamp records the time of day at which its entry was proposed. The times of day in events and views are computed from
// the last Stamp, and nothing else depends on it. Stamp needs RevocationVersion.
type Stamp struct {
	At UnixTime
}

// Clock is a command that only brings the machine's cluster time up to the time of its entry, and does the next step of
// any work that earlier entries have left over: see "Work in steps" in the package's overview.
type Clock struct{}

// Upgrade raises the version in force to To. If the version is already that high, Upgrade does nothing. Later entries
// may be written in version To.
type Upgrade struct {
	To Version
}

// Attributed is a client's command together with its caller: see "Identities" in the package's overview. Command is an
// Open, Renew, Close, Acquire, Release, Cancel or Revoke. An Attributed needs AccessVersion.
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
