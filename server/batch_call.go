package server

import (
	"fmt"
	"slices"
	"time"

	"lockd/lockfsm"
)

// Each item of a HoldBatch runs as a call of its own, a part, so all limits and rules of Hold and Unhold apply to it.
// The answers of the parts are collected here instead of being sent.

// firstPartID is where the IDs of parts begin. Shells count their calls from 1.
const firstPartID CallID = 1 << 63

// batches holds the HoldBatch calls in flight.
type batches struct {
	calls   map[CallID]*batchCall
	parts   map[CallID]*batchCall // those that are not answered yet
	nextID  CallID
	changed []*batchCall // since the last Drain
}

func newBatches() batches {
	return batches{calls: map[CallID]*batchCall{}, parts: map[CallID]*batchCall{}, nextID: firstPartID}
}

// batchCall is a HoldBatch in flight.
type batchCall struct {
	HoldBatch
	id, firstPart CallID // its parts have consecutive IDs

	answers   []ItemAnswer // the state is zero until the log has decided; that of a part in a queue may change again
	undecided int          // how many states are zero
	refusals  []Reason     // of parts, for the statistics
	renews    bool         // an item renews a grant
	hasNews   bool         // a part has its final answer
	failure   string       // why the leader can't decide a part; empty: it can
	due       time.Duration
}

// item returns the item that a call is the part for, or nil if it is a call of its own.
func (all *batches) item(id CallID) *BatchItem {
	if b := all.parts[id]; b != nil {
		return &b.Items[id-b.firstPart]
	}
	return nil
}

// handleBatch starts a HoldBatch at the leader.
func (s *Server) handleBatch(call Call, request HoldBatch) {
	if n := len(request.Items); n == 0 || n > MaxBatch {
		s.refuse(call.ID, Invalid, fmt.Sprintf("a call carries 1 to %d tickets, and this one has %d", MaxBatch, n))
		return
	}
	if !s.supports(request) {
		s.handleUnsupported(call)
		return
	}
	b := &batchCall{
		HoldBatch: request, id: call.ID, firstPart: s.batches.nextID,
		answers: make([]ItemAnswer, len(request.Items)), undecided: len(request.Items), due: s.now + maxHoldWait,
	}
	s.batches.calls[b.id] = b
	s.batches.nextID += CallID(len(b.Items))
	s.startParts(b, call.From)
}

// startParts starts renewals and releases first, so that it is the new requests that meet a limit.
func (s *Server) startParts(b *batchCall, from Origin) {
	b.renews = slices.ContainsFunc(b.Items, BatchItem.renews)
	s.refuseMalformed(b)
	for _, urgent := range [...]bool{true, false} {
		for i := range b.Items {
			item, id := &b.Items[i], b.firstPart+CallID(i)
			if b.answers[i].State != 0 || urgent != (item.renews() || item.Action != HoldTicket) {
				continue
			}
			s.batches.parts[id] = b
			part := Call{ID: id, Request: item.request(), From: from}
			if b.renews && s.mustWaitItsTurn(part) { // which would hold up the renewals
				s.refuse(id, Overloaded, crowded)
			} else {
				s.dispatch(part)
			}
		}
	}
}

// refuseMalformed refuses invalid sets, and each further Hold of a ticket. That would supersede the first one, and end
// its own batch.
func (s *Server) refuseMalformed(b *batchCall) {
	seen := map[lockfsm.SessionID]bool{}
	for i := range b.Items {
		item := &b.Items[i]
		if item.Action != HoldTicket {
			continue
		}
		if err := item.checkSet(); err != nil {
			b.hasNews = true
			s.decidePart(b, b.firstPart+CallID(i), item.refused(HoldInvalid, codeInvalidSet, err.Error()))
		} else if item.Ticket != 0 && seen[item.Ticket] {
			b.hasNews = true
			s.decidePart(b, b.firstPart+CallID(i), item.refused(HoldInvalid, codeDuplicate, duplicateMessage))
		}
		seen[item.Ticket] = true
	}
}

