// Package client is the Go client of lockd. It provides locks that several machines share, with a fencing token for
// each grant.
//
//	c, err := client.New([]string{"10.0.0.1:7400", "10.0.0.2:7400", "10.0.0.3:7400"})
//	err = c.Do(ctx, "video/17", func(ctx context.Context) error {
//		return store.Write(ctx, client.Token(ctx), ...)
//	})
//
// [Client.Do] and [Client.TryDo] run a function while holding a lock. [Client.Locks] gives access to the lock itself,
// for work that does not fit into one function. All three open sessions as needed and replace lost ones.
// [Client.NewSession] opens a session that the application manages itself: if that session is lost, all its locks are
// lost together and permanently.
//
// # What holding a lock means
//
// The client renews a session for as long as the process runs and can reach the servers. When renewals stop, the
// servers wait for the session's TTL and then grant its locks to the next waiters. The client measures the same lease
// on its own clock, which keeps running while the machine is suspended. It uses slightly less than the TTL, so it knows
// that a lock is lost before the servers grant it to another client:
//
//   - [Mutex.Held] reads the clock on every call. A process that was stopped for an hour gets the right answer from its
//     first call.
//   - [Session.Left] returns the remaining time of the lease.
//   - [Mutex.Context] is canceled with the cause [ErrLost] no later than when the lease expires. If the process was
//     stopped, the context is canceled as soon as the process runs again.
//
// None of these helps if the process is paused between the check and the operation. Also, when a host pauses a virtual
// machine to migrate it or to take a snapshot, no clock in the guest counts the pause. After the guest resumes, Held
// may return true and the context may stay alive for the rest of the lease, although another client has been granted
// the lock. Only the resource can prevent damage in these cases: pass it [Mutex.Token] with every operation, including
// reads, and have it reject any token that is lower than the highest it has seen. Package fence implements this check.
//
// A session is held, in jeopardy or lost. It is in jeopardy when no renewal has been acknowledged for two thirds of the
// lease; the holder of a lock should then finish its work. A lost session never recovers, so open a new one.
//
// # Semaphores, shared locks and sets
//
// A lock is exclusive unless an option says otherwise: [Seats] admits a limited number of holders, and [Shared] any
// number of readers. [Client.DoAll] and [Locks.LockAll] take several exclusive locks together.
//
// # Revocations and events
//
// [Client.Revoke] and the option [AtMost] take a lock from its holder. The holder's context ends with a
// *[RevokedError], and its session lives on. The servers hold the lock back until the holder unlocks it, or until the
// lease that it had been promised is over. [Client.Watch] delivers the events of locks, and [Client.History] lists the
// last grants of one.
//
// # Waiting, and giving up
//
// [Mutex.Lock] waits in the servers' FIFO queue until the lock is granted or ctx is done. When ctx is done, Lock
// returns immediately, and the client cancels the request in the background, together with any grant that is in flight.
// Unlock and Close behave similarly, but give the servers up to one second even if ctx is done, because a program that
// is shutting down often cancels its contexts before its deferred calls run. [Client.Close] waits for releases that are
// still running in the background.
//
// If ctx has a deadline, the servers end the wait a few round trips before it (wait_limit.go). Otherwise an overloaded
// lock would mostly be granted to callers that give up while the grant travels. [MaxWait] limits only the wait,
// so that the callers of an overloaded lock have time left for their work.
//
// Like a sync.Mutex, a Mutex is not reentrant. With an exclusive lock, goroutines exclude each other whether they share
// one Mutex or use different ones with the same name.
//
// # Errors
//
// A *[RefusedError] means that the request was not executed, and gives the reason. It matches [ErrBusy] after a TryLock
// and [ErrTimedOut] after a bounded wait. [ErrLost] means that the session or the lock was lost. [ErrUnknownOutcome]
// means that a request was sent but its result will never be known; anything that it was granted ends with the session.
//
// If the context is done, the error matches the context's error and its cause, except that a cause never makes it match
// [ErrLostAfterWork]. Until then, unreachable servers and leader changes cause no error: the client follows the leader
// and retries each request with its original sequence number, so that no request is executed twice.
//
// # How it works
//
// Package client/session makes all decisions about sessions, and this package drives it. The goroutine that has an
// input for a session (the caller, a connection's reader or the session's timer) steps the session directly, under the
// session's mutex (step.go). No other goroutine has to be woken, and no step waits for the network. Each endpoint in
// use has one connection (link.go) with one stream (stream.go), which carries the calls of all sessions and batches
// concurrent calls into one message. Streams use a framed connection (framed.go), or gRPC if the server does not
// support framed connections (channel.go). Queries use gRPC. After each step, the session publishes its state and the
// expiry of its lease as one value, which any goroutine can compare with the clock.
//
// Every call that takes a lock runs the loop in acquire.go. Calls of [Locks] also pass a local queue for each name
// (queue.go), which keeps their order and limits how many of them ask the servers. Watches have connections of their
// own (link_watches.go), so they never hold up other calls.
//
// # Finding the leader
//
// Commands go to the leader. Any other server refuses them and returns the address that the leader advertises. The
// client connects to that address even if it is not one of the endpoints (leader.go). The server at that address must
// identify itself before the client sends anything else, because in the client's network the address may belong to
// another cluster, which would report the session as unknown. If the leader is unreachable at its address, the client
// asks the server that refused the command to relay it, and periodically retries the direct connection. One endpoint is
// therefore enough, even if it is a load balancer. In that case the client replaces a connection whose server knows no
// leader or does not answer (connections.go).
//
// A stream with unanswered requests probes its server after 0.4 to 3.5 seconds of silence, the later the longer they
// have waited (probe.go). If the probe fails, the sessions ask the next server, which names a new leader or, if it
// still follows the silent one, relays to it. A leader that is only slow answers the probe, and keeps its clients.
//
// Go's timers do not advance while the machine is suspended. So no timer in this package runs for longer than a second,
// and the context of an expired lease is canceled within a second after the machine resumes. Held does not depend on
// timers. If a process was stopped by a signal, its overdue timers fire as soon as it continues.
//
// # What is left out
//
// A session can't make more than 512 requests while one of its Lock calls is waiting. Use a second session, or
// [Client.Locks], which opens one automatically. The client has no service discovery, and does not let the caller
// choose which server answers queries.
package client
