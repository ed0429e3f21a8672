package client

import (
	"cmp"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"lockd/server"
)

// warnings keeps the client from repeating its warnings with every request.
type warnings struct {
	units       sync.Map     // the names of the arguments that checkUnit has warned about
	nextRefusal atomic.Int64 // when logRetry logs again, by the client's clock
}

// checkUnit warns once about a duration that is so short that its unit was probably forgotten, as in AtLeast(30). That
// is a mistake in the program which nothing else reveals, so without WithLogger it goes to the default logger.
func (c *Client) checkUnit(argument string, d time.Duration) {
	if d <= 0 || d >= time.Millisecond {
		return
	}
	if _, warned := c.warnings.units.LoadOrStore(argument, true); warned {
		return
	}
	cmp.Or(c.settings.ownLogger, slog.Default()).Warn(
		"lockd client: a duration is less than a millisecond; is its unit missing, as in 30*time.Second?",
		"argument", argument, "duration", d)
}

// refusalInterval is the minimum time between two log records about refused requests.
const refusalInterval = time.Minute

// logRefusal reports a refusal for lack of capacity. The session will retry the request, while the caller just waits.
func (c *Client) logRefusal(address string, refusal server.Refusal) {
	if refusal.Reason == server.Overloaded || refusal.Reason == server.DiskFull {
		c.logRetry(address, refusedCommand(refusal))
	}
}

func (c *Client) logRetry(address string, refusal *RefusedError) {
	now, next := c.settings.clock(), c.warnings.nextRefusal.Load()
	if int64(now) >= next && c.warnings.nextRefusal.CompareAndSwap(next, int64(now+refusalInterval)) {
		c.settings.logger.Warn("request refused, retrying", "endpoint", address, "error", refusal)
	}
}
