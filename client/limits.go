package client

import (
	"context"
	"time"

	"lockd/client/session"
	"lockd/lockfsm"
	"lockd/server"
)

// A session repeats a request that is refused at a limit. A quota may stay reached for good, while the client's other
// requests succeed. So bounded calls must end by themselves, and recentErrors can't tell them why.

// lastingRefusal is the refusal at which a bounded wait was given up.
type lastingRefusal struct{ error }

// grantedWithin is granted, and gives up a bounded wait that nothing else would end: the servers count only the time in
// their queue.
func (a *attempt) grantedWithin(ctx context.Context, wait time.Duration) (session.Event, error) {
	if _, ends := ctx.Deadline(); ends || wait == lockfsm.Forever {
		return a.granted(ctx)
	}
	for {
		round, cancel := context.WithTimeout(ctx, max(wait, a.session.client.serverTimeout()))
		event, err := a.granted(round)
		cancel()
		if err != context.DeadlineExceeded || ctx.Err() != nil {
			return event, err
		}
		if refusal := a.refusal(); refusal != nil {
			return nil, lastingRefusal{refusal}
		}
	}
}

// refusedOpen is the latest refusal of a new session at a limit.
type refusedOpen struct {
	refusal *RefusedError
	at      time.Time
}

// refusedOpenAge is how long a refusal explains a timeout. While a limit lasts, refusals come far more often.
const refusedOpenAge = time.Second

func (c *Client) noteRefusedOpen(refusal server.Refusal) {
	if refusal.Reason == server.Overloaded {
		c.refusedOpen.Store(&refusedOpen{refusedCommand(refusal), time.Now()})
	}
}

// notOpenedError is the error of a caller whose time for opening a session is up.
func (c *Client) notOpenedError(ctx context.Context) error {
	if last := c.refusedOpen.Load(); last != nil && time.Since(last.at) < refusedOpenAge {
		return &OutOfTimeError{Operation: opening, Cause: context.Cause(ctx), Trouble: last.refusal}
	}
	return c.outOfTimeError(ctx, opening)
}
