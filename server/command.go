package server

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"lockd/internal/product/operation"
	"lockd/lockfsm"
	"lockd/raft"
)

// handleCall starts a call, or answers it at once.
func (s *Server) handleCall(c Call) {
	if c.ID == 0 || s.batches.parts[c.ID] != nil {
		panic("server: a call needs an ID of its own")
	}
	s.statistics.Calls++
	switch path := operation.Of(c.Request).Path; {
	case path == operation.Local, s.LacksRules():
		s.start(c)
	case path == operation.Log && s.awaitsLeader():
		s.deferCall(c)
	default:
		s.dispatch(c)
	}
}

// dispatch starts a call that needs a leader, or refuses it.
func (s *Server) dispatch(c Call) {
	if h, is := c.Request.(Hold); is && h.Ticket != 0 && s.expectsLeader() {
		s.reply(c.ID, h.undecided())
		return
	}
	if reason := s.refusalReason(c.Request); reason != 0 {
		s.refuse(c.ID, reason, "")
		return
	}
	if s.mustWaitItsTurn(c) {
		s.backlog.add(c)
		return
	}
	s.start(c)
}

// weight is for how many calls in flight a call counts while it is held.
func (c Call) weight() int { return operation.Of(c.Request).Weight() }

// needsLog reports whether a request leads to commands, which only the leader can propose.
func needsLog(request Request) bool { return operation.Of(request).Path == operation.Log }

// refusalReason says why the node can't accept a call at the moment. Zero: it can.
func (s *Server) refusalReason(request Request) Reason {
	switch {
	case s.handover.stopping:
		return Stopping
	case !s.leads() && needsLog(request):
		return NotLeader
	case !s.hasRoomFor(request):
		return Overloaded
	}
	return 0
}

// inFlight is the number of calls that have no answer yet.
func (s *Server) inFlight() int {
	return s.calls.size() + len(s.renewals.waiting) + s.leaderless.weight + s.versionUpgrade.weight + len(s.backlog.calls)
}

func (s *Server) refuse(id CallID, reason Reason, detail string) {
	s.reply(id, s.refusal(reason, detail))
}

func (s *Server) refusal(reason Reason, detail string) Refusal {
	return Refusal{Reason: reason, Leader: s.leaderHint(), Detail: cmp.Or(detail, defaultDetails[reason])}
}

// defaultDetails explain the reasons of refusals for which there is nothing more specific to say.
var defaultDetails = [...]string{
	NotLeader:  "this member does not lead",
	Overloaded: "too many calls are in flight at this member",
	Invalid:    "the request can never succeed as it is",
	DiskFull:   "the disk of this member has no free space for the command",
	Stopping:   "this member is handing over and shutting down",
	Unknown:    "whether the command was carried out is not known",
}

// leaderHint is the member to try next: the target of a leadership transfer under way, or else the leader.
func (s *Server) leaderHint() raft.ID {
	if to := s.node.Status().Transfer; to != 0 {
		return to
	}
	return s.node.Leader()
}

// handleCommand validates a client's command and proposes it.
func (s *Server) handleCommand(call Call, command lockfsm.Command) {
	id := call.ID
	if renew, is := command.(lockfsm.Renew); is {
		s.renew(call, renew)
		return
	}
	if status := lockfsm.Validate(command); status != lockfsm.OK {
		s.reply(id, lockfsm.Result{Status: status})
		return
	}
	if !s.supports(command) || s.awaitsOwnership(call) {
		s.handleUnsupported(call)
		return
	}
	if s.diskFull {
		s.refuse(id, DiskFull, "")
		return
	}
	if c, closes := command.(lockfsm.Close); closes && !s.machine.Version().Supports(command) {
		command = lockfsm.Close{Session: c.Session} // Forced is only for people
	}
	p := s.proposalFor(call.From, command)
	p.call = id
	if limit := s.obstacle(command, p.by); limit.why != "" {
		s.reply(id, limit)
		return
	}
	if s.tooManyWait(command) {
		s.refuse(id, Overloaded, fmt.Sprintf("%d calls wait for locks at this member, which is the most", s.calls.blocking))
		return
	}
	if err := s.propose(command, p); err != nil {
		s.refuse(id, reasonOf(err), err.Error())
	}
}

// tooManyWait tells whether a command is an Acquire that may wait, and no more calls may wait at this member. An
// Acquire of a free lock, and the repetition of one that is decided, are answered at once and pass. But many calls for
// one free lock may be in the log together, and all but one of them will wait. So they have a bound too, a higher one.
func (s *Server) tooManyWait(command lockfsm.Command) bool {
	if blockingCount(command) == 0 || 2*s.calls.blocking < s.config.MaxCalls {
		return false
	}
	acquire := command.(lockfsm.Acquire)
	answer, _ := s.machine.Answer(acquire)
	taken := s.machine.Current(acquire.Name) != 0 && !s.machine.Available(acquire.Name, acquire.Shape)
	waits := taken && (s.isNew(acquire) || answer.Status == lockfsm.Waiting)
	return waits || 4*s.calls.blocking >= 3*s.config.MaxCalls
}

