// Package linearizability checks the history of a lock service: the calls that its clients made, and the answers that
// they received. The package knows nothing of the service that it checks, and uses none of its code. It accepts the
// history of any lock service. If a service guarantees less than the list below, describe the differences in [Rules].
//
// # What is checked
//
// A history passes if it is linearizable: each operation took effect at one moment between its call and its return, and
// the operations, taken in the order of these moments, obey the following rules of a lock with fencing tokens.
//
//   - A lock is granted only while it is free, and each grant has a higher token than all earlier grants of all locks.
//   - A lock stays held until its token is released or its holder's session ends. A session ends when it is closed or
//     expires. A session may expire only after its whole TTL has passed since the call of its last successful Renew, or
//     of its Open if no Renew succeeded. The checker measures the TTL in true time (the time of the history's
//     timestamps), and assumes the fastest server clock that History.Drift and History.Slack allow. Without this rule,
//     a lock that was wrongly granted to a second holder could always be explained by an expiry of the first holder's
//     session.
//   - A lock that was acquired with a minimum time (Operation.AtLeast) stays held for at least that long, measured in
//     true time from the call of the Acquire. This applies even if a session releases the lock earlier, or if the
//     holder's session ends. The checker does not limit how long the lock then stays held beyond the minimum time. A
//     session can release such a grant successfully only once. Its second Release is refused although the lock may
//     still be held, so the checker does not conclude from a session's refused Release that the grant has ended. A
//     Release that names no session frees the lock at once, despite the minimum time.
//   - If a client retries an Open that got no answer, the retry does not renew the session. So the session's TTL may
//     have started as early as the first unanswered Open.
//   - No lock is granted to a session that has ended. If the history has no Open for a session, and no successful
//     Renew of it that states a TTL, that session never expires. A lock that was acquired without a session never
//     expires either.
//   - A Release or a Check succeeds if and only if it presents the current holder's token.
//   - If an answer names the lock's holder (Operation.Current), that holder must have held the lock at some moment
//     between the call and the return. For a granted Acquire and for a Release, this moment may be later than the
//     moment at which the operation took effect. The reason is that if the first answer was lost, the answer to the
//     retry names the holder at the time of the retry.
//   - The resource that a lock protects loses no update, applies no update twice, and accepts no write whose token is
//     lower than a token that the resource has already seen.
//
// An operation without an answer may have taken effect at any time after its call, or never. So a history may contain a
// token that no Acquire received in its answer. Such a token is called an orphan here. An orphan must have been granted
// to an Acquire that got no answer, but the history does not show to which one. So the checker only compares counts: at
// each moment, the number of orphans granted so far must not exceed the number of unanswered Acquires called so far.
// The history does not show how an orphan's grant ended either, so that grant may end at any time. An operation with
// the outcome Rejected was not executed, and the checker ignores it.
//
// # Semaphores and shared locks
//
// The same lock may be acquired in three modes: exclusively, as a semaphore, or shared. An Acquire of a semaphore asks
// for one numbered permit, called a seat, and states a limit on the number of holders. Different Acquires of one lock
// may state different limits.
//
//   - A lock never has more holders than the lowest limit that its current holders stated. An exclusive grant has the
//     limit 1.
//   - Seats are numbered from 1, and a granted seat's number is at most the limit that its Acquire stated. Each seat
//     has one holder at a time, and protects a resource of its own.
//   - All shared grants with the same token form a period. The checker treats a period as one exclusive grant, which
//     lasts from the start of its first shared grant to the end of its last. Each shared grant has an ID, called its
//     place, and a Release ends that grant only if it presents this place.
//   - TTLs and minimum times apply to each holder. The checker does not limit how long a seat or a shared grant stays
//     held after its session has ended.
//
// This package's README.md lists what is not checked for semaphores and shared locks.
//
// # How it is checked
//
// The history is split into one history for each lock. Each answer is then translated into points. A point is something
// that must have happened at one moment within a known interval: a grant, the end of a grant, or an observation such as
// "held under token 7". Two independent checkers then look for a valid order of these points. The two checkers get the
// same points, but find the order by different methods.
//
// [Porcupine] searches for an order by backtracking, with the general-purpose linearizability checker porcupine. All
// that it knows about locks is the lock model, a few lines that say which point may occur in which state of a lock. The
// search can take exponential time, so it has a budget. The budget is counted in steps of the model and not in seconds,
// so that the verdict is the same on every machine. If the budget runs out, the verdict is Undecided, which must not be
// treated as a pass. The search skips locks with more than MaxSearchPoints points or more than MaxSearchOverlaps
// overlapping pairs of points.
//
// [Sweep] needs no search, because the tokens already determine the order of all grants. It finds a valid order
// whenever one exists, and otherwise names two answers that contradict each other. It takes O(n log n) for a history of
// any length. Its documentation has the proof. The order that Sweep finds is replayed against the lock model, so that a
// bug in Sweep cannot make a broken history pass.
//
// [Judge] runs both checkers, and fails the history if they disagree. It then compares the tokens of all locks: no two
// locks may share a token, and no token may be granted after a higher one.
//
// Both checkers need a token on each grant, and a single order of all events. If a history has no tokens, or was
// recorded with several clocks, it is first converted into derived histories that meet both needs (view.go). Some
// histories are correct only if an unrecorded event happened, such as a broken connection that ended a session. The
// verdict on such a history is Undecided (open_grants.go).
//
// [Calibrate] tests the checkers themselves with one small broken history for each way in which a lock can fail. Run it
// before you trust a verdict.
//
// # What is absent
//
// Linearizability does not say whether waiters are served in the order of their arrival, whether they are served at
// all, or whether a client correctly believes that it holds a lock. Each lock is checked separately, so the package
// does not notice a session that is treated as ended for one lock and as alive for another. Nor does it notice a
// session that ends too early while it holds no lock, or an orphan that was granted to the wrong client. The package
// uses no clock, no file, no goroutine of its own and no randomness.
package linearizability
