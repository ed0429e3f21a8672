package server

import (
	"slices"
	"sort"
	"time"

	"lockd/lockfsm"
)

// maxHoldWait bounds the wait of one Hold, whatever its TTL. Proxies cut a silent request after half a minute or more.
const maxHoldWait = 15 * time.Second

// holdTimeout is when a Hold or a HoldBatch stops waiting, unless it was answered before.
type holdTimeout struct {
	due  time.Duration
	call CallID
}

// awaitGrant lets a Hold wait for a third of the TTL. The lease of a grant counts from the call, so most of it is left
// when the grant comes. If too many calls wait, the answer tells the client to ask again later instead.
func (s *Server) awaitGrant(id CallID, h *holdCall, place lockfsm.Place, ttl time.Duration) Answer {
	wait := min(ttl/3, maxHoldWait)
	batch := s.batches.parts[id]
	if batch != nil && batch.Wait {
		s.supersede(place)
	}
	if batch != nil && !batch.Wait {
		return ItemAnswer{Holding: Holding{State: HoldWaiting, Ticket: h.Ticket, Next: wait}, Place: place}
	}
	if 2*s.calls.blocking >= s.config.MaxCalls {
		return Holding{State: HoldWaiting, Ticket: h.Ticket, Next: wait}
	}
	s.addWaiter(place, waiter{id, h.acquire()})
	if batch != nil {
		s.notePartWaits(batch, id, h.began+wait)
	} else {
		s.addHoldTimeout(id, h.began+wait)
	}
	return nil
}

func (s *Server) addHoldTimeout(id CallID, due time.Duration) {
	at := sort.Search(len(s.holdTimeouts), func(i int) bool { return s.holdTimeouts[i].due > due })
	s.holdTimeouts = slices.Insert(s.holdTimeouts, at, holdTimeout{due, id})
}

// endHoldWaits answers the calls that have waited for long enough. Their tickets keep their places.
func (s *Server) endHoldWaits() {
	for ; len(s.holdTimeouts) > 0; s.holdTimeouts = s.holdTimeouts[1:] {
		next := s.holdTimeouts[0]
		switch batch := s.batches.calls[next.call]; {
		case batch == nil && s.holds[next.call] == nil:
		case s.now < next.due:
			return
		case batch != nil:
			s.finishBatch(batch)
		default:
			s.endHoldWait(next.call)
		}
	}
}

func (s *Server) endHoldWait(id CallID) {
	s.calls.hangup(id)
	s.reply(id, Holding{State: HoldWaiting, Ticket: s.holds[id].Ticket})
}
