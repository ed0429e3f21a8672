package sim

import (
	"fmt"
	"slices"
	"strings"

	"lockd/internal/harness/lockmodel"
	"lockd/internal/harness/trace"
	"lockd/lockfsm"
	"lockd/raft"
	"lockd/sim/internal/rafttrace"
)

// These functions record what the committed log decides. They are called only if the run is recorded, when the first
// member applies an entry.

// otherCallers is the place of grants to scripts, and to other callers that are no clients.
const otherCallers trace.Place = "other callers"

// ownerOf returns the place of a session's owner, and its name for people. The owners of the clients' own sessions
// count from 0, and enter the hash of a run, so they can't be used as they are.
func ownerOf(owner string) (trace.Place, string) {
	var number int
	if _, err := fmt.Sscanf(owner, clientOwner+"%d", &number); err == nil {
		return trace.ClientPlace(number + 1), string(trace.ClientPlace(number + 1))
	}
	if _, err := fmt.Sscanf(owner, ticketOwner+"%d", &number); err == nil {
		return trace.ClientPlace(number), owner
	}
	return otherCallers, trace.Shorten(owner, 40)
}

func (l *lockJudge) event(clause string, arguments ...any) trace.Event {
	log := l.world.Log()
	e := trace.Event{Kind: trace.Lock, Text: fmt.Sprintf(clause, arguments...)}
	if applying := log.Event(log.Current()); applying != nil {
		e.Place = applying.Place
	}
	return e
}

func (l *lockJudge) traceEntry(e *raft.Entry) {
	l.world.Log().Enter(l.event("entry %d of term %d is committed, with the cluster time %v: %s",
		e.Index, e.Term, trace.Round(e.Time), rafttrace.DescribeEntry(e, (*member)(nil))))
}

// traceApplied records what the machine under test has done with an entry, before any oracle has seen it. It may be
// called in a run that is not recorded.
func (l *lockJudge) traceApplied(command lockfsm.Command) {
	log := l.world.Log()
	if log == nil {
		return
	}
	log.Add(l.event("for entry %d the lock machine reports %s", l.replica.Revision(), describeApplied(&l.applied)))
	var changed []string
	for i := range l.applied.Events {
		e := &l.applied.Events[i]
		if e.Kind == lockfsm.EventQueued {
			l.traceWait(e)
		} else if l.waitSpans[e.Place] != nil {
			l.traceWaitEnd(e, command)
		}
		if !slices.Contains(changed, e.Name) {
			changed = append(changed, e.Name)
		}
	}
	for _, name := range changed {
		l.traceAs(trace.LockState, "lock %s, after entry %d: %s", trace.LockName(name), l.replica.Revision(), describeLock(l.replica, name))
	}
}

func (l *lockJudge) traceAs(kind trace.Kind, clause string, arguments ...any) {
	e := l.event(clause, arguments...)
	e.Kind = kind
	l.world.Log().Add(e)
}

func (l *lockJudge) traceWait(e *lockfsm.Event) {
	place, owner := ownerOf(e.Owner)
	request := describeRequest(e.Place, e.Shape)
	l.traceAs(trace.Queue, "session %d (%s) joins the queue of lock %s with %s", e.Session, owner, trace.LockName(e.Name), request)
	l.waitSpans[e.Place] = l.world.Log().BeginSpan(trace.Span{Kind: trace.WaitSpan, Place: place, Lock: e.Name, Label: request})
}

func (l *lockJudge) traceWaitEnd(e *lockfsm.Event, command lockfsm.Command) {
	_, owner := ownerOf(e.Owner)
	l.traceAs(trace.Queue, "session %d (%s) leaves the queue of lock %s after %v: %s %s", e.Session, owner,
		trace.LockName(e.Name), trace.Round(e.Duration), describeRequest(e.Place, e.Shape), describeWaitEnd(e, command))
	l.world.Log().EndSpan(l.waitSpans[e.Place])
	delete(l.waitSpans, e.Place)
}

