package contract

import (
	"time"

	"lockd/client/session"
)

// All requests go to one endpoint. The session follows hints at once, as many in a row as there are endpoints. Without
// a hint it tries the next endpoint after a pause, which doubles with each round in which none has answered.

type route struct {
	leader         session.Endpoint
	pause          span
	hints, guesses int              // since the last answer
	referrer       session.Endpoint // that has named the leader, and is tried first when that is lost
	disconnected   session.Endpoint // is skipped once
	timeout        time.Duration    // of a first attempt
}

// pause returns when a pause ends that begins now.
func (c *Checker) pause(doublings int) span {
	whole := min(c.config.Pause<<min(doublings, 16), c.config.LongestPause, c.lease/8)
	return span{c.now + whole/2, c.now + whole}
}

// noteAnswered confirms the route. The timeout grows if an attempt was given up too early, and shrinks again with
// quick answers.
func (c *Checker) noteAnswered(r *request, latest bool) {
	route := &c.route
	if !latest {
		route.timeout = max(route.timeout, min(2*route.timeout, c.lease/4))
		return
	}
	if c.now-r.lastSent < route.timeout/4 {
		route.timeout = max(route.timeout/2, c.config.Resend)
	}
	if r.endpoint == route.leader {
		route.pause, route.hints, route.guesses, route.disconnected = span{}, 0, 0, session.Nowhere
	}
}

func (c *Checker) redirect(from, hint session.Endpoint) {
	switch route := &c.route; {
	case from != route.leader:
	case hint == session.Nowhere || hint == from:
		c.tryNext()
	default:
		if route.hints++; route.hints > c.config.Endpoints {
			c.pauseRoute()
		}
		if int(from) < c.config.Endpoints {
			route.referrer = from
		}
		c.turnTo(hint)
	}
}

func (c *Checker) tryNext() {
	route := &c.route
	after := func(e session.Endpoint) session.Endpoint { return (e + 1) % session.Endpoint(c.config.Endpoints) }
	next := after(route.leader)
	if route.guesses == 0 && route.referrer != session.Nowhere && route.referrer != route.leader {
		next = route.referrer
	} else if next == route.disconnected {
		next, route.disconnected = after(next), session.Nowhere
	}
	c.pauseRoute()
	c.turnTo(next)
}

func (c *Checker) pauseRoute() {
	c.route.pause = c.pause(c.route.guesses / c.config.Endpoints)
	c.route.guesses++
}

// turnTo changes the route. What is in flight elsewhere is sent again, because it might wait there for ever.
func (c *Checker) turnTo(leader session.Endpoint) {
	c.route.leader = leader
	c.giveUpAt(func(e session.Endpoint) bool { return e != leader })
}

func (c *Checker) giveUpAt(lost func(session.Endpoint) bool) {
	for _, r := range c.requests {
		if r.inFlight && lost(r.endpoint) {
			c.giveUp(r, true)
		}
	}
}

func (c *Checker) timedOut(r *request) {
	if c.giveUp(r, true); r.endpoint == c.route.leader {
		c.tryNext()
	}
}

func (c *Checker) disconnected(endpoint session.Endpoint) {
	if c.giveUpAt(func(e session.Endpoint) bool { return e == endpoint }); endpoint == c.route.leader {
		c.tryNext()
	}
	c.route.disconnected = endpoint
}
