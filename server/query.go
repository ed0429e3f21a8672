package server

import (
	"lockd/lockfsm"
	"lockd/raft"
)

// handleQuery starts a query. Any member can answer: consensus confirms how far this node must have applied the log,
// and the answer follows when it has.
func (s *Server) handleQuery(id CallID, request Request) {
	switch q := request.(type) {
	case Transfer:
		s.transfer(id, q)
		return
	case ChangeMembers:
		s.changeMembers(id, q)
		return
	case Resume:
		if !s.leads() {
			s.refuse(id, NotLeader, "")
			return
		}
	case Check, Show, List, Sessions, Backup:
	default:
		s.refuse(id, Invalid, "no such request")
		return
	}
	if detail := invalid(request); detail != "" {
		s.refuse(id, Invalid, detail)
		return
	}
	if pageCount(request) > 0 && s.tooManyPages() {
		s.refuse(id, Overloaded, "too many listings are in flight at this member")
		return
	}
	if err := s.node.Read(s.now, uint64(id), confirmation(request)); err != nil {
		s.refuse(id, reasonOf(err), clientMessage(err))
		return
	}
	s.calls.reading[id] = request
	s.calls.pages += pageCount(request)
	s.statistics.Queried++
}

// confirmation is what a query's answer may rest on. A Backup is made for emergencies, and trusts no clock.
func confirmation(request Request) raft.Confirmation {
	lease := false
	switch q := request.(type) {
	case Check:
		lease = q.Lease
	case Show:
		lease = q.Lease
	case List:
		lease = q.Lease
	case Sessions:
		lease = q.Lease
	}
	if lease {
		return raft.ByLease
	}
	return raft.ByRound
}

// invalid says what is wrong with a query. Empty: nothing.
func invalid(request Request) string {
	switch q := request.(type) {
	case Check:
		return invalidName(q.Name)
	case Show:
		return invalidName(q.Name)
	}
	return ""
}

func invalidName(name string) string {
	if lockfsm.Validate(lockfsm.Release{Name: name, Token: 1}) == lockfsm.InvalidName {
		return "the name is empty, too long, not UTF-8, or has a control character"
	}
	return ""
}

// answerQueries answers the queries whose reads are confirmed and applied.
func (s *Server) answerQueries() {
	reads := append(s.confirmed, s.output.Reads...)
	s.confirmed = reads[:0]
	for _, r := range reads {
		if uint64(r.Index) > s.machine.Revision() {
			if len(s.unapplied) == 0 {
				panic("server: a read was confirmed at an index that is not committed")
			}
			s.confirmed = append(s.confirmed, r)
			continue
		}
		if pageCount(s.calls.reading[CallID(r.ID)]) > 0 {
			s.duePages = append(s.duePages, CallID(r.ID))
			continue
		}
		switch request := s.calls.takeQuery(CallID(r.ID)).(type) {
		case nil: // the caller has hung up
		case Resume:
			s.resume(CallID(r.ID), request)
		default:
			s.reply(CallID(r.ID), s.readMachine(request))
		}
	}
	for _, id := range s.output.Refused {
		if s.calls.takeQuery(CallID(id)) != nil {
			s.refuse(CallID(id), NotLeader, "no leader confirmed the read in time")
		}
	}
}

// readMachine answers a query from the lock machine.
func (s *Server) readMachine(request Request) Answer {
	m := s.machine
	switch q := request.(type) {
	case Check:
		current := m.Current(q.Name)
		return Checked{Valid: q.Token != 0 && q.Token == current, Current: current, Last: m.Last(), Revision: m.Revision()}
	case Show:
		return Shown{Lock: m.Lock(q.Name), Waiters: m.Waiters(q.Name, q.After, page(q.Limit)), Last: m.Last(), Revision: m.Revision()}
	case List:
		locks, more := m.Locks(q.Prefix, q.After, page(q.Limit))
		return Listed{Locks: locks, More: more, Last: m.Last(), Revision: m.Revision()}
	case Sessions:
		sessions, more := m.Sessions(q.After, page(q.Limit))
		return SessionsListed{Sessions: sessions, More: more, Revision: m.Revision()}
	case Backup:
		return BackedUp{Snapshot: s.node.SnapshotAt(raft.Index(m.Revision())), Machine: m.Snapshot()}
	}
	panic("server: a query without an answer")
}

// inspect is this node's own view, which no other member has confirmed.
func (s *Server) inspect() Inspected {
	status := s.node.Status()
	seen := Inspected{Node: status, Time: s.machine.Time(), Counts: s.machine.Counts(), Version: s.machine.Version(), Supports: s.config.Version}
	for _, f := range s.node.Followers() {
		seen.Members = append(seen.Members, Progress{
			Member: f.ID, Match: f.Match, Lag: lag(&status, f.Match), Active: f.Active, Learner: f.Learner, Slow: f.Slow,
			Supports: lockfsm.Version(f.Version),
		})
	}
	return seen
}

// lag is the number of entries that a follower lacks. A follower that has not confirmed any entry may lack the leader's
// whole log. The last index is no measure for that: the log of a recovered cluster begins far above zero.
func lag(leader *raft.Status, match raft.Index) uint64 {
	if match == 0 {
		match = leader.First - 1
	}
	return uint64(leader.Last - match)
}
