package client

import (
	"sync/atomic"
	"time"

	"lockd/lockfsm"
	"lockd/server"
)

// versionInterval is how often the servers are asked for their version during an upgrade.
const versionInterval = 3500 * time.Millisecond

// versions is what the answers to greetings have said about cluster versions.
type versions struct {
	supported atomic.Uint32 // the latest, by any server
	inForce   atomic.Uint32 // at the server that answered last
	askAfter  atomic.Int64  // by the client's clock
}

func (v *versions) note(seen server.Inspected) {
	v.supported.Store(max(v.supported.Load(), uint32(seen.Supports)))
	v.inForce.Store(uint32(seen.Version))
}

// isInForce reports whether a request may have the fields of a version. Streams outlast the end of an upgrade, so
// during one the servers are asked again at intervals.
func (c *Client) isInForce(version lockfsm.Version) bool {
	v := &c.versions
	if v.inForce.Load() >= uint32(version) {
		return true
	}
	now, due := c.settings.clock(), v.askAfter.Load()
	if v.supported.Load() >= uint32(version) && int64(now) >= due && v.askAfter.CompareAndSwap(due, int64(now+versionInterval)) {
		for _, l := range c.allLinks() {
			l.requestIdentity()
		}
	}
	return false
}
