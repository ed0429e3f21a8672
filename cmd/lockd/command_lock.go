package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"lockd/client"
	"lockd/cmd/lockd/internal/supervise"
	"lockd/internal/product/clienthook"
)

func newLock(environment []string) *cobra.Command {
	command := &cobra.Command{
		Use:                   "lock [FLAGS] NAME... -- COMMAND [ARGUMENT...]",
		DisableFlagsInUseLine: true,
		Short:                 "Run a command while holding a lock",
		Long: `Run a command while holding a lock, and exit with its exit status. The command finds the fencing token in LOCKD_TOKEN,
and the lock's name in LOCKD_NAME. Signals are forwarded to it.

With --seats, up to that many commands hold the lock at once, and each finds its seat, from 1, in LOCKD_SEAT. With
--shared, any number of readers hold it together, and a command without that flag waits for them.

With several names, up to 16, the command runs when it has all these locks, and is stopped if it loses one. LOCKD_TOKENS
has their tokens in the order of the arguments; LOCKD_TOKEN and LOCKD_NAME are those of the first. The locks are
exclusive, and are taken in the byte order of their names: earlier ones are held while later ones are awaited.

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
			if dash := command.ArgsLenAtDash(); dash < 1 || dash == len(arguments) {
				return usageError("%s: usage: lockd lock NAME... -- COMMAND, with the flags of lockd before --", command.CommandPath())
			}
			return nil
		},
	}
	flags := command.Flags()
	servers, request := newServerFlags(command), newLockRequest(command, 15*time.Second, "print nothing if another client holds the lock")
	flags.Var(&request.atLeast, "at-least", "keep the lock taken for at least this duration after its grant, even if the command exits earlier")
	conflict := flags.Uint8P("conflict-exit-code", "E", exitNo, "exit `code` if another client holds the lock")
	command.RunE = func(command *cobra.Command, arguments []string) error {
		dash := command.ArgsLenAtDash()
		err := runLocked(servers, request, command.ErrOrStderr(), environment, arguments[:dash], arguments[dash:])
		return request.refused(err, int(*conflict))
	}
	return command
}

func runLocked(servers *serverFlags, request *lockRequest, notes io.Writer, environment, names, arguments []string) error {
	if err := request.check(names...); err != nil {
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
	held, err := takeLocks(servers, request, reached, notes, names...)
	if err != nil {
		return err
	}
	program := supervise.Program{Path: path, Arguments: arguments, Environment: held.environment(environment)}
	err = runSupervised(command, reached, held, time.Duration(*request.ttl), program)
	if !command.Begun() {
		releaseUnused(request, reached, held.mutexes[0])
	}
	if late := closeSession(held.session, nil); late != nil && exitCode(err) != exitLost {
		for _, name := range names {
			fmt.Fprintf(notes, "lockd: the lock %q could not be released, and will expire after its TTL: %s\n", name, oneLine(late))
		}
	}
	return err
}

// runSupervised runs the command under the lease of its locks.
func runSupervised(command *supervise.Command, reached *client.Client, held *heldLocks, ttl time.Duration, p supervise.Program) error {
	passed, stop := held.untilPassedOn(reached)
	defer stop()
	left := func() time.Duration {
		if passed.Err() != nil {
			return 0
		}
		return held.left()
	}
	status, err := command.Run(supervise.Lease{TTL: ttl, Lost: held.lost.Done(), Left: left}, p)
	fate := "the command was ended"
	if command.Survived() {
		fate = "the command had to be killed, but that was not permitted, and it ran on"
	}
	if lost, is := errors.AsType[*supervise.LostError](err); is {
		name, cause := held.loss()
		if revoked, is := errors.AsType[*client.RevokedError](cause); is {
			return fail(exitLost, "the lock %q was %v; %s", name, revoked.Revocation, fate)
		}
		// The command is ended before the lease is, so the lock's context may not name a cause yet.
		cause = cmp.Or(cause, clienthook.Denial(held.session))
		return fail(exitLost, "the lock %q was lost: %s; %s", name, explainLoss(lost, ttl, cause), fate)
	}
	if errors.Is(err, supervise.ErrWatchdogKilled) {
		return fail(exitSignal+int(syscall.SIGKILL), "%w, and so %s", err, fate)
	}
	if err != nil {
		return commandError(err)
	}
	return statusError(status)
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
