package client

import (
	"context"
	"time"
)

// refusedOpen is the latest refusal of a new session at a limit, or its denial. A quota may stay reached while the
// client's other requests succeed, so recentErrors can't tell of it.
type refusedOpen struct {
	refusal *RefusedError
	at      time.Time
}

// refusedOpenAge is how long a refusal explains a timeout. While a limit lasts, refusals come far more often.
const refusedOpenAge = denialPatience

func (c *Client) noteRefusedOpen(refusal *RefusedError) {
	c.refusedOpen.Store(&refusedOpen{refusal, time.Now()})
}

// whyNoSession returns the refusal that keeps sessions from being opened at present, or nil.
func (c *Client) whyNoSession() *RefusedError {
	if last := c.refusedOpen.Load(); last != nil && time.Since(last.at) < refusedOpenAge {
		return last.refusal
	}
	return nil
}

// notOpenedError is the error of a caller whose time for opening a session is up.
func (c *Client) notOpenedError(ctx context.Context) error {
	switch refusal := c.whyNoSession(); {
	case refusal == nil:
		return c.outOfTimeError(ctx, opening)
	case refusal.denial != 0:
		return refusal.about(opening, "")
	default:
		return newOutOfTimeError(ctx, opening, refusal)
	}
}
