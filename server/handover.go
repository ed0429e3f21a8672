package server

import (
	"time"

	"lockd/raft"
)

// handover is the state of a leadership transfer.
type handover struct {
	stopping bool
	due      time.Duration // when the Transfer calls are told that the outcome is unknown
}

// handOver asks consensus to transfer leadership. From then on consensus accepts no commands, so the renewals that wait
// are proposed first.
func (s *Server) handOver(to raft.ID) error {
	s.proposeRenewals()
	return s.node.Transfer(s.now, to)
}

// transfer starts a leadership transfer. The call is answered when the transfer is complete or was given up.
func (s *Server) transfer(c *call, t Transfer) {
	switch err := s.handOver(t.To); {
	case err == raft.ErrNotMember && t.To == s.config.Raft.ID:
		s.refuse(c, Invalid, "that member leads already")
	case err == raft.ErrNotMember:
		s.refuse(c, Invalid, "there is no such other member to hand over to")
	case err != nil:
		s.refuse(c, reasonOf(err), clientMessage(err))
	default:
		s.calls.move(c, forHandover)
		s.handover.due = s.now + 3*s.node.ElectionTime()
	}
}

// stop hands leadership over, if this node leads and another member can take over.
func (s *Server) stop() {
	if !s.handover.stopping {
		s.handover.stopping = true
		_ = s.handOver(0)
	}
}

// Stopped tells whether a server that was asked to stop has given up leadership. If the node ends now, the others need
// not wait for an election timeout. A leader that no other member can replace keeps leading; its shell ends it after a
// time limit.
func (s *Server) Stopped() bool { return s.handover.stopping && !s.leads() }

// noteHandover answers the Transfer calls when the transfer has ended.
func (s *Server) noteHandover() {
	if s.calls.len(forHandover) == 0 || s.node.Status().Transfer != 0 {
		return
	}
	leader := s.node.Leader()
	if leader == 0 && s.now < s.handover.due {
		return // the new leader has not sent anything yet
	}
	for _, c := range s.calls.all(forHandover) {
		if leader == 0 || s.leads() {
			s.refuse(c, Unknown, "no other member was seen to take over in time")
		} else {
			s.reply(c, Transferred{Leader: leader})
		}
	}
}
