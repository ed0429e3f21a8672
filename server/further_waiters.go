package server

import (
	"cmp"
	"fmt"

	"lockd/internal/product/access"
	"lockd/lockfsm"
)

// One client's backlog must not use up the quota of its identity, which other machines share. So a client's further
// waiters for a name, after its first, get only half of the quota. Beyond that they are refused, and wait in their
// process. The first waiter is never refused below the quota, so separate machines lose nothing.
//
// The leader decides this by the entries that are applied. Requests in flight can exceed the half, but not the quota.

// ticketYields says why a ticket that its client has marked as a further waiter is deferred. Empty: it is not. A ticket
// that is in the queue already is deferred too, because first waiters may have needed the room since.
func (s *Server) ticketYields(t *ticket, from Origin) string {
	if !t.Yields || t.Token != 0 || t.NoWait {
		return ""
	}
	answer, asked := s.machine.Answer(t.acquire())
	if asked && answer.Status != lockfsm.Waiting || !asked && t.Shape != lockfsm.Exclusive && s.machine.Available(t.Name, t.Shape) {
		return "" // it is no waiter
	}
	used, quota := s.usageOf(from.Identity)
	if t.Ticket == 0 {
		used.Sessions++
	}
	if !asked {
		used.Waiters++
	}
	return cmp.Or(overHalf(from, "sessions", used.Sessions, quota.Sessions), overHalf(from, "waiters", used.Waiters, quota.Waiters))
}

// acquireYields is ticketYields for a new Acquire whose session waits for the name already. It leaves out those without
// a sequence number, whose callers don't retry. It also leaves out a bounded Wait, which clients would retry beyond its
// bound. A client that sends a WaitLimit instead has a deadline of its own.
func (s *Server) acquireYields(command lockfsm.Command, from Origin) string {
	a, acquires := command.(lockfsm.Acquire)
	if !acquires || a.Sequence == 0 || a.Wait != lockfsm.Forever || !s.gate.enforces() || s.machine.Lock(a.Name).Waiters == 0 {
		return ""
	}
	used, quota := s.usageOf(from.Identity)
	if why := overHalf(from, "waiters", used.Waiters+1, quota.Waiters); why != "" && s.machine.WaitsFor(a.Session, a.Name) && s.isNew(a) {
		return why
	}
	return ""
}

// usageOf returns what an identity has, and the quota that is enforced for it.
func (s *Server) usageOf(identity string) (used lockfsm.UsageView, quota access.Quota) {
	if !s.gate.enforces() {
		return used, quota
	}
	if first := s.machine.Usage(identity, 1); len(first) > 0 && first[0].Identity == identity {
		used = first[0]
	}
	return used, s.gate.rightsOf(identity).Quota()
}

func overHalf(from Origin, what string, count, quota int) string {
	if quota <= 0 || 2*count <= quota {
		return ""
	}
	return fmt.Sprintf("%s has reached half of its quota (%s: %d), so each client gets only one place in the queue of a lock",
		from.Identity, what, quota)
}
