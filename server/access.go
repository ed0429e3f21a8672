package server

import (
	"lockd/internal/product/access"
	"lockd/internal/product/operation"
	"lockd/lockfsm"
	"lockd/raft"
)

// Denial says why access rules have refused a call. The numbers are on the wire and never change.
type Denial uint8

// The denials.
const (
	Unauthenticated Denial = iota + 1 // the caller has shown no valid certificate or credential
	Forbidden                         // its identity lacks a right
	NotOwner                          // the session, ticket or lock belongs to another identity
)

// Denied describes a call that the access rules do not allow, for the audit log.
type Denied struct {
	From   Origin
	Detail string // names the missing right, or the quota
	Served bool   // the rules only report, so the call was executed all the same

	Request Request // nil unless the call lacks a right
}

// maxKnownIdentities bounds the identities whose rights are kept. An issuer of JWTs may have any number of subjects.
const maxKnownIdentities = 4096

// gate holds the access rules of this member, which the shell passes to Step as an *access.Rules.
type gate struct {
	rules *access.Rules // nil: every caller may do everything
	known map[string]*access.Rights
	last  knownRights // a call asks for its caller's several times

	denied         []Denied   // in the present Drain
	overrides      []Override // likewise
	administrative []Call     // likewise

	// Entries up to here may have been proposed under other rules: before these came, or by an earlier leader.
	otherRulesThrough raft.Index
}

type knownRights struct {
	identity string
	rights   *access.Rights
}

func (s *Server) setRules(rules *access.Rules) {
	s.gate.rules, s.gate.known, s.gate.last = rules, map[string]*access.Rights{}, knownRights{}
	s.noteOtherRules()
	s.restartWatchers()
}

// restartWatchers authorizes the watchers again, which have waited with their old rights.
func (s *Server) restartWatchers() {
	waiting := s.watchers.byDue
	s.watchers.byDue = nil
	for _, w := range waiting {
		if w.call == nil {
			continue
		}
		c := s.watchers.remove(w)
		s.calls.move(c, inHand)
		if s.start(c); c.stage == forEvents {
			c.watcher.due = w.due // its client takes a late progress mark for a broken connection
		}
	}
}

func (s *Server) noteOtherRules() { s.gate.otherRulesThrough = s.node.Status().Last }

func (g *gate) enforces() bool { return g.rules != nil && !g.rules.ReportOnly }

func (g *gate) rightsOf(identity string) *access.Rights {
	if g.last.rights != nil && g.last.identity == identity {
		return g.last.rights
	}
	rights := g.known[identity]
	if rights == nil {
		if len(g.known) >= maxKnownIdentities {
			clear(g.known)
		}
		rights = g.rules.RightsOf(access.Identity(identity))
		g.known[identity] = rights
	}
	g.last = knownRights{identity, rights}
	return rights
}

// visible returns the names with a prefix that a caller may see.
func (g *gate) visible(from Origin, prefix string) access.Names {
	if !g.enforces() {
		return access.Names{{First: prefix}}
	}
	return g.rightsOf(from.Identity).Visible(prefix)
}

// authorize reports whether a call may start, and refuses it if not. It runs in the step that proposes the call's
// command, so no command gets into the log under rules that are no longer in force.
func (s *Server) authorize(c *call) bool {
	if s.gate.rules == nil {
		return s.servesWithoutRules(c)
	}
	need := s.needOf(c)
	served := s.servesUnderRules(c, need)
	if served && need.IsAdministrative() {
		s.gate.administrative = append(s.gate.administrative, c.Call)
	}
	return served
}

func (s *Server) servesUnderRules(c *call, need access.Need) bool {
	if s.gate.rightsOf(c.From.Identity).Meet(need) {
		return true
	}
	if acquire, _ := s.numberedAcquire(c); c.From.Identity != "" && s.isHidden(acquire.Session, c.From) {
		s.denyHidden(c, acquire) // Forbidden would say that no earlier copy was executed
		return false
	}
	mayBeRetry, executed := s.findRetry(c)
	if executed {
		return true // it gets its first answer; at worst, an Open replaces its session if that has just ended
	}
	if mayBeRetry && s.gate.enforces() && s.machine.Revision() < uint64(s.gate.otherRulesThrough) {
		// A denial is final, so the caller would never learn of a grant that an earlier copy in the log brings it.
		s.refuse(c, Overloaded, "the leader has yet to apply the requests that were allowed by earlier access rules")
		return false
	}
	return s.deny(c, need)
}

// needOf returns what a call demands of its caller. For a set that is the first of its needs that is not met, if any.
func (s *Server) needOf(c *call) access.Need {
	need := operation.Of(c.Request).Needs
	if t, is := c.Request.(*ticket); is && need != toKeep {
		for _, name := range t.Names {
			if need = access.On(name, access.Lock); !s.gate.rightsOf(c.From.Identity).Meet(need) {
				break
			}
		}
	}
	return need
}

// findRetry reports whether the lock machine would remember the answer to a call, and whether that answer is
// decided already.
func (s *Server) findRetry(c *call) (remembered, executed bool) {
	if c.From.Identity == "" {
		return false, false
	}
	if open, is := c.Request.(lockfsm.Open); is {
		return open.Nonce != 0, s.machine.OpenedWith(open.Nonce, c.From.Identity) != 0
	}
	acquire, numbered := s.numberedAcquire(c)
	if numbered && acquire.Sequence <= acquire.Acknowledged {
		// It can't take a lock. A holder sends it to learn whether its lock was released, and would work on if denied.
		return true, true
	}
	first, stored := s.machine.Answer(acquire)
	canceledBefore := first.Status == lockfsm.Canceled && first.Place == 0 // that answer fits any name, and tells its holder
	return numbered, stored && first.Status != lockfsm.SequenceReused && !canceledBefore
}

// numberedAcquire returns the Acquire that a request stands for, and whether the lock machine would remember its
// answer.
func (s *Server) numberedAcquire(c *call) (lockfsm.Acquire, bool) {
	switch r := c.Request.(type) {
	case lockfsm.Acquire:
		return r, r.Sequence != 0
	case *ticket:
		if r.Action == HoldTicket {
			return s.nextAcquire(r), r.Ticket != 0
		}
	}
	return lockfsm.Acquire{}, false
}

// deny records that a caller does not meet a need, and reports whether its call is served all the same.
func (s *Server) deny(c *call, need access.Need) (served bool) {
	_, disables := c.Request.(DisableRules)
	denied := Denied{
		From: c.From, Request: c.Request, Detail: need.Denial(access.Identity(c.From.Identity)),
		Served: !s.gate.enforces() && !disables,
	}
	if t, is := c.Request.(*ticket); is {
		denied.Request = t.request()
	}
	s.gate.denied = append(s.gate.denied, denied)
	if denied.Served {
		return true
	}
	refusal := Refusal{Reason: Invalid, Denial: Forbidden, Detail: denied.Detail}
	if c.From.Identity == "" {
		refusal.Denial = Unauthenticated
	}
	s.reply(c, refusal)
	return false
}
