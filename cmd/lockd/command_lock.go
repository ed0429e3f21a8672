package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"lockd/client"
	"lockd/internal/product/clienthook"
	"lockd/internal/product/signals"
	"lockd/internal/product/supervise"
)

// releaseTimeout bounds how long lock waits for the servers to release the lock, after its command has exited.
const releaseTimeout = 4 * time.Second

// answerTimeout is how long servers may take to answer if the user's wait is shorter or over. A connection to a far
// server takes several round trips.
const answerTimeout = 3 * time.Second

// errWaitOver is why the search for servers ended before --timeout.
var errWaitOver = fmt.Errorf("the wait is over: %w", context.DeadlineExceeded)

func newLock(environment []string) *cobra.Command {
	command := &cobra.Command{
		Use:                   "lock [FLAGS] NAME -- COMMAND [ARGUMENT...]",
		DisableFlagsInUseLine: true,
		Short:                 "Run a command while holding a lock",
		Long: `Run a command while holding a lock, and exit with its exit status. The command finds the fencing token in LOCKD_TOKEN,
and the lock's name in LOCKD_NAME. Signals are forwarded to it.

The lock is lost if no server can be reached for most of the TTL. The command and its child processes then get SIGTERM,
and are killed before another client can be granted the lock. The exit code is then 74. A process that runs as another
user, as with sudo, can't be killed: lockd prints a warning, and waits for it to exit. Run sudo lockd lock instead.

The same happens if the lock is revoked, by lockd revoke or because it has been held for the duration of --at-most.
lockd then prints who has revoked it and why, and passes the lock on as soon as the processes have exited.

If the host pauses a virtual machine, the processes are killed only shortly after it resumes, because no clock in the
virtual machine counts the pause. To be safe in that case, let the resource compare tokens.

When the command exits, any processes that it has left running are terminated before the lock is released. Use a service
manager to start processes that must outlive the command.

Use --at-least for a short job that is scheduled on several machines and must run on only one of them. The lock then
stays taken for that duration after its grant, even if the command exits or its machine fails earlier. Choose a duration
that is longer than the clock skew between the machines, and shorter than the interval of the job:

    0 3 * * *  lockd lock -n --quiet --at-least 30s jobs/report -- report`,
		Args: func(command *cobra.Command, arguments []string) error {
			// Without the dashes, lockd would take the command's options for its own.
			if command.ArgsLenAtDash() != 1 || len(arguments) < 2 {
				return usageError("%s: usage: lockd lock NAME -- COMMAND, with the flags of lockd before --", command.CommandPath())
			}
			return nil
		},
	}
	flags := command.Flags()
	servers, request := newServerFlags(command), newLockRequest(command, 15*time.Second, "print nothing if another client holds the lock")
	flags.Var(&request.atLeast, "at-least", "keep the lock taken for at least this duration after its grant, even if the command exits earlier")
	conflict := flags.Uint8P("conflict-exit-code", "E", exitNo, "exit `code` if another client holds the lock")
	command.RunE = func(command *cobra.Command, arguments []string) error {
		err := runLocked(servers, request, command.ErrOrStderr(), environment, arguments[0], arguments[1:])
		return request.refused(err, int(*conflict))
	}
	return command
}

func runLocked(servers *serverFlags, request *lockRequest, notes io.Writer, environment []string, name string, arguments []string) error {
	if err := request.check(name); err != nil {
		return err
	}
	path, err := supervise.FindProgram(arguments[0])
	if err != nil {
		return commandError(err)
	}
	reached, err := servers.dial(request.ownerOption(arguments[0]))
	if err != nil {
		return err
	}
	defer reached.Close()
	command, err := supervise.Prepare() // before the lock is taken, so that the command starts at once
	if err != nil {
		return commandError(err)
	}
	defer command.Dismiss()
	session, mutex, err := takeLock(servers, request, reached, notes, name)
	if err != nil {
		return err
	}
	environment = append(slices.DeleteFunc(slices.Clone(environment), func(entry string) bool {
		return strings.HasPrefix(entry, "LOCKD_TOKEN=") || strings.HasPrefix(entry, "LOCKD_NAME=")
	}), fmt.Sprintf("LOCKD_TOKEN=%d", mutex.Token()), "LOCKD_NAME="+name)
	err = runSupervised(command, reached, session, mutex, time.Duration(*request.ttl), supervise.Program{Path: path, Arguments: arguments, Environment: environment})
	if !command.Begun() {
		releaseUnused(request, reached, mutex)
	}
	if late := closeSession(session, nil); late != nil && exitCode(err) != exitLost {
		fmt.Fprintf(notes, "lockd: the lock %q could not be released, and will expire after its TTL: %s\n", name, oneLine(late))
	}
	return err
}