// hasOtherTTL reports whether an item begins to use a spare ticket that does not have the TTL which it asks for. The
// lock of a holder that dies would stay taken for longer than that. /v1/hold takes TTLs with fractions of milliseconds.
func (s *Server) hasOtherTTL(item *holdCall) bool {
	session, lives := s.machine.Session(item.Ticket)
	return lives && item.TTL != 0 && (item.TTL-session.TTL).Abs() > time.Millisecond && s.proposesAcquire(item)
}

// answerPart records the final answer of a part.
func (s *Server) answerPart(b *batchCall, id CallID, answer Answer) {
	item := s.batches.item(id)
	delete(s.batches.parts, id)
	b.hasNews = true
	switch a := answer.(type) {
	case Holding:
		s.decidePart(b, id, ItemAnswer{Holding: a})
	case ItemAnswer:
		s.decidePart(b, id, a)
	case lockfsm.Result:
		s.decidePart(b, id, item.refusedBy(a.Status))
	case limitRefusal:
		b.refusals = append(b.refusals, Overloaded)
		s.decidePart(b, id, item.refused(HoldDeferred, a.code, a.why))
	case Refusal:
		if a.Reason == NotLeader || a.Reason == Stopping || a.Reason == Unknown {
			b.failure, s.batches.changed = a.Detail, append(s.batches.changed, b)
			return
		}
		b.refusals = append(b.refusals, a.Reason)
		s.decidePart(b, id, item.refusedFor(a))
	}
}

func (s *Server) decidePart(b *batchCall, id CallID, answer ItemAnswer) {
	if b.answers[id-b.firstPart].State == 0 {
		b.undecided--
	}
	if b.answers[id-b.firstPart] = answer; b.undecided == 0 {
		s.batches.changed = append(s.batches.changed, b)
	}
}

// notePartWaits records that a part waits in a queue, until the time due at the latest.
func (s *Server) notePartWaits(b *batchCall, id CallID, due time.Duration) {
	b.due = min(b.due, due)
	s.decidePart(b, id, ItemAnswer{Holding: Holding{State: HoldWaiting, Ticket: s.batches.item(id).Ticket}})
}

// supersede ends the wait of the part that waits at a place, if there is one. Thus a client can replace its waiting
// call without closing that call's connection.
func (s *Server) supersede(place lockfsm.Place) {
	waiters := s.calls.waiting[place]
	if at := slices.IndexFunc(waiters, func(w waiter) bool { return s.batches.parts[w.call] != nil }); at >= 0 {
		s.endHoldWait(waiters[at].call)
	}
}

// answerBatches answers the batches that have nothing left to wait for. That is left to the end of a Drain, because
// their other parts are withdrawn from tables that the caller of answerPart may be walking.
func (s *Server) answerBatches() {
	for _, b := range s.batches.changed {
		switch {
		case s.batches.calls[b.id] != b: // answered, or hung up
		case b.failure != "": // other parts may have been executed
			s.dropBatch(b)
			s.refuse(b.id, Unknown, b.failure)
		case b.hasNews:
			s.finishBatch(b)
		default:
			s.addHoldTimeout(b.id, b.due)
		}
	}
	clear(s.batches.changed)
	s.batches.changed = s.batches.changed[:0]
}

func (s *Server) finishBatch(b *batchCall) {
	if b.undecided != 0 {
		panic("server: a batch is answered before the log has decided all its items")
	}
	s.dropBatch(b)
	for _, reason := range b.refusals {
		s.statistics.Refused[reason]++
	}
	s.reply(b.id, BatchAnswered{Items: b.answers})
}

// dropBatch forgets a batch, and hangs up its unanswered parts. Their tickets keep their places.
func (s *Server) dropBatch(b *batchCall) {
	delete(s.batches.calls, b.id)
	for i := range b.Items {
		id := b.firstPart + CallID(i)
		switch {
		case s.batches.parts[id] == nil:
		case b.answers[i].State == HoldWaiting: // it is in no other table
			delete(s.holds, id)
			s.calls.hangup(id)
		default:
			s.hangup(id)
		}
		delete(s.batches.parts, id)
	}
}
