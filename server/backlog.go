package server

import (
	"slices"

	"lockd/lockfsm"
)

// backlogDivisor says when commands begin to wait: when those that are proposed and not applied have
// Raft.MaxUncommittedBytes divided by this.
const backlogDivisor = 64

// backlog holds commands other than renewals while the log has enough of them in flight. A renewal can't overtake
// anything in the log, and megabytes ahead of it may take longer to replicate than its lease lasts. Here it can.
//
// Calls that give something back overtake the requests for sessions and locks. No request overtakes them, because it
// may ask for what its client has just given back.
type backlog struct {
	requests, returns []waitingCall // also of callers that have hung up
	calls             map[CallID]Call
	arrivals          uint64
	// abandoned has the calls that give something back although their callers have hung up. True: it cancels a ticket.
	abandoned map[CallID]bool
}

type waitingCall struct {
	id      CallID
	arrival uint64
}

func (b *backlog) add(c Call) {
	if b.calls == nil {
		b.calls, b.abandoned = map[CallID]Call{}, map[CallID]bool{}
	}
	queue := &b.requests
	if givesBack(c.Request) {
		queue = &b.returns
	}
	b.arrivals++
	*queue, b.calls[c.ID] = append(*queue, waitingCall{c.ID, b.arrivals}), c
}

// hangUpInBacklog drops a request. A release stays, because a process may exit without waiting for its answer.
func (s *Server) hangUpInBacklog(id CallID) {
	if call, waits := s.backlog.calls[id]; waits && givesBack(call.Request) {
		s.backlog.abandoned[id] = s.cancelsTicket(id)
	} else {
		delete(s.backlog.calls, id)
	}
}

// cancelsTicket tells whether an Unhold is an item with CancelTicket.
func (s *Server) cancelsTicket(id CallID) bool {
	item := s.batches.item(id)
	return item != nil && item.Action == CancelTicket || s.backlog.abandoned[id]
}

// mustWaitItsTurn tells whether a call goes into the backlog. A request for which there is no room is refused at once.
func (s *Server) mustWaitItsTurn(c Call) bool {
	if len(s.backlog.calls) == 0 && s.logHasRoom() {
		return false
	}
	if givesBack(c.Request) {
		batch := s.batches.parts[c.ID]
		return batch == nil || !batch.renews // whose answers would wait for it
	}
	switch r := c.Request.(type) {
	case lockfsm.Command:
		return addsToState(r) && !s.crowdsOut(r)
	case Hold:
		h := s.holdOf(c.ID, r)
		return (r.Ticket == 0 || s.proposesAcquire(h)) && !s.crowdsOut(h.acquire())
	}
	return false
}

func (s *Server) logHasRoom() bool {
	return s.calls.bytes <= s.config.Raft.MaxUncommittedBytes/backlogDivisor
}

// backlogDue tells whether submitBacklog has something to do.
func (s *Server) backlogDue() bool {
	return len(s.backlog.requests)+len(s.backlog.returns) > 0 && s.logHasRoom()
}

// submitBacklog handles the oldest calls of both kinds, as far as the log has room.
func (s *Server) submitBacklog() {
	for b := &s.backlog; s.backlogDue(); {
		if len(b.returns) > 0 {
			s.submitFirst(&b.returns)
		}
		if len(b.requests) > 0 && (len(b.returns) == 0 || b.requests[0].arrival < b.returns[0].arrival) {
			s.submitFirst(&b.requests)
		}
	}
}

func (s *Server) submitFirst(queue *[]waitingCall) {
	id := (*queue)[0].id
	*queue = (*queue)[1:]
	call, waits := s.backlog.calls[id]
	delete(s.backlog.calls, id)
	earlier := len(s.replies)
	switch {
	case !waits:
	case s.handover.stopping:
		s.refuse(id, Stopping, "")
	default:
		s.start(call)
	}
	if _, abandoned := s.backlog.abandoned[id]; abandoned {
		delete(s.backlog.abandoned, id)
		s.hangup(id)
		others := slices.DeleteFunc(s.replies[earlier:], func(r Reply) bool { return r.Call == id })
		s.replies = s.replies[:earlier+len(others)]
	}
}

// failBacklog refuses the calls when leadership is lost. None of them was proposed.
func (s *Server) failBacklog() {
	for _, c := range append(s.backlog.returns, s.backlog.requests...) {
		_, abandoned := s.backlog.abandoned[c.id]
		if _, waits := s.backlog.calls[c.id]; waits && !abandoned {
			s.refuse(c.id, NotLeader, "")
		}
	}
	s.backlog = backlog{}
}