// runSupervised runs the command under the lease of its lock.
func runSupervised(command *supervise.Command, reached *client.Client, session *client.Session, mutex *client.Mutex, ttl time.Duration, p supervise.Program) error {
	held := mutex.Context()
	passed, stop := untilPassedOn(reached, mutex)
	defer stop()
	left := func() time.Duration {
		if passed.Err() != nil {
			return 0
		}
		return leaseLeft(session, mutex)
	}
	status, err := command.Run(supervise.Lease{TTL: ttl, Lost: held.Done(), Left: left}, p)
	fate := "the command was ended"
	if command.Survived() {
		fate = "the command had to be killed, but that was not permitted, and it ran on"
	}
	if lost, is := errors.AsType[*supervise.LostError](err); is {
		if revoked, is := errors.AsType[*client.RevokedError](context.Cause(held)); is {
			return fail(exitLost, "the lock %q was %v; %s", mutex.Name(), revoked.Revocation, fate)
		}
		// The command is ended before the lease is, so the lock's context may not name a cause yet.
		cause := cmp.Or(context.Cause(held), clienthook.Denial(session))
		return fail(exitLost, "the lock %q was lost: %s; %s", mutex.Name(), explainLoss(lost, ttl, cause), fate)
	}
	if errors.Is(err, supervise.ErrWatchdogKilled) {
		return fail(exitSignal+int(syscall.SIGKILL), "%w, and so %s", err, fate)
	}
	if err != nil {
		return commandError(err)
	}
	return statusError(status)
}

// untilPassedOn returns a context that ends if the lock turns out to have passed on when its revocation is reported, as
// after lockd revoke --now. The report does not say that, so the servers are asked. Nothing waits for their answer.
// Check needs no right that the holder lacks, unlike Show.
func untilPassedOn(reached *client.Client, mutex *client.Mutex) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(context.Background())
	held, token := mutex.Context(), mutex.Token()
	context.AfterFunc(held, func() {
		if !errors.Is(context.Cause(held), client.ErrRevoked) {
			return
		}
		if checked, err := reached.Check(ctx, mutex.Name(), token); err == nil && uint64(checked.Current) != token {
			cancel()
		}
	})
	return ctx, cancel
}

// leaseLeft returns how long no other client can be granted the lock. It reads the session's lease first, because the
// renewal that reports a revocation extends that lease, but not the lock's.
func leaseLeft(session *client.Session, mutex *client.Mutex) time.Duration {
	if left := session.Left(); mutex.Held() {
		return left
	}
	if revoked, is := errors.AsType[*client.RevokedError](context.Cause(mutex.Context())); is {
		return revoked.Left()
	}
	return 0
}

// explainLoss says why the lease was lost.
func explainLoss(lost *supervise.LostError, ttl time.Duration, cause error) string {
	switch {
	case errors.Is(cause, client.ErrReleasedByOthers), errors.Is(cause, client.ErrClosedByOthers):
		return cause.Error()
	case errors.Is(cause, client.ErrDenied):
		refused, _ := errors.AsType[*client.RefusedError](cause)
		return "the servers denied its renewal: " + refused.Detail
	case lost.Stalled:
		return fmt.Sprintf("lockd itself did not run for most of its TTL of %v", ttl)
	}
	return fmt.Sprintf("no server had acknowledged it for most of its TTL of %v", ttl)
}

