package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/user"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"lockd/client"
	"lockd/lockfsm"
)

// revocationRow says who has revoked a grant, and why.
type revocationRow struct {
	By     string `json:"by"`
	Reason string `json:"reason"`
	AtMost length `json:"atMost"` // zero unless the end of the maximum time has revoked the grant
}

func revocationOf(r *client.Revocation) *revocationRow {
	if r == nil {
		return nil
	}
	return &revocationRow{By: r.By, Reason: r.Reason, AtMost: length(r.AtMost)}
}

func (r *revocationRow) String() string {
	return client.Revocation{By: r.By, Reason: r.Reason, AtMost: time.Duration(r.AtMost)}.String()
}

type revoked struct {
	Name        string `json:"name"`
	Token       number `json:"token"`
	Owner       string `json:"owner"`
	Over        bool   `json:"over"` // the grant had already ended
	AlsoLost    int    `json:"alsoLost"`
	Left        length `json:"left"`
	AvailableAt moment `json:"availableAt"` // at the latest, by this machine's clock
}

func newRevoke() *cobra.Command {
	command := &cobra.Command{
		Use: "revoke NAME --reason TEXT", Short: "Take a lock from its holder, safely", Args: takes("NAME"),
		Long: `Take a lock from its holder, such as a job that is stuck. The holder learns at its next renewal who has revoked the lock
and why; lockd lock then ends its command. The lock stays unavailable until the holder has stopped and given it back, or
until the lease that it was promised has run out, so the old and the new work never overlap. The command prints when the
lock is available at the latest, and does not wait for that.

The command looks up the current grant, and revokes only that one. Pass the token that lockd show has printed as --token
to be sure that it is the grant that you saw: the command is then safe to repeat. With access rules, looking up the grant
needs the right see; with --token, the right revoke is enough.

A Go client or a lockd lock from before 0.3.0 loses its whole session. The command warns if that has other locks.

All members of the cluster must run 0.3.0 or later.`,
	}
	printer, servers, flags := newPrinter(command), newServerFlags(command), command.Flags()
	reason := flags.String("reason", "", "`text` that tells the holder and the history why; required")
	now := flags.Bool("now", false, "pass the lock on at once, although the holder may still work; safe only if resources check tokens")
	token := flags.String("token", "", "revoke only the grant with this `token` (default: the current one)")
	command.RunE = func(command *cobra.Command, arguments []string) error {
		options := client.RevokeOptions{By: operatorName(), Reason: *reason, Now: *now}
		if err := checkReason(*reason); err != nil {
			return err
		}
		if flags.Changed("token") { // an empty variable in a script must not stand for the current grant
			var err error
			if options.Token, err = parseNumber("--token", *token); err != nil {
				return err
			}
			if options.Token == 0 {
				return usageError("--token 0: %s", statusHints[lockfsm.ZeroToken])
			}
		}
		return servers.ask(func(ctx context.Context, reached *client.Client) error {
			r, err := revoke(ctx, reached, arguments[0], options, func(warning string) { say(command, warning) })
			if err != nil {
				return err
			}
			return printer.print(r, r.text)
		})
	}
	return command
}

func checkReason(reason string) error {
	switch {
	case strings.TrimSpace(reason) == "":
		return usageError("lockd revoke: --reason is missing; the holder and the lock's history will show it")
	case lockfsm.Validate(lockfsm.Revoke{Name: "any", Token: 1, Reason: reason}) != lockfsm.OK:
		return usageError("--reason has %d bytes: %s", len(reason), lockfsm.InvalidReason.Limit())
	}
	return nil
}

// operatorName returns user@host. In a container the user may have only a number.
func operatorName() string {
	name := strconv.Itoa(os.Getuid())
	if current, err := user.Current(); err == nil {
		name = current.Username
	}
	host, err := os.Hostname()
	if err != nil {
		host = "unknown"
	}
	return name + "@" + host
}

// revoke looks at the grant first, to warn of other locks that its holder loses.
func revoke(ctx context.Context, reached *client.Client, name string, options client.RevokeOptions, warn func(string)) (revoked, error) {
	holder, err := lookUpGrant(ctx, reached, name, options.Token)
	if err != nil {
		return revoked{}, err
	}
	if options.Token == 0 {
		if options.Token = holder.Token; holder.Token == 0 {
			return revoked{}, fail(exitRefused, "nobody holds the lock %q, so nothing was revoked", name)
		}
	}
	r := revoked{Name: name, Token: number(options.Token)}
	if holder.Token == options.Token {
		r.Owner, r.AlsoLost = holder.Owner, holder.AlsoLost
	}
	if r.AlsoLost > 0 {
		warn(alsoLostWarning(r.AlsoLost))
	}
	answer, err := reached.Revoke(ctx, name, options)
	r.Over, r.Left, r.AvailableAt = answer.Over, length(answer.Left), moment(time.Now().Add(answer.Left))
	return r, err
}

// lookUpGrant returns the holder. It is empty for a caller who names the token and lacks the right see.
func lookUpGrant(ctx context.Context, reached *client.Client, name string, token uint64) (client.Holder, error) {
	holder, err := reached.Holder(ctx, name)
	switch {
	case !errors.Is(err, client.ErrDenied) || isUnauthenticated(err):
		return holder, err
	case token == 0:
		return holder, fmt.Errorf("%w: lockd revoke needs the right see to look up the current token, or else --token", err)
	}
	return client.Holder{}, nil
}

func alsoLostWarning(locks int) string {
	return fmt.Sprintf("the holder's client has not said that it understands revocations; if it is older than 0.3.0 and "+
		"this lock is revoked, it also loses the other locks of its session: %d", locks)
}

func (r revoked) text(out io.Writer) {
	if r.Over {
		fmt.Fprintf(out, "The grant of %q with token %d has already ended.\n", r.Name, r.Token)
		return
	}
	row(out, fmt.Sprintf("Revoked %q with token %d, held by %s.", r.Name, r.Token, dash(r.Owner)))
	if r.Left == 0 {
		fmt.Fprintln(out, "The lock is available now.")
		return
	}
	latest := moment(time.Time(r.AvailableAt).Add(time.Second - 1)) // the fraction is not printed
	fmt.Fprintf(out, "The lock is available when its holder has stopped, and at the latest in %v, at %v.\n", r.Left, latest)
}
