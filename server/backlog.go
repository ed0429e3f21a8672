package server

import "lockd/lockfsm"

// backlogDivisor says when requests for sessions and locks begin to wait: when those that are proposed and not applied
// have Raft.MaxUncommittedBytes divided by this.
const backlogDivisor = 64

// backlog holds requests for sessions and locks while the log has enough of them in flight. A renewal can't overtake
// anything in the log, and megabytes ahead of it may take longer to replicate than its lease lasts. Here it can.
type backlog struct {
	order []CallID // also of callers that have hung up
	calls map[CallID]lockfsm.Command
}

// submit handles a client's command now, or when it is its turn.
func (s *Server) submit(id CallID, command lockfsm.Command) {
	b := &s.backlog
	if !addsToState(command) || len(b.calls) == 0 && s.logHasRoom() || s.crowdsOut(command) {
		s.handleCommand(id, command)
		return
	}
	if b.calls == nil {
		b.calls = map[CallID]lockfsm.Command{}
	}
	b.order, b.calls[id] = append(b.order, id), command
}

func (s *Server) logHasRoom() bool {
	return s.calls.bytes <= s.config.Raft.MaxUncommittedBytes/backlogDivisor
}

// backlogDue tells whether submitBacklog has something to do.
func (s *Server) backlogDue() bool { return len(s.backlog.order) > 0 && s.logHasRoom() }

// submitBacklog handles the oldest requests, as far as the log has room.
func (s *Server) submitBacklog() {
	for b := &s.backlog; s.backlogDue(); b.order = b.order[1:] {
		id := b.order[0]
		command, waits := b.calls[id]
		delete(b.calls, id)
		switch {
		case !waits:
		case s.handover.stopping:
			s.refuse(id, Stopping, "")
		default:
			s.handleCommand(id, command)
		}
	}
}

// failBacklog refuses the requests when leadership is lost. None of them was proposed.
func (s *Server) failBacklog() {
	for _, id := range s.backlog.order {
		if _, waits := s.backlog.calls[id]; waits {
			s.refuse(id, NotLeader, "")
		}
	}
	s.backlog = backlog{}
}