// propose appends a command to the log, after a RequireRules or a Stamp if one is due.
func (s *Server) propose(command lockfsm.Command, p proposal) error {
	s.requireRules()
	s.proposeStamp()
	return s.appendCommand(command, p)
}

func (s *Server) appendCommand(command lockfsm.Command, p proposal) error {
	s.encoded = s.encode(s.encoded[:0], command, p.by)
	index, err := s.node.Propose(s.now, s.encoded)
	if err != nil {
		return err
	}
	p.index = index
	if addsToState(command) {
		p.growth = fixedGrowth + int64(len(s.encoded))
	}
	if p.command != nil {
		p.bytes = entryOverhead + len(s.encoded)
	}
	s.calls.addProposal(p)
	s.statistics.Proposed++
	s.renewals.entryPending = true
	s.expiry.clockDue = s.now + s.config.ClockInterval // every entry carries the time
	return nil
}

func reasonOf(err error) Reason {
	if errors.Is(err, raft.ErrFull) {
		return Overloaded
	}
	return NotLeader // or it is handing its leadership over
}

// clientMessage is the text of an error of consensus for clients. It leaves out what only concerns the programmer of a
// shell.
func clientMessage(err error) string {
	for _, refusal := range []error{raft.ErrNotLeader, raft.ErrNoLeader} {
		if errors.Is(err, refusal) {
			return refusal.Error()
		}
	}
	return err.Error()
}

// hangup forgets a call. An Acquire that can't be repeated is withdrawn.
func (s *Server) hangup(id CallID) {
	if b := s.batches.calls[id]; b != nil {
		s.dropBatch(b)
		return
	}
	if w := s.watchers.calls[id]; w != nil {
		s.watchers.remove(w)
		return
	}
	delete(s.holds, id)
	s.hangUpInBacklog(id)
	if c, held := s.leaderless.held[id]; held {
		s.leaderless.weight -= c.weight()
		delete(s.leaderless.held, id)
		return
	}
	if at := slices.IndexFunc(s.renewals.waiting, func(r renewal) bool { return r.call == id }); at >= 0 {
		s.renewals.waiting = slices.Delete(s.renewals.waiting, at, at+1)
		return
	}
	if at := slices.IndexFunc(s.versionUpgrade.held, func(c Call) bool { return c.ID == id }); at >= 0 {
		s.versionUpgrade.weight -= s.versionUpgrade.held[at].weight()
		s.versionUpgrade.held = slices.Delete(s.versionUpgrade.held, at, at+1)
		return
	}
	if at := slices.Index(s.handover.calls, id); at >= 0 {
		s.handover.calls = slices.Delete(s.handover.calls, at, at+1)
		return
	}
	if s.changeCall == id {
		s.changeCall = 0
		return
	}
	if withdraw, abandoned := s.calls.hangup(id); abandoned {
		s.withdraw(withdraw)
	}
}

// withdraw takes back an Acquire, with the next Drain or as soon after it as the log has room.
func (s *Server) withdraw(w lockfsm.Withdraw) { s.withdrawals = append(s.withdrawals, w) }

func (s *Server) proposeWithdrawals() {
	for len(s.withdrawals) > 0 && s.propose(s.withdrawals[0], proposal{}) == nil {
		s.withdrawals = s.withdrawals[1:]
	}
}

// failCalls ends the calls of a leadership that was lost. A later leader may or may not commit what was proposed, so
// the outcome is unknown. Queued Acquires keep their places, and find them again at the new leader.
func (s *Server) failCalls() {
	for _, p := range s.calls.proposed {
		if p.call != 0 {
			s.refuse(p.call, Unknown, "leadership was lost before the command was decided")
		}
		for _, r := range p.renewals {
			if r.call != 0 {
				s.refuse(r.call, Unknown, "leadership was lost before the renewal was decided")
			}
		}
	}
	for _, place := range s.calls.places() {
		for _, w := range s.calls.takeWaiters(place) {
			s.refuse(w.call, Unknown, "leadership was lost while the call was queued")
		}
	}
	for _, r := range s.renewals.waiting {
		s.refuse(r.call, NotLeader, "")
	}
	for _, c := range s.versionUpgrade.held {
		s.refuse(c.ID, NotLeader, "")
	}
	s.versionUpgrade.held, s.versionUpgrade.weight = nil, 0
	s.orphans = orphans{}
	if s.changeCall != 0 {
		s.refuse(s.changeCall, Unknown, "leadership was lost before the change of the membership was decided")
		s.changeCall = 0
	}
	s.renewals = renewals{waiting: s.renewals.waiting[:0]}
	s.failClosing()
	s.failBacklog()
	s.calls.bytes = 0
	s.calls.proposed, s.calls.blocking, s.calls.growth = nil, 0, 0
	clear(s.calls.placeOf)
	s.withdrawals = nil // the next leader finds the orphaned waits by itself: see collectOrphans
}