// commandError gives the errors of package supervise their exit codes.
func commandError(err error) error {
	if _, is := errors.AsType[*supervise.NotFoundError](err); is {
		return fail(exitNotFound, "%w", err)
	}
	if _, is := errors.AsType[*supervise.NotRunnableError](err); is {
		return fail(exitNotRunnable, "%w", err)
	}
	return fail(exitSystem, "%w", err)
}

// statusError passes the exit status of the command on, without a message.
func statusError(status syscall.WaitStatus) error {
	switch {
	case status.Signaled():
		return quietExit(exitSignal + int(status.Signal()))
	case status.ExitStatus() != 0:
		return quietExit(status.ExitStatus())
	}
	return nil
}

// takeLock opens a session and waits for the lock. If a signal ends the wait, the session is closed.
func takeLock(servers *serverFlags, request *lockRequest, reached *client.Client, notes io.Writer, name string) (*client.Session, *client.Mutex, error) {
	defer servers.refusals.print(notes)()
	ctx, stop := untilInterrupted(signals.Ending)
	defer stop()
	began := time.Now()
	session, err := openSession(ctx, servers, request, reached)
	if err != nil {
		return nil, nil, err
	}
	mutex := session.Mutex(name, client.WithValue(*request.value),
		client.AtLeast(time.Duration(request.atLeast)), client.AtMost(time.Duration(request.atMost)))
	if err = wait(ctx, mutex, servers, request, began); err == nil {
		err = context.Cause(ctx) // a signal may have arrived together with the grant
	}
	if err != nil {
		releaseUnused(request, reached, mutex)
		_ = closeSession(session, err) // if this fails, the session expires after its TTL
		return nil, nil, explainWait(err)
	}
	return session, mutex, nil
}

// releaseUnused ends the minimum time of a lock that was granted, and under which no command has run: another machine
// may run its own.
func releaseUnused(request *lockRequest, reached *client.Client, mutex *client.Mutex) {
	if request.atLeast == 0 || mutex.Token() == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), releaseTimeout)
	defer cancel()
	_ = reached.Release(ctx, mutex.Name(), mutex.Token()) // if this fails, the lock is kept
}

// wait takes the lock. The time that it took to open the session counts as a part of the user's wait.
func wait(ctx context.Context, mutex *client.Mutex, servers *serverFlags, request *lockRequest, began time.Time) error {
	switch {
	case request.waitTimeout() == client.Forever:
		return mutex.Lock(ctx)
	case request.waitTimeout() == 0:
		ctx, cancel := servers.within(ctx)
		defer cancel()
		return mutex.TryLock(ctx)
	}
	left := max(request.waitTimeout()-time.Since(began), time.Millisecond)
	ctx, cancel := context.WithTimeoutCause(ctx, left+answerTimeout, errWaitOver)
	defer cancel()
	return mutex.LockWithin(ctx, left)
}

// explainWait tells a session that was lost in the queue from one that was lost while it held the lock.
func explainWait(err error) error {
	if errors.Is(err, client.ErrLost) && !errors.Is(err, client.ErrRevoked) && !errors.Is(err, client.ErrDenied) {
		return fail(exitUnavailable, "no server answered while waiting for the lock: %w", err)
	}
	return err
}

// openSession looks for servers for no longer than the user wants to wait for the lock, but at least for as long as an
// answer may take.
func openSession(ctx context.Context, servers *serverFlags, request *lockRequest, reached *client.Client) (*client.Session, error) {
	ctx, cancel := servers.within(ctx)
	defer cancel()
	if request.waitTimeout() > 0 {
		ctx, cancel = context.WithTimeoutCause(ctx, max(request.waitTimeout(), answerTimeout), errWaitOver)
		defer cancel()
	}
	return reached.NewSession(ctx, time.Duration(*request.ttl))
}

// closeSession releases the lock. It does not wait for long: the command has exited, and its status matters more.
// If the servers did not answer before, the timeout is much shorter.
func closeSession(session *client.Session, before error) error {
	timeout := releaseTimeout
	if errors.Is(before, context.DeadlineExceeded) {
		timeout = releaseTimeout / 20
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	return session.Close(ctx)
}
