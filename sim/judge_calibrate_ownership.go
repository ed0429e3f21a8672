package sim

import (
	"lockd/lockfsm"
	"lockd/server"
)

func ownershipCalibrationCases() []calibrationCase {
	const all = lockfsm.ForeignSession | lockfsm.ForeignLock
	closing, release := lockfsm.Close{Session: 10}, lockfsm.Release{Name: "b", Token: 2}
	renew := lockfsm.Renew{Sessions: []lockfsm.SessionID{10}}
	answers := func(a server.Answer) func() {
		return func() { modelWithWaiters().world.judge.checkIntrusion(renew, a) }
	}
	return []calibrationCase{
		{"a session is closed by its identity", "", actsOnScript(scriptIdentity, 0, closing)},
		{"it is closed by the operator", "", actsOnScript(operatorIdentity, all, closing)},
		{"the intruder is denied that", "", actsOnScript(intruderIdentity, 0, closing)},
		{"the intruder closes it", Ownership, actsOnScript(intruderIdentity, all, closing)},
		{"the intruder renews it", Ownership, actsOnScript(intruderIdentity, all, renew)},
		{"the intruder releases its lock", Ownership, actsOnScript(intruderIdentity, all, release)},
		{"the intruder is told that a session is unknown", "", answers(lockfsm.Result{Status: lockfsm.UnknownSession})},
		{"it is told that the session is renewed", Ownership, answers(lockfsm.Result{Status: lockfsm.OK})},
	}
}

// actsOnScript returns a case in which session 10 of a script holds the lock b under token 2, and a command follows.
func actsOnScript(identity string, waived lockfsm.Objections, last lockfsm.Command) func() {
	return func() {
		l, script := modelWithWaiters(), lockfsm.Caller{Identity: scriptIdentity}
		for i, command := range []lockfsm.Command{
			lockfsm.Upgrade{To: lockfsm.Newest}, lockfsm.RequireRules{Required: true},
			lockfsm.Attributed{By: script, Command: lockfsm.Open{TTL: second}},
			lockfsm.Attributed{By: script, Command: lockfsm.Acquire{Request: lockfsm.Request{Session: 10}, Name: "b"}},
			lockfsm.Attributed{By: lockfsm.Caller{Identity: identity, Waived: waived}, Command: last},
		} {
			l.apply(entry(8+i, 0, command), proposalTime{})
		}
	}
}
