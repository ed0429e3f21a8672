package sim

import (
	"slices"
	"time"

	"lockd/internal/harness/lockmodel"
	"lockd/lockfsm"
	"lockd/server"
)

// eventCalibrationCases are the cases for the oracles of revocations, watchers and the histories of locks.
func eventCalibrationCases() []calibrationCase {
	return []calibrationCase{
		{"a revoked lock passes on when its holder's work must have stopped", "", passesRevoked(lockfsm.CauseLeaseOver, 0)},
		{"it passes on before", Revocation, passesRevoked(lockfsm.CauseLeaseOver, millisecond)},
		{"it is passed on before by force", "", passesRevoked(lockfsm.CauseForced, millisecond)},
		{"a maximum time ends when it is over on the fastest clock", "", endsMaximum(2 * second)},
		{"it ends before", Revocation, endsMaximum(2*second - millisecond)},
		{"a holder is told of the log's revocation", "", tellsOfRevocation("")},
		{"it is told another reason", Revocation, tellsOfRevocation("made up")},
		{"a revoked token is called invalid", "", callsRevokedValid(false)},
		{"it is called valid", Revocation, callsRevokedValid(true)},
		{"a watcher gets the events of the log", "", watches(func(*watcher, *server.Watched) {})},
		{"it misses one", Watching, watches(func(_ *watcher, a *server.Watched) { a.Events = slices.Delete(a.Events, 2, 3) })},
		{"it gets one twice", Watching, watches(func(_ *watcher, a *server.Watched) { a.Events = append(a.Events, a.Events[4]) })},
		{"it gets two in the wrong order", Watching, watches(func(_ *watcher, a *server.Watched) { slices.Reverse(a.Events[1:3]) })},
		{"its state has a waiter too many", Watching, watches(addWaiter)},
		{"a history has all grants", "", listsHistory(func(*server.HistoryListed) {})},
		{"it lacks a grant that has ended at its horizon", "", listsHistory(forgetsFirstGrant(8))},
		{"it lacks one that has ended after its horizon", LockHistory, listsHistory(forgetsFirstGrant(7))},
		{"it names another cause", LockHistory, listsHistory(func(a *server.HistoryListed) { a.Grants[1].Cause = lockfsm.CauseExpired })},
	}
}

// passesRevoked returns a case in which a revoked lock passes on while its holder may work for some more time.
func passesRevoked(cause lockfsm.Cause, left time.Duration) func() {
	return func() {
		w := modelWithWaiters().world
		c := newClient(w, 0)
		w.clients = append(w.clients, c)
		holder, revocation := c.workers[0], &lockfsm.Revocation{Number: 1, Name: "a", Token: 1}
		holder.stage, holder.token, holder.revokedWork.until = stopping, 1, c.now()+left
		w.judge.checkRevocations([]lockfsm.Event{
			{Kind: lockfsm.EventRevoked, Cause: lockfsm.CauseRevoked, Token: 1, Revocation: revocation},
			{Kind: lockfsm.EventEnded, Cause: cause, Token: 1, Revocation: revocation},
		})
	}
}

// judgeOfRevocation returns a judge that has seen entry 8 revoke token 1 of the lock a.
func judgeOfRevocation() *judge {
	j := modelWithWaiters().world.judge
	revocation := &lockfsm.Revocation{Number: 1, Name: "a", Token: 1}
	j.checkRevocations([]lockfsm.Event{{Kind: lockfsm.EventRevoked, Cause: lockfsm.CauseRevoked, Revision: 8, Token: 1, Revocation: revocation}})
	return j
}

func tellsOfRevocation(reason string) func() {
	return func() {
		judgeOfRevocation().checkToldRevocation(&client{}, "a", &lockfsm.Revocation{Number: 1, Name: "a", Token: 1, Reason: reason})
	}
}

func callsRevokedValid(valid bool) func() {
	return func() { judgeOfRevocation().checkValidity(server.Checked{Valid: valid, Current: 1, Revision: 8}) }
}

// endsMaximum returns a case in which a lock was granted at true time zero for at most 2.5 seconds, and is revoked, on
// clocks that may be a quarter fast.
func endsMaximum(at time.Duration) func() {
	return func() {
		const maximum = 2500 * millisecond
		b := modelWithWaiters()
		b.world.knobs.drift = 250_000
		b.world.Skip(at)
		b.apply(entry(8, 0, lockfsm.Upgrade{To: lockfsm.Newest}), proposalTime{})
		b.apply(entry(9, 0, lockfsm.Acquire{Request: lockfsm.Request{Session: 2}, Name: "b", AtMost: maximum}), proposalTime{})
		b.apply(entry(10, maximum, lockfsm.Clock{}), proposalTime{at: at})
	}
}

// judgeAfterHandover returns a judge whose log has the entries of modelWithWaiters, and as entry 8 the release that
// passes the lock on. They have five events.
func judgeAfterHandover() *judge {
	w := newWorld(Config{Seed: 1, Profile: Calm, Judge: Guarantees, Members: 3, Clients: 3, Duration: second}, nil)
	w.knobs.watchers, w.knobs.eventBytes = 1, 1
	release := lockfsm.Release{Request: lockfsm.Request{Session: 2}, Name: "a", Token: 1}
	for i, command := range append(commandsWithWaiters(), release) {
		w.judge.Committed(entry(i+2, 0, command))
	}
	return w.judge
}

// watches returns a case in which a watcher gets all events of judgeAfterHandover, except for what alter changes.
func watches(alter func(*watcher, *server.Watched)) func() {
	return func() {
		j := judgeAfterHandover()
		from, to := server.Cursor{Cluster: lockmodel.Cluster, Revision: 2}, server.Cursor{Cluster: lockmodel.Cluster, Revision: 9}
		r := &watcher{member: &member{}, next: server.Watch{From: from}, copied: lockmodel.NewCopy()}
		answer := server.Watched{Next: server.Watch{From: to}}
		for e := range j.eventsBetween(from, to) {
			answer.Events = append(answer.Events, *e)
		}
		alter(r, &answer)
		j.checkWatched(r, answer)
	}
}

func addWaiter(r *watcher, _ *server.Watched) {
	r.copied.Follow(server.Watched{Events: []lockfsm.Event{{Kind: lockfsm.EventQueued, Place: 1}}})
}

// listsHistory returns a case in which a member lists the two grants of judgeAfterHandover, except for what alter
// changes.
func listsHistory(alter func(*server.HistoryListed)) func() {
	return func() {
		answer := server.HistoryListed{Revision: 8, Grants: []server.Grant{
			{Token: 2, Session: 3},
			{Token: 1, Session: 2, Cause: lockfsm.CauseReleased, EndedRevision: 8},
		}}
		alter(&answer)
		judgeAfterHandover().checkLockHistory(&member{}, server.History{Name: "a"}, 8, answer)
	}
}

func forgetsFirstGrant(horizon uint64) func(*server.HistoryListed) {
	return func(a *server.HistoryListed) { a.Grants, a.Horizon.Revision = a.Grants[:1], horizon }
}
