package main

import (
	"cmp"
	"errors"
	"time"

	"github.com/spf13/cobra"

	"lockd/client"
	"lockd/internal/product/owner"
	"lockd/lockfsm"
)

// lockRequest are the flags with which a command asks for a lock.
type lockRequest struct {
	nonblock *bool
	wait     waitFlag
	ttl      *durationFlag
	owner    *string
	value    *string
	quiet    *bool
	atLeast  durationFlag // of lockd lock only
	atMost   durationFlag
}

// quietSetting is the flag that keeps a command from printing what its exit code says, for scripts and cron jobs.
const quietSetting = "quiet"

func newLockRequest(command *cobra.Command, ttl time.Duration, quiet string) *lockRequest {
	flags := command.Flags()
	s := &lockRequest{
		nonblock: flags.BoolP("nonblock", "n", false, "do not wait if another client holds the lock; overrides --wait"),
		wait:     waitFlag(client.Forever),
		ttl:      addDurationFlag(flags, "ttl", ttl, "TTL of the session: how long the lock lasts without a renewal, from 1s to 24h"),
		owner:    flags.String("owner", "", "`name` to show as the lock's holder or waiter (default: host, process ID and program, without its arguments)"),
		value:    flags.String("value", "", "`text` to show with the lock while it is held"),
		quiet:    flags.BoolP(quietSetting, "q", false, quiet),
	}
	flags.VarP(&s.wait, "wait", "w", "maximum `duration` to wait for the lock, as in 2.5 (seconds) or 1m")
	flags.Var(&s.atMost, "at-most", "revoke the lock when it has been held for this duration (default: never)")
	flags.Lookup("at-most").DefValue = "" // or the help would add "(default 0s)"
	return s
}

func (s *lockRequest) waitTimeout() time.Duration {
	if *s.nonblock {
		return 0
	}
	return time.Duration(s.wait)
}

// ownerOption names the client that runs a program. The program's arguments are left out, because they may hold
// secrets.
func (s *lockRequest) ownerOption(program string) client.Option {
	return client.WithOwner(cmp.Or(*s.owner, owner.Running(program)))
}

// check finds requests that can never succeed before any server is asked.
func (s *lockRequest) check(name string) error {
	status := lockfsm.Validate(lockfsm.Open{TTL: time.Duration(*s.ttl), Owner: *s.owner})
	if status == lockfsm.OK {
		status = lockfsm.Validate(lockfsm.Acquire{
			Name: name, Value: []byte(*s.value), Wait: s.waitTimeout(), AtLeast: time.Duration(s.atLeast), AtMost: time.Duration(s.atMost),
		})
	}
	switch status {
	case lockfsm.OK:
		return nil
	case lockfsm.InvalidTTL:
		return usageError("--ttl %v: %s", s.ttl, status.Limit())
	case lockfsm.InvalidWait:
		return usageError("--wait %v: %s", &s.wait, status.Limit())
	case lockfsm.InvalidAtLeast:
		return usageError("--at-least %v: %s", &s.atLeast, status.Limit())
	case lockfsm.InvalidAtMost:
		return usageError("--at-most %v: %s", &s.atMost, status.Limit())
	case lockfsm.InvalidOwner:
		return usageError("--owner %q has %d bytes: %s", *s.owner, len(*s.owner), status.Limit())
	case lockfsm.InvalidValue:
		return usageError("--value has %d bytes: %s", len(*s.value), status.Limit())
	}
	return usageError("the name %q has %d bytes: %s", name, len(name), status.Limit())
}

// refused gives the error of a lock that another client holds its exit code. With --quiet nothing is printed.
func (s *lockRequest) refused(err error, code int) error {
	switch {
	case !errors.Is(err, client.ErrBusy) && !errors.Is(err, client.ErrTimedOut):
		return err
	case *s.quiet:
		return quietExit(code)
	}
	return &failure{code, err}
}
