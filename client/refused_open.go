package client

import (
	"context"
	"time"

	"lockd/server"
)

// refusedOpen is the latest refusal of a new session at a limit. A quota may stay reached while the client's other
// requests succeed, so recentErrors can't tell of it.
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
