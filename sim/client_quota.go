package sim

import (
	"strconv"
	"time"
)

// takeOperation counts a lock that the client is about to ask for. If the schedule allows it no further one, it returns
// the time until the healing instead, after which every client asks for the probe lock.
func (c *client) takeOperation() (idle time.Duration, allowed bool) {
	w := c.world
	if w.Healed() {
		return 0, true
	}
	if s := w.config.Schedule; s != nil && len(s.Operations) > 0 {
		if limit, limited := s.Operations["c"+strconv.Itoa(c.place+1)]; limited && c.operations >= limit {
			return w.config.Duration - w.Now() + millisecond, false
		}
	}
	c.operations++
	return 0, true
}
