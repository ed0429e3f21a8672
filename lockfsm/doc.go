// Package lockfsm is the state machine of the lock service: sessions, exclusive and shared locks, semaphores,
// first-come queues and fencing tokens. Every replica applies the same log entries, so every replica reaches the same
// state and gives the same answers.
//
// The package is pure. It has no clock and no goroutine, and log entries are its only input. Time is the cluster time
// that each entry carries; cluster time never falls along the log. Apply steps a Machine by an entry with a command,
// Advance by an entry without one. Both report in an Applied what the entry did. Queries may be made between entries.
//
// # Sessions
//
// A session holds locks and waits for locks. Open creates a session with a TTL. Renew sets its deadline to one full TTL
// after the entry's time. A session ends in two ways only:
//
//   - by Close, or
//   - by an Expire that names the deadline which the leader saw pass. The Expire does nothing if a renewal came before
//     it in the log, because the renewal moved the deadline. It also does nothing if the entry's time is before the
//     deadline.
//
// Passing time alone ends no session. A Renew after the deadline but before any Expire keeps the session: a lease may
// last longer than asked, never shorter.
//
// A session is dead from the entry that ends it. Its waiters leave their queues with UnknownSession, its stored
// answers are deleted, and its locks go to the next waiters, except those that are kept (see Minimum times). No lock is
// granted to a session which the same entry ends. A large session takes several entries (see Work in steps).
//
// The index of the entry that opened a session is the session's ID. An Open that is repeated with the same nonce
// returns the same session as long as that lives. It does not renew the session.
//
// # Locks and tokens
//
// An exclusive lock is held under one grant at a time, and each grant has a token. One counter for the whole machine
// issues the tokens, so they rise strictly over all locks for ever. A free lock therefore needs no state and is
// deleted: the next holder of a lock with that name still gets a higher token than every holder before.
//
//	Token   0 │ generation 10 bits │ number 53 bits
//
// The generation is zero until a cluster is recovered from a lost majority or a backup. The recovered state does not
// tell which tokens were granted after its last entry. So the new machine starts empty, in an epoch above every epoch
// known to the old one (epoch.go). Tokens and log indexes both belong to the new generation, so no token, session or
// place of the old cluster is issued again. Clients of the old cluster find their sessions unknown and their tokens
// stale. The epoch does not depend on what the old machine held, nor on whether its last entries were committed.
//
// A free lock is granted at once. If the lock is held, an Acquire with NoWait is answered with Busy, and any other
// Acquire joins the end of the queue. Locks are not reentrant: a second Acquire by the holder's session queues as well,
// because two threads of one process must exclude each other too.
//
// A waiter is identified by its place, the index of its Acquire, and places order the queue. The entry that ends a
// grant also makes the next one: exactly one waiter is woken, and no other Acquire can get in between. A bounded wait
// ends with the first entry whose time has reached the waiter's deadline, before that entry's own command is executed.
// So an entry never grants a lock to a waiter whose time is up.
//
// A waiter that names its client is passed over if a Presence has marked that client as away when its turn comes: it
// leaves the queue, and the lock goes to the next one (presence.go). This is the only exception to the order.
//
// A grant is held, revoked or kept. grant.go has the table of all transitions between these states.
//
// # Semaphores and shared locks
//
// A lock has no shape of its own: each Acquire brings one. It is granted when nobody waits before it, and
//
//   - the lock is free; or
//   - it and all holders are shared; or
//   - it and all holders have asked for seats, and the holders are fewer than the seats of each of these requests.
//
// Kept and revoked grants count as holders. There is one queue, so a reader behind a waiting writer waits. Any
// departure, from the holders or from the queue, may let waiters in (admission.go). One entry admits 1,024 at most.
//
// The holder of a semaphore gets the lowest free seat and a new token, so the tokens of each seat rise. The first
// holder of a shared lock gets a new token, and all that join it before the lock is free again get the same. Such a
// token does not identify a grant, so a Release or a Revoke needs the grant's place as well. Minimum times, maximum
// times, revocations and identities belong to each grant by itself.
//
// # Releasing
//
// Release ends the grant that has the given token, or nothing. The name must be that of the lock held under the token;
// a caller that confuses two locks gets WrongName. If the request names a session, that session must live, but it need
// not be the holder's: a process may hand token and release over to another one (but see Identities). The
// session only serves to find the stored answer when the request is repeated.
//
// Cancel takes back an Acquire whose outcome the caller need not know. A waiter leaves its queue, a grant that still
// lasts ends, and an Acquire that arrives only later is refused. If the Acquire is already over, Cancel changes nothing
// and answers OK. Withdraw does the same for an Acquire without a sequence number, which it finds by its place.
//
// # Minimum times
//
// An Acquire may ask for a minimum time, AtLeast, which counts from its grant. If the holder releases the lock earlier,
// or its session ends, the lock is kept: no session holds it any more, and it stays taken under its token. So a
// scheduled job runs once, even if it ends before the slowest machine's clock starts it, or if its machine dies. The
// first entry whose time has reached the end of the minimum time frees the lock or hands it to the next waiter. This
// happens before the entry's own command is executed, and after the waits that end with the same entry. Only a command
// that ends sessions comes first: no lock passes to a session that the same entry ends.
//
// A session that releases a kept lock gets StaleToken, as it would for a lock without a minimum time. Three commands
// end a grant at once, whatever its minimum time: a Release without a session, by which an operator frees a lock; and
// Cancel and Withdraw, because the caller never learned of the grant and has not begun its work. If the holder has
// released the lock, though, Cancel changes nothing.
//
// The machine of a recovered cluster starts empty, so minimum times end with a recovery like everything else.
//
// # Revocation
//
// Revoke takes a grant from a holder that may still be working. The grant no longer counts for its session, but the
// lock stays unavailable until one of these happens:
//
//   - the holder's session releases the lock, cancels its Acquire, or ends;
//   - the deadline passes that the session had at the Revoke, and with it every lease that was promised until then;
//   - a Release without a session, or a Revoke with Now, frees the lock by force.
//
// No later answer extends the lease of that grant. The session keeps a notice of the revocation, and each renewal says
// whether its client understands notices. If so, the answer has the notices, again and again until a renewal
// acknowledges them, and the client ends those locks before it extends its lease for the others. If not, the answer is
// UnknownSession and the deadline stays: such a client loses all its locks, and the session expires. A holder that
// gives the lock back before it was told needs no notice.
//
// A revoked grant has no minimum time, and a kept lock that is revoked is freed at once. An Acquire may ask for a
// maximum time, AtMost, which counts from its grant. Its end is a revocation like any other.
//
// # Identities
//
// A leader with access rules proposes each command of a client as an Attributed, with its Caller. A session belongs to
// the identity that has opened it, and so do its nonce, its waiters and its locks, also while they are revoked or kept.
// The machine objects if another identity names the session or releases such a lock, and if a new session, lock or
// waiter would exceed the caller's Quota. Unless the caller has waived the objection, the answer is Denied.
//
// The leader could not decide this before it proposes. Sessions and tokens are predictable, so a command may name one
// that an entry just ahead of it in the log creates. For a session that it knows to be the caller's, it writes
// Caller.OfSession in place of the identity.
//
// A session that was opened without an identity belongs to nobody until it ends, and every caller may use it. A command
// that is not attributed may use every session. After RequireRules such commands are denied instead, so a leader
// without rules changes nothing for its clients, even before it has applied that entry.
//
// # Exactly once
//
// A request with a session and a sequence number is executed once. If it is repeated, it gets its first answer again:
// the status, token, place and revision of the original decision, refusals such as Busy included. An Acquire that waits
// keeps its place, and its answer becomes the grant, or the reason why there was none. Current and Last describe the
// state after the present entry, so a repeated answer never names an outdated holder. The grant in a repeated answer
// may be over, also through a Cancel; Token then differs from Current. Current is therefore zero if the lock is
// only kept for the grant's minimum time, and so it is in the answer SequenceForgotten.
//
// The machine stores a fingerprint of each request. Another command under the same number is refused with
// SequenceReused. Some refusals are not stored. What Validate refuses is refused again each time, and so is
// UnknownSession, because session IDs are never reused. Unsupported is answered by a server without asking the machine,
// so a late duplicate may still be executed: a client that gives up must acknowledge the number or cancel it.
//
// If a session has no room for another answer, an Acquire is refused with TooManyRequests, and so is every later copy
// of it. To try again, the client takes a new number or acknowledges more. A Release or Cancel is executed without
// storing its answer, so a repeated Release may get StaleToken. Before version 6 all three were refused, and a late
// duplicate could be executed.
//
// Each request carries the highest number up to which its client has received all answers. This mark only rises, even
// if the request itself is refused. Answers up to the mark are deleted, and a new request with such a number is refused
// with SequenceForgotten. An Acquire that still waits has no answer yet and stays until it is settled. A session has at
// most MaxRequests stored requests. A request with sequence number zero is never repeated. Without a session, which
// only a Release may lack, the number has no meaning.
//
// # Work in steps
//
// From version 6 on, one entry ends about a thousand waits or grants at most (ending.go), and only a few unless it is a
// Close, an Expire or a Clock; a hand-over also removes the dead waiters at the head of its queue, up to MaxWaiters.
// NextEnd then tells the leader to propose Clocks until the rest is done. In the meantime,
// a lock whose holder's session has ended is free for every command and for Current, and no lock is granted to a waiter
// whose session has ended or whose time is up. So the steps show only in the views, and in that a waiter is answered,
// a maximum time ends, or a kept or revoked lock passes on, some entries later than said above. The exception is a
// seat or a shared grant of an ended session, which may stay taken until its step.
//
// # Events
//
// Applied.Events tells what an entry has done to locks and queues, and why (event.go). An Acquire is queued, and then
// leaves the queue or is granted; or it is granted at once. A grant ends once, and may be revoked before. If its lock
// is kept, it is freed later. Refused and repeated commands have no events of their own. Present describes the state in
// the same form.
//
// Events have times of day, which count from the last Stamp in the log. So every replica, and every replay of the log,
// gives an event the same time. Nothing is decided by it.
//
// # Versions
//
// Every command and every snapshot begins with the version of its encoding (version.go). The state contains the version
// in force. It starts with Oldest and rises by Upgrade, and no command of a later version is applied. So a log contains
// nothing that an older binary cannot read until every member runs a binary that can. A binary that reads a later
// version all the same, after a downgrade for example, gets a VersionError that says what to install. A command has the
// same effect in every version: a request that is repeated after an Upgrade gets its first answer. A recovered cluster
// starts with the version that was in force in the lost one.
//
// # Cost
//
// The state is kept in sorted trees (tree.go). A command costs O(log n) in the number of sessions, locks and waiters,
// and as much again for each session that it ends and each waiter that it settles. A hand-over among ten thousand
// waiters costs as much as one among ten. Snapshot is O(1) and returns an immutable value; the machine then copies the
// tree nodes that it writes to. The limits in limit.go bound the state, and the size of a log entry bounds the length
// of a Renew or an Expire.
//
// # Invariants
//
// Cheap invariants are asserted at every step, and a broken one panics: indexes and tokens rise, time does not fall,
// and a lock is only granted while it has room and only to a live session. Check verifies all others: no lock with
// waiters is free, every holder's and waiter's session lives or is ending, a lock without a holder has a minimum time,
// no two locks are held under one token, and all counts and indexes agree. Restore calls Check. Digest covers
// every entry and what it decided, so replicas that differ in a decision differ in their digest.
//
// # What is absent
//
// Sets of locks, which are taken one after the other; upgrades of a shared grant; rights on names. The server decides
// whether a command may be proposed and by whom, and who gets the answer and the events.
package lockfsm
