package server

import (
	"slices"
	"sort"
	"time"

	"lockd/lockfsm"
)

// maxHoldWait bounds the wait of one Hold, whatever its TTL. Proxies cut a silent request after half a minute or more.
const maxHoldWait = 15 * time.Second

// holdTimeout is when a Hold stops waiting for its lock, unless it was answered before.
type holdTimeout struct {
	due  time.Duration
	call CallID
}

// awaitGrant lets a Hold wait for a third of the TTL. The lease of a grant counts from the call, so most of it is left
// when the grant comes. If too many calls wait, the answer tells the client to ask again later instead.
func (s *Server) awaitGrant(id CallID, h *holdCall, place lockfsm.Place, ttl time.Duration) Answer {
	wait := min(ttl/3, maxHoldWait)
	if 2*s.calls.blocking >= s.config.MaxCalls {
		return Holding{State: HoldWaiting, Ticket: h.Ticket, Next: wait}
	}
	s.addWaiter(place, waiter{id, h.acquire()})
	due := h.began + wait
	at := sort.Search(len(s.holdTimeouts), func(i int) bool { return s.holdTimeouts[i].due > due })
	s.holdTimeouts = slices.Insert(s.holdTimeouts, at, holdTimeout{due, id})
	return nil
}

// endHoldWaits answers the Holds that have waited for long enough. Their tickets keep their places.
func (s *Server) endHoldWaits() {
	for ; len(s.holdTimeouts) > 0; s.holdTimeouts = s.holdTimeouts[1:] {
		next := s.holdTimeouts[0]
		h, waits := s.holds[next.call]
		if waits && s.now < next.due {
			return
		}
		if waits {
			s.calls.hangup(next.call)
			s.reply(next.call, Holding{State: HoldWaiting, Ticket: h.Ticket})
		}
	}
}
