package server

import (
	"fmt"
	"time"

	"lockd/internal/product/operation"
	"lockd/lockfsm"
	"lockd/raft"
)

// limitRefusal is a refusal as Overloaded, with the code that tells a batch's client which limit is reached.
type limitRefusal struct {
	code ItemCode
	why  string
}

const crowded = "too many requests for sessions and locks are in flight at this member"

// checkAdmission says why the leader does not propose a command for now. If it does, the field why is empty.
func (s *Server) checkAdmission(command lockfsm.Command, by principal) limitRefusal {
	if _, acquires := command.(lockfsm.Acquire); acquires {
		if left := s.machine.Settings().GrantsFrom - s.machine.Time(); left > 0 {
			return limitRefusal{codeRecovering, fmt.Sprintf(
				"the cluster was recovered, and grants no lock for another %v, until the old leases are over",
				max(left.Round(time.Second), time.Second))}
		}
	}
	if why := s.overQuota(command, by); why != "" {
		return limitRefusal{codeQuota, why}
	}
	if why := s.acquireYields(command, by); why != "" {
		return limitRefusal{codeQuota, why}
	}
	if s.crowdsOut(command) {
		return limitRefusal{codeTooManyCalls, crowded}
	}
	return limitRefusal{codeMemoryLimit, s.lackOfMemory(command, by)}
}

// hasRoomFor tells whether the calls in flight leave room for a request. The last eighth of MaxCalls is a reserve, half
// of it for renewals and half for giving back, so that neither can use up what the other needs.
func (s *Server) hasRoomFor(request Request) bool {
	calls, limit := s.calls.inFlight, s.config.MaxCalls
	if 2*calls < limit || calls >= limit {
		return calls < limit
	}
	switch r := request.(type) {
	case lockfsm.Renew:
		return len(r.Sessions) != 1 || s.admitRenewal(r.Sessions[0])
	case *ticket:
		if r.Action == HoldTicket {
			return r.Ticket == 0 || s.admitRenewal(r.Ticket)
		}
	}
	if givesBack(request) {
		return 16*(calls-len(s.renewals.preferred)) < 15*limit
	}
	return operation.Of(request).Path != operation.Read || !s.onlyReserveIsLeft() // see also crowdsOut
}

// admitRenewal is for a member that has half of its calls in flight. It admits one renewal for each live session until
// the log has moved on. So a flood of renewals takes no room from other calls, nor from other sessions. A few sessions
// that have ended are admitted too, so that their clients learn of it.
func (s *Server) admitRenewal(session lockfsm.SessionID) bool {
	r := &s.renewals
	_, lives := s.machine.Session(session)
	if !lives && 64*len(r.preferred) >= s.config.MaxCalls || r.preferred[session] || s.onlyReserveIsLeft() && 16*len(r.preferred) >= s.config.MaxCalls {
		return false
	}
	if r.preferred == nil {
		r.preferred = map[lockfsm.SessionID]bool{}
	}
	r.preferred[session] = true
	return true
}

// givesBack tells whether a request ends a grant, a wait or a session.
func givesBack(request Request) bool {
	switch r := request.(type) {
	case lockfsm.Release, lockfsm.Cancel, lockfsm.Close, lockfsm.Revoke:
		return true
	case *ticket:
		return r.Action != HoldTicket
	}
	return false
}

// crowdsOut tells whether a request for a session or a lock would take room that is kept for renewals and releases:
// the last eighth of the calls in flight, or the second half of the entries that may be uncommitted.
func (s *Server) crowdsOut(command lockfsm.Command) bool {
	return addsToState(command) && (s.onlyReserveIsLeft() || 2*s.proposals.bytes >= s.config.Raft.MaxUncommittedBytes)
}

// onlyReserveIsLeft tells whether the calls in flight have reached the last eighth of MaxCalls.
func (s *Server) onlyReserveIsLeft() bool { return 8*s.calls.inFlight >= 7*s.config.MaxCalls }

// isNew tells whether a command is an Acquire that may add a lock or a waiter, whatever it acknowledges.
func (s *Server) isNew(command lockfsm.Command) bool {
	acquire, is := command.(lockfsm.Acquire)
	if !is || acquire.Sequence != 0 && acquire.Sequence <= acquire.Acknowledged {
		return false
	}
	acquire.Acknowledged = 0
	return s.machine.Growth(acquire) > 0
}

// addsToState tells whether a command asks for a session or a lock.
func addsToState(command lockfsm.Command) bool {
	switch command.(type) {
	case lockfsm.Open, lockfsm.Acquire:
		return true
	}
	return false
}

// lackOfMemory says that a command might let the state outgrow the smallest budget of any voter. Empty: it fits.
func (s *Server) lackOfMemory(command lockfsm.Command, by principal) string {
	member, budget := s.node.SmallestBudget()
	// Commands that are proposed and not applied yet may add to the state as well.
	used := s.machine.Bytes() + s.proposals.growth + s.inheritedGrowth
	if budget == 0 || used+maxGrowth <= budget {
		return ""
	}
	limit := budget
	switch command.(type) {
	case lockfsm.Release, lockfsm.Cancel, lockfsm.Revoke:
		// Even one that frees nothing lets its client go on, such as the Cancel of an Acquire that was refused here.
		limit += budget / 2
	}
	growth := s.machine.Growth(command)
	if s.attributes(by) {
		growth = s.machine.Growth(lockfsm.Attributed{By: by.caller(command), Command: command})
	}
	if used > s.machine.Bytes() && s.isNew(command) {
		growth = maxGrowth // what it frees by acknowledging answers, a command in flight may free already
	}
	if growth == 0 || used+growth <= limit {
		return ""
	}
	return fmt.Sprintf("the memory limit is reached: member %d has room for %d bytes of sessions and locks. "+
		"Try again when some are released, or give it more memory", member, budget)
}

// countInherited bounds what the entries of earlier leaders add to the state, which a new leader has not applied yet.
func (s *Server) countInherited() {
	s.inheritedGrowth = 0
	for _, e := range s.node.Entries(raft.Index(s.machine.Revision()) + 1) {
		s.inheritedGrowth += fixedGrowth + int64(len(e.Data))
	}
}

// maxGrowth is more than any command adds to the state.
const maxGrowth = fixedGrowth + lockfsm.MaxName + lockfsm.MaxValue + lockfsm.MaxIdentity

// fixedGrowth is more than any command adds to the state beside the bytes of its entry.
const fixedGrowth = 2048