// describeRequest names an Acquire by its entry, which is its place in the queue.
func describeRequest(place lockfsm.Place, shape lockfsm.Shape) string {
	return fmt.Sprintf("the request of entry %d (%v)", place, shape)
}

// describeWaitEnd says what has become of a request that waited. The machine has one cause for a Cancel and a Withdraw,
// so the entry's command tells them apart.
func describeWaitEnd(e *lockfsm.Event, command lockfsm.Command) string {
	_, withdraws := command.(lockfsm.Withdraw)
	switch {
	case e.Kind == lockfsm.EventGranted:
		return fmt.Sprintf("is granted token %d", e.Token)
	case e.Cause == lockfsm.CauseTimedOut:
		return "has timed out"
	case e.Cause == lockfsm.CauseSessionEnded:
		return "is dropped, because its session has ended"
	case e.Cause == lockfsm.CauseCanceled && withdraws:
		return "is withdrawn, because its caller is gone"
	case e.Cause == lockfsm.CauseCanceled:
		return "is cancelled"
	}
	return fmt.Sprintf("ends with the event %v, cause %v", e.Kind, e.Cause)
}

// describeLock lists the first holders and the first waiters of a lock.
func describeLock(machine *lockfsm.Machine, name string) string {
	const maxListed = 3
	first := machine.Lock(name)
	grants := machine.Holders(name, 0, maxListed)
	if first.Token != 0 && first.Shape == lockfsm.Exclusive {
		grants = []lockfsm.LockView{first}
	}
	var holders, waiters []string
	for _, g := range grants {
		holders = append(holders, describeHolder(g))
	}
	for _, w := range machine.Waiters(name, 0, maxListed) {
		waiters = append(waiters, fmt.Sprintf("session %d (entry %d, %v)", w.Session, w.Place, w.Shape))
	}
	return fmt.Sprintf("holders: %s; waiters: %s", listFirst(holders, first.Holders), listFirst(waiters, first.Waiters))
}

func describeHolder(g lockfsm.LockView) string {
	switch {
	case g.Kept:
		return fmt.Sprintf("nobody (token %d, %v, kept)", g.Token, g.Shape)
	case g.Revocation != nil:
		return fmt.Sprintf("session %d (token %d, %v, revoked)", g.Session, g.Token, g.Shape)
	}
	return fmt.Sprintf("session %d (token %d, %v)", g.Session, g.Token, g.Shape)
}

// listFirst joins the first items of a list, and counts the others.
func listFirst(items []string, total int) string {
	switch {
	case total > len(items):
		return fmt.Sprintf("%s and %d more", strings.Join(items, ", "), total-len(items))
	case len(items) == 0:
		return "none"
	}
	return strings.Join(items, ", ")
}

func (l *lockJudge) traceGrant(h *lockmodel.Holder) {
	log := l.world.Log()
	place, owner := ownerOf(h.Owner)
	log.Add(l.event("the model grants lock %s to session %d (%s), %s", trace.LockName(h.Name), h.Session, owner, claimOf(h).describeGrant()))
	l.grantSpans[claimOf(h).id()] = log.BeginSpan(trace.Span{Kind: trace.GrantSpan, Place: place, Lock: h.Name, Label: fmt.Sprint(h.Token)})
}

func (l *lockJudge) traceGrantEnd(g claim) {
	log := l.world.Log()
	log.Add(l.event("the model ends the grant of lock %s, %s", trace.LockName(g.name), g.describeGrant()))
	log.EndSpan(l.grantSpans[g.id()])
	delete(l.grantSpans, g.id())
}

func (l *lockJudge) traceExpiry(s *lockmodel.Session) {
	_, owner := ownerOf(s.Owner)
	e := l.event("the model expires session %d (%s), whose TTL is %v", s.ID, owner, trace.Round(s.TTL))
	e.Level = trace.Major
	l.world.Log().Add(e)
}
