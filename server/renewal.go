package server

import (
	"slices"
	"strings"
	"time"

	"lockd/lockfsm"
)

const (
	// maxRenewals bounds the number of sessions that one entry renews.
	maxRenewals = 1024
	// leaseDivisor limits how long a renewal may wait: the rest of the session's lease, divided by this.
	leaseDivisor = 32
)

// renewals holds the renewals that are not proposed yet. Each entry costs an fsync on every disk and a message to every
// member, and thousands of idle clients send nothing but renewals, each at a time of its own. So the first renewal is
// proposed at once. Those that follow within Config.RenewalDelay wait, and share one entry, or the record and the
// messages of any other command.
type renewals struct {
	waiting      []renewal
	due          time.Duration // when they must be proposed at the latest
	batchUntil   time.Duration // renewals that come in before this time wait for others
	entryPending bool          // another entry goes out with the next Drain
	// preferred has the sessions that admitRenewal has let in since the last entry was applied.
	preferred map[lockfsm.SessionID]bool
}

// renewal is a call for one session's renewal.
type renewal struct {
	call    CallID
	session lockfsm.SessionID
	// nextRevocation is as in lockfsm.Renew.
	nextRevocation uint64
	from           Origin
	owns           bool // as in asker
}

// compare is zero for renewals that can share an entry, which has one lockfsm.Caller.
func (r renewal) compare(other renewal) int {
	switch {
	case r.owns && other.owns:
		return 0
	case r.owns:
		return -1
	case other.owns:
		return 1
	}
	return strings.Compare(r.from.Identity, other.from.Identity)
}

// renew accepts a renewal.
func (s *Server) renew(call Call, c lockfsm.Renew) {
	switch id := call.ID; {
	case len(c.Sessions) != 1 || len(c.NextRevocation) > 1:
		s.refuse(id, Invalid, "a call renews one session")
	case s.diskFull:
		s.refuse(id, DiskFull, "")
	default:
		r := &s.renewals
		due := min(max(s.now, r.batchUntil), s.now+s.maxRenewalDelay(c.Sessions[0]))
		if len(r.waiting) == 0 || due < r.due {
			r.due = due
		}
		added := renewal{call: id, session: c.Sessions[0], from: call.From, owns: s.owns(call.From, c.Sessions[0])}
		if len(c.NextRevocation) > 0 {
			added.nextRevocation = c.NextRevocation[0]
		}
		r.waiting = append(r.waiting, added)
		if len(r.waiting) == maxRenewals {
			s.proposeRenewals()
		}
	}
}

// maxRenewalDelay is how long a session's renewal may wait: a small part of what is left of the lease, and not at all
// when half of the lease is gone.
func (s *Server) maxRenewalDelay(id lockfsm.SessionID) time.Duration {
	session, lives := s.machine.Session(id)
	left := session.Left - (s.node.Clock() - s.machine.Time())
	if !lives || 2*left < session.TTL {
		return 0
	}
	return left / leaseDivisor
}

// renewalsDue tells whether the waiting renewals are to be proposed now.
func (s *Server) renewalsDue() bool {
	r := &s.renewals
	return len(r.waiting) > 0 && (s.now >= r.due || r.entryPending)
}

// proposeRenewals proposes one entry for all callers that own their sessions, and one for each other identity.
func (s *Server) proposeRenewals() {
	batch := s.renewals.waiting
	if len(batch) == 0 {
		return
	}
	slices.SortStableFunc(batch, renewal.compare)
	first := 0
	for i := range batch {
		if i+1 == len(batch) || batch[i+1].compare(batch[i]) != 0 {
			s.proposeRenew(batch[first : i+1])
			first = i + 1
		}
	}
	s.renewals.waiting, s.renewals.batchUntil = batch[:0], s.now+s.config.RenewalDelay
}

// proposeRenew proposes renewals in one entry, under the rules that are in force now.
func (s *Server) proposeRenew(batch []renewal) {
	by := s.gate.askerOf(batch[0].from)
	by.owns = batch[0].owns
	if err := s.propose(s.renewCommand(batch), proposal{renewals: slices.Clone(batch), by: by}); err != nil {
		for _, r := range batch {
			s.refuse(r.call, reasonOf(err), err.Error())
		}
	}
}

// renewCommand leaves out what the clients say of revocations if the version in force has none.
func (s *Server) renewCommand(batch []renewal) lockfsm.Renew {
	command := lockfsm.Renew{Sessions: make([]lockfsm.SessionID, len(batch))}
	for i, r := range batch {
		command.Sessions[i] = r.session
	}
	if s.machine.Version() >= lockfsm.RevocationVersion {
		command.NextRevocation = make([]uint64, len(batch))
		for i, r := range batch {
			command.NextRevocation[i] = r.nextRevocation
		}
	}
	return command
}
