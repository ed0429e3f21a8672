package server

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"

	"lockd/internal/product/access"
	"lockd/internal/product/operation"
	"lockd/lockfsm"
)

type traits = operation.Traits

// This is the table of operations. Each row has the traits of a request, by which the server, the transports and the
// relay treat it, and the function that executes it. The conversions to and from protobuf are in wire/operations.go,
// because this package is pure.
func init() {
	defineCommands()
	defineTickets()
	defineQueries()
	defineManagement()
}

var (
	// toKeep is the need of calls that keep or give back what the caller has: a lost right holds up none of them.
	toKeep   = access.Identified()
	toManage = access.Throughout(access.Manage)
)

func defineCommands() {
	command(func(o lockfsm.Open) traits {
		return traits{Retry: deduplicatedIf(o.Nonce != 0), Needs: access.Under("", access.Lock)}
	})
	command(func(lockfsm.Renew) traits { return traits{Retry: operation.Idempotent, Needs: toKeep, Renews: true} })
	command(func(lockfsm.Close) traits { return traits{Retry: operation.Unsafe, Needs: toKeep} })
	command(func(lockfsm.Detach) traits {
		return traits{Retry: operation.Idempotent, Needs: toKeep, Since: lockfsm.DetachVersion}
	})
	command(func(a lockfsm.Acquire) traits {
		return traits{Retry: byNumber(a.Request), Needs: access.On(a.Name, access.Lock), MayWait: mayWait(a), Bytes: len(a.Value)}
	})
	command(func(r lockfsm.Release) traits { return traits{Retry: byNumber(r.Request), Needs: toKeep} })
	command(func(c lockfsm.Cancel) traits { return traits{Retry: byNumber(c.Request), Needs: toKeep} })
	command(func(r lockfsm.Revoke) traits {
		return traits{Retry: operation.Idempotent, Needs: access.On(r.Name, access.Revoke)}
	})
	define((*Server).handleResume, func(Resume) traits { return traits{Path: operation.Leader, Needs: toKeep} })
}

func defineTickets() {
	define((*Server).handleTicket, func(t *ticket) traits { return t.traits() })
	operation.Define(func(h Hold) traits { return h.item().traits() })
	operation.Define(func(u Unhold) traits { return u.item().traits() })
	define((*Server).handleBatch, func(b HoldBatch) traits {
		return traits{
			Path: operation.Log, Retry: operation.Idempotent, MayWait: b.mayWait(), Bytes: b.bytes(), Items: len(b.Items),
			Renews: slices.ContainsFunc(b.Items, BatchItem.renews),
			Needs:  access.Identified(), // each item has the need of its Hold or Unhold
		}
	})
}

func (item BatchItem) traits() traits {
	if item.Action != HoldTicket {
		return traits{Path: operation.Log, Retry: operation.Idempotent, Needs: toKeep}
	}
	return traits{
		Path: operation.Log, Retry: operation.Idempotent, Needs: item.needs(), MayWait: item.mayWait(), Bytes: len(item.Value),
		Renews: item.Ticket != 0 && item.Token != 0,
	}
}

func defineQueries() {
	query((*Server).check, func(q Check) traits {
		return traits{Needs: access.On(q.Name, access.Lock|access.See), ByLease: q.Lease, HasLock: true, Lock: q.Name}
	})
	query((*Server).show, func(q Show) traits {
		return traits{Needs: access.On(q.Name, access.See), ByLease: q.Lease, HasLock: true, Lock: q.Name, Page: true}
	})
	queryFrom((*Server).list, func(q List) traits {
		return traits{Needs: access.Under(q.Prefix, access.See), ByLease: q.Lease, Page: true}
	})
	queryFrom((*Server).sessions, func(q Sessions) traits {
		return traits{Needs: access.Under("", access.Lock|access.See), ByLease: q.Lease, Page: true}
	})
	query((*Server).history, func(q History) traits {
		return traits{Path: localIf(q.Local), Needs: access.On(q.Name, access.See), HasLock: true, Lock: q.Name}
	})
	define((*Server).handleWatch, func(w Watch) traits {
		return traits{Path: operation.Local, Retry: operation.Idempotent, Needs: access.Under(w.Prefix, access.See), Streams: true}
	})
	queryFrom((*Server).whoAmI, func(WhoAmI) traits { return traits{Path: operation.Local, Needs: access.Identified()} })
	define((*Server).handleInspect, func(Inspect) traits { // clients find the leader with it, also to give a lock back
		return traits{Path: operation.Local, Retry: operation.Idempotent, Needs: toKeep}
	})
}

