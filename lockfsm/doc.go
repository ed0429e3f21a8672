// Package lockfsm is the state machine of the lock service: sessions, exclusive and shared locks, semaphores,
// first-come queues and fencing tokens. Every replica applies the same log entries, so every replica reaches the same
// state and gives the same answers.
//
// The package is pure. It has no clock and no goroutine, and log entries are its only input. Every entry carries a
// cluster time, which is a timestamp from the leader that never decreases along the log. The package measures all
// deadlines and durations in cluster time.
//
// Machine.Apply applies an entry that contains a command, and Machine.Advance applies an entry without a command. Both
// methods report the effects of the entry in an Applied. The caller may query the Machine between entries.
//
// # Sessions
//
// A session holds locks and waits for locks. Open creates a session with a TTL. Renew sets the session's deadline to
// one full TTL after the entry's time. A session ends in three ways only:
//
//   - by Close,
//   - with the release of its last lock, if a Detach has made it outlive its process (detach.go), or
//   - by Expire, which the leader proposes when it sees that the session's deadline has passed. The Expire names that
//     deadline. If a renewal came before the Expire in the log, the session has a new deadline, and the Expire does
//     nothing. It also does nothing if the entry's time is before the deadline.
//
// The passing of time alone never ends a session. If a Renew arrives after the deadline but before any Expire, the
// session is renewed. So a lease may last longer than the client asked for, but never shorter.
//
// When an entry ends a session, the session's waiters leave their queues with the status UnknownSession, and the
// answers stored for its requests are deleted (see Exactly once). Its locks go to the next waiters, except for locks
// whose Acquire asked that they stay taken for a minimum time (see Minimum times). An entry that ends a session never
// grants a lock to that session. If the session has many locks or waiters, the cleanup is spread over several entries
// (see Work in steps).
//
// The index of the entry that opened a session is the session's ID. An Open may carry a nonce, a number that the client
// chooses to identify its retries. If a client repeats an Open with the same nonce while the session is still alive,
// the Open returns that session and does not renew it.
//
// # Locks and tokens
//
// An exclusive lock is held under one grant at a time, and each grant has a token. One counter for the whole machine
// issues the tokens, so they rise strictly over all locks for ever. A free lock therefore needs no state and is
// deleted: the next holder of a lock with that name still gets a higher token than every holder before.
//
//	Token   0 │ generation 10 bits │ number 53 bits
//
// The generation in a token is zero until the cluster is recovered, either after the loss of a majority or from a
// backup. The old cluster may have granted tokens after the last entry that survived, and the recovery can't know those
// tokens. So the new machine starts empty, and counts its tokens up from a value in a later generation. That starting
// value is its epoch (epoch.go). Both the tokens and the log indexes of the new machine are in the new generation, so
// the machine never reissues a token, a session ID or a waiter's ID (its place, see below) of the old cluster. If
// clients of the old cluster return, their sessions are unknown and their tokens are stale. The choice of the epoch
// does not depend on which locks the old machine held, or on whether its last entries were committed.
//
// Tokens are not consecutive. From cluster version 12 on, each Stamp command raises the counter to a floor that follows
// the leader's wall clock, so that tokens also rise in a cluster that has forgotten its last ones (floor.go).
//
// A free lock is granted at once. If the lock is held, an Acquire with NoWait is answered with Busy, and any other
// Acquire joins the end of the queue. Locks are not reentrant: a second Acquire by the holder's session queues as well,
// because two threads of one process must exclude each other too.
//
// A waiter is identified by its place, which is the log index of its Acquire. The queue is ordered by place. The entry
// that ends a grant also grants the lock to the next waiter, so exactly one waiter is woken, and no other Acquire can
// get in between.
//
// A bounded wait is a wait with a deadline. It times out in the first entry whose time has reached the deadline, before
// that entry's own command is executed. So an entry never grants a lock to a waiter whose deadline has passed.
//
// An Acquire may carry the ID of its client process, and the leader proposes a Presence command to mark a client that
// has disconnected as away. If a waiter's turn comes while its client is away, the waiter is passed over: it leaves the
// queue, and the lock goes to the next waiter (presence.go). This is the only exception to the order of the queue.
//
// A grant is in one of three states: held; revoked, that is, taken from a holder that may still be working (see
// Revocation); or kept, that is, without a holder but still blocking the lock (see Minimum times). grant.go has the
// table of all transitions between these states.
//
// # Semaphores and shared locks
//
// The lock mode is called the shape. It is a property of each Acquire and not of the lock. An Acquire asks for an
// exclusive lock, for a shared lock, or for one seat (permit) of a semaphore with a given number of seats. The Acquire
// is granted when no waiter is ahead of it, and
//
//   - the lock is free; or
//   - the Acquire and all holders have asked for a shared lock; or
//   - the Acquire and all holders have asked for a semaphore, and there are fewer holders than the smallest number of
//     seats that any of these requests has specified.
//
// Kept and revoked grants count as holders. All shapes share one queue, so a reader that arrives after a waiting writer
// must wait too. Whenever a holder or a waiter leaves, further waiters may become eligible, and are then granted the
// lock (admission.go). One entry grants locks to at most 1,024 such waiters.
//
// The holder of a semaphore gets the lowest free seat and a new token, so the tokens of each seat rise. The first
// holder of a shared lock gets a new token. All holders that join before the lock is free again get that same token. A
// shared token therefore does not identify one grant, so a Release or a Revoke must also name the grant's place (the
// log index of its Acquire). If a lock has several grants, each grant has its own minimum time, maximum time,
// revocation and identity.
//
// # Releasing
//
// Release ends the grant that has the given token. If no grant has that token, Release changes nothing. If the token
// belongs to another lock than the one that the Release names, the answer is WrongName.
//
// If a Release names a session, that session must be alive. It need not be the holder's session, so one process may
// pass its token to another process, which then releases the lock (but see Identities). The machine uses the session
// only to find the stored answer if the Release is repeated.
//
// Cancel undoes an Acquire, and the caller need not know what has become of that Acquire. If the Acquire is waiting, it
// leaves its queue. If it holds the lock, the grant ends. If it has not arrived yet, it is refused when it arrives. If
// it was refused or its grant has already ended, Cancel changes nothing and answers OK. If the client has already
// acknowledged the Acquire's final answer (see Exactly once), Cancel undoes nothing and answers SequenceForgotten.
// Withdraw undoes an Acquire that has no sequence number, and identifies that Acquire by its log index.
//
// # Minimum times
//
// An Acquire may ask for a minimum time, AtLeast, which counts from its grant. If the holder releases the lock or its
// session ends before that time is over, the lock is kept: no session holds it any more, but it stays taken under its
// token. This makes a job that is scheduled on several hosts run only once. Without a minimum time, the lock would be
// free as soon as the job finishes or its session ends, and a host with a slower clock could then start the same job
// again.
//
// The first entry whose time has reached the end of the minimum time frees the lock, or grants it to the next waiter.
// Such an entry first times out the waiters whose deadline has passed, then ends the minimum time, and then executes
// its own command. The exception is a Close or an Expire, which is executed before the minimum time ends, so that the
// lock is not granted to a session that the same entry ends.
//
// If a session releases a lock that is already kept, it gets StaleToken, just as if the lock had been freed. Three
// commands end a grant at once, whatever its minimum time. One is a Release without a session, which is how an operator
// frees a lock. The other two are Cancel and Withdraw, because their caller never learned of the grant and has not
// begun its work. However, if the holder has already released the lock, a Cancel changes nothing, and the lock stays
// kept.
//
// The machine of a recovered cluster starts empty, so minimum times end with a recovery like everything else.
//
// # Revocation
//
// Revoke takes a grant from a holder that may still be working. The lock is no longer among the locks that the session
// holds, but it stays unavailable until one of these happens:
//
//   - the holder's session releases the lock, cancels its Acquire, or ends;
//   - the session's deadline, as it stood at the time of the Revoke, passes; by then every lease that the holder was
//     promised before the Revoke has run out;
//   - a Release without a session, or a Revoke with Now, frees the lock by force.
//
// A later renewal must not extend the holder's lease on the revoked lock. So the machine stores a notice of the
// revocation in the session, and each renewal says whether the client understands notices. If the client understands
// them, every answer to a renewal carries the notices, until a renewal acknowledges them. The client gives up the
// revoked locks before it extends its lease on its other locks. If the client does not understand notices, the renewal
// is answered with UnknownSession and does not move the deadline. Such a client loses all its locks, and its session
// expires. If the holder releases a revoked lock before it has received the notice, the notice is deleted.
//
// A revocation cancels the grant's minimum time (AtLeast). If a lock has no holder and is only kept for that time, a
// Revoke frees it at once. An Acquire may ask for a maximum time, AtMost, which counts from its grant. When the maximum
// time is over, the grant is revoked, just as by a Revoke.
//
// # Identities
//
// A leader that has access rules wraps each command of a client in an Attributed, whose Caller has the client's
// identity. A session belongs to the identity that opened it. The session's nonce, its waiters and its locks, including
// locks that are revoked or stay taken after their release, belong to that identity too. The machine raises an
// objection if a command names a session of another identity, if it releases a lock of another identity, or if a new
// session, lock or waiter would exceed the caller's Quota. The command is then answered with Denied, unless
// Caller.Waived contains that objection.
//
// The machine makes these checks because the leader can't make them reliably before it proposes the command. Session
// IDs and tokens are predictable, so a command may name a session or a token that will only be created by an entry
// which the leader has not applied yet. If the leader already knows that the command's session belongs to the caller,
// it sets Caller.OfSession instead of writing the identity into the log.
//
// A session that was opened without an identity belongs to nobody until it ends, and every caller may use it. A command
// that is not wrapped in an Attributed may use every session. But once a RequireRules command has made access rules
// mandatory, a client's command is denied unless it is wrapped. So if a member without access rules becomes the leader,
// the commands that it proposes for clients have no effect, even if it has not yet applied the RequireRules entry.
//
// # Exactly once
//
// A request with a session and a sequence number is executed once. If it is repeated, it gets its first answer again:
// the status, token, place and revision of the original decision, refusals such as Busy included. If a waiting Acquire
// is repeated, it keeps its place in the queue. When the wait ends, the stored answer is replaced by the grant, or by
// the reason why the lock was not granted.
//
// Result.Current and Result.Last are not stored. They always describe the state after the present entry, so a repeated
// answer never names an outdated holder. A repeated answer may report a grant that has since ended, for example by a
// Cancel. The client detects that because Result.Token differs from Result.Current. If the lock is still taken under
// that token, but only because the grant is revoked or kept (blocking the lock without a holder until its minimum time
// is over), Current is zero, so that the two fields differ in this case too. An answer with the status
// SequenceForgotten also has a Current of zero if the lock is kept or revoked.
//
// The machine stores a fingerprint of each request. If a different command arrives with the same sequence number, it is
// refused with SequenceReused.
//
// Some refusals are not stored. A command that Validate refuses is refused again on each retry. A command that got
// UnknownSession is also refused again, because session IDs are never reused. The status Unsupported comes from a
// server, without the machine seeing the request, so a late duplicate of that request may still be executed. A client
// that gives up after Unsupported must therefore acknowledge the sequence number, or cancel the request.
//
// If a session already stores MaxRequests answers, an Acquire is refused with TooManyRequests, and so is every later
// duplicate of that Acquire. To try again, the client uses a new sequence number, or acknowledges more answers. A
// Release or Cancel in such a session is executed, but its answer is not stored, so a repeated Release may get
// StaleToken. In cluster versions before 6, Acquire, Release and Cancel are all refused in such a session, and a late
// duplicate may still be executed.
//
// Each request carries an acknowledged mark: the highest sequence number up to which its client has received all
// answers. The machine keeps the highest mark of each session, and raises that mark even for a request that it refuses
// with a status such as Busy or TooManyRequests. Answers up to the mark are deleted, and a request with the number of a
// deleted answer is refused with SequenceForgotten. An Acquire that is still waiting has no final answer yet, so it
// stays stored until its wait ends. A session has at most MaxRequests stored requests. A client uses sequence number
// zero for a request that it will never repeat. Only a Release may come without a session, and its sequence number is
// then ignored.
//
// # Work in steps
//
// From cluster version 6 on, one entry does only a limited amount of work, called a step (ending.go). A Close, an
// Expire or a Clock ends at most about a thousand waits or grants, and any other entry ends only a few. In addition,
// when a lock passes on, the waiters at the head of its queue that can no longer be granted the lock are removed, up to
// MaxWaiters of them. If work is left over, NextEnd returns a time that has already come, and the leader proposes Clock
// commands, which carry no client's request, until the work is done.
//
// While work is left over, no lock is granted to a waiter whose session has ended or whose deadline has passed. If the
// session of a holder has ended, every command and Machine.Current already treat its lock as released. The exception is
// a seat or a shared grant of an ended session, which may stay taken until a step releases it.
//
// Apart from that exception, the steps are visible in only two ways. First, views such as LockView may still show locks
// and waiters that have not been cleaned up. Second, these things may happen in a later entry than the sections above
// say: a waiter gets its answer, a maximum time ends, or a lock that was blocked by a minimum time or a revocation goes
// to its next waiter.
//
// # Events
//
// Applied.Events tells what an entry has done to locks and queues, and why (event.go). An Acquire is queued, and then
// leaves the queue or is granted; or it is granted at once. A grant ends exactly once, and may be revoked before it
// ends. If the lock then stays taken for a minimum time (Acquire.AtLeast), a later event reports that it is freed.
// Refused and repeated commands have no events of their own. Machine.Present describes the current grants and waiters
// in the form of events.
//
// Each event has a time of day, which is the time in the last Stamp command plus the cluster time that has passed
// since. So every replica, and every replay of the log, gives an event the same time. Only the floor of the tokens
// depends on the time of day; no order and no deadline does.
//
// # Versions
//
// Every command and every snapshot begins with the version of its encoding (version.go). The state contains the version
// in force, which the manual calls the cluster version. It starts at Oldest and is raised by Upgrade, and a command of
// a later version is never applied. The leader proposes an Upgrade only when every member supports the new version, so
// the log contains nothing that a member's binary cannot read. If a binary nevertheless meets data of a version that it
// does not support, for example after a downgrade, it gets a VersionError that says what to install. A command has the
// same effect in every version: a request that is repeated after an Upgrade gets its first answer. A recovered cluster
// starts with the version that was in force in the lost one.
//
// # Cost
//
// The state is kept in sorted trees (tree.go). A command costs O(log n) in the number of sessions, locks and waiters,
// plus O(log n) for each session that it ends and for each wait that it ends. Passing a lock to the next of ten
// thousand waiters costs as much as passing it to the next of ten. Snapshot is O(1) and returns an immutable value; the
// machine then copies the tree nodes that it writes to. The limits in limit.go bound the state, and the size of a log
// entry bounds the length of a Renew or an Expire.
//
// # Invariants
//
// The invariants that are cheap to check are asserted as each entry is applied, and a violation panics. They are that
// log indexes and tokens rise, that time does not decrease, and that a lock is granted only while it has room and only
// to a live session. Check verifies all other invariants:
//
//   - No lock with waiters is free.
//   - The session of every holder and waiter is alive or is still being cleaned up.
//   - A taken lock without a holder has a minimum time.
//   - No two locks are held under one token.
//   - All counters and lookup indexes agree with the state.
//
// Restore calls Check. Digest is a hash of every entry and what it decided, so replicas that differ in a decision
// differ in their digest.
//
// # What is absent
//
// The machine has no command for a set of locks: the locks of a set are acquired one after the other. It can't upgrade
// a shared grant to an exclusive one. It does not check which identity may use which lock name. Package server decides
// which client may send which command, and who gets the answer and the events.
package lockfsm