func defineManagement() {
	query((*Server).initialized, func(Init) traits { return traits{Needs: toManage} })
	query((*Server).backUp, func(Backup) traits { // for emergencies: it trusts no clock
		return traits{Needs: toManage, Streams: true}
	})
	define((*Server).disableRules, func(DisableRules) traits {
		return traits{Path: operation.Log, Retry: operation.Idempotent, Needs: toManage}
	})
	define((*Server).transfer, func(Transfer) traits { return traits{Path: operation.Leader, Needs: toManage} })
	define((*Server).changeMembers, func(ChangeMembers) traits { return traits{Path: operation.Leader, Needs: toManage} })
}

func deduplicatedIf(identified bool) operation.Retry {
	if identified {
		return operation.Deduplicated
	}
	return operation.Unsafe
}

func localIf(local bool) operation.Path {
	if local {
		return operation.Local
	}
	return operation.Read
}

func byNumber(r lockfsm.Request) operation.Retry {
	return deduplicatedIf(r.Session != 0 && r.Sequence != 0)
}

func mayWait(a lockfsm.Acquire) bool { return a.Wait != lockfsm.NoWait }

// handler is what executes the requests of one type.
type handler struct {
	start func(*Server, *call)
	read  func(*Server, *call) Answer // of a query, once it is confirmed
}

// handlers does not change once the package is initialized.
var handlers = map[reflect.Type]handler{}

// define adds an operation with a function of its own, which must see to it that the call is answered.
func define[R any](start func(*Server, *call, R), traitsOf func(R) traits) {
	operation.Define(traitsOf)
	handlers[reflect.TypeFor[R]()] = handler{start: func(s *Server, c *call) { start(s, c, c.Request.(R)) }}
}

// command adds an operation whose request is proposed as it is.
func command[C lockfsm.Command](traitsOf func(C) traits) {
	operation.Define(func(c C) traits {
		t := traitsOf(c)
		t.Path = operation.Log
		return t
	})
	handlers[reflect.TypeFor[C]()] = handler{start: func(s *Server, c *call) { s.handleCommand(c, c.Request.(lockfsm.Command)) }}
}

// query adds an operation that only reads the lock machine.
func query[Q, A any](read func(*Server, Q) A, traitsOf func(Q) traits) {
	queryFrom(func(s *Server, _ Origin, q Q) A { return read(s, q) }, traitsOf)
}

// queryFrom adds a query whose answer depends on who asks.
func queryFrom[Q, A any](read func(*Server, Origin, Q) A, traitsOf func(Q) traits) {
	operation.Define(func(q Q) traits {
		t := traitsOf(q)
		t.Path, t.Retry = cmp.Or(t.Path, operation.Read), operation.Idempotent
		return t
	})
	handlers[reflect.TypeFor[Q]()] = handler{start: (*Server).handleQuery, read: func(s *Server, c *call) Answer {
		return read(s, c.From, c.Request.(Q))
	}}
}

// start begins a call that the node has accepted.
func (s *Server) start(c *call) {
	if h, known := handlers[reflect.TypeOf(c.Request)]; known {
		switch {
		case !s.authorize(c):
		case !s.supports(c.Request):
			s.handleUnsupported(c)
		default:
			h.start(s, c)
		}
	} else if _, is := c.Request.(lockfsm.Command); is {
		s.refuse(c, Invalid, fmt.Sprintf("%T is not for clients", c.Request))
	} else {
		s.refuse(c, Invalid, "no such request")
	}
}

// readMachine answers a query from the lock machine.
func (s *Server) readMachine(c *call) Answer {
	if s.LacksRules() { // it has learned that while the query was confirmed
		return s.refusal(Stopping, lacksRules)
	}
	return handlers[reflect.TypeOf(c.Request)].read(s, c)
}
