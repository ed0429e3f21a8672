package sim

import (
	"bytes"
	"slices"

	"lockd/client/session"
	"lockd/lockfsm"
)

// The servers' oracles take the commands in the log as given. So a session that sends something else than its
// application has asked for gets right answers to the wrong questions. These checks compare the two.

// noteAsked notes an Acquire of the application.
func (s *sessionWatch) noteAsked(input session.Input) {
	if acquire, is := input.(session.Acquire); is {
		s.asked = append(s.asked, acquire)
	}
}

// checkAsked checks that the application has asked for a new Acquire, with each of its fields.
func (c *client) checkAsked(sent lockfsm.Acquire) {
	s := &c.watch
	at := slices.IndexFunc(s.asked, func(a session.Acquire) bool {
		return a.Name == sent.Name && a.Wait == sent.Wait && a.AtLeast == sent.AtLeast && bytes.Equal(a.Value, sent.Value)
	})
	if at < 0 {
		c.world.judge.fail(Reason, "client %d sends %+v, which its application has not asked for", c.place+1, sent)
		return
	}
	s.asked = slices.Delete(s.asked, at, at+1)
}

// checkCloseSent checks a usable session that the application has just closed. If nothing else is under way, it tells
// the servers at once. Otherwise its locks would stay taken until its lease is over.
func (c *client) checkCloseSent() {
	s := &c.watch
	if len(s.open) == 0 && c.now() > s.disturbedAt+session.DefaultLongestPause {
		c.world.judge.fail(TimeBound, "client %d closes its session, and does not tell the servers", c.place+1)
	}
}

// checkCloseComesLast checks that a Close does not leave together with a Cancel. If it arrived first, a lock with a
// minimum time would be kept.
func (c *client) checkCloseComesLast() {
	if sendsCommand[lockfsm.Close](c.output.Sends) && sendsCommand[lockfsm.Cancel](c.output.Sends) {
		c.world.judge.fail(Reason, "client %d sends a Close together with a Cancel", c.place+1)
	}
}

func sendsCommand[C lockfsm.Command](sends []session.Send) bool {
	return slices.ContainsFunc(sends, func(s session.Send) bool { _, is := s.Command.(C); return is })
}

// checkBackoff checks a request that is sent again. Members that know no leader answer at once, so a client that asks
// the next one without a pause would spin. An answer from an earlier guess needs no pause.
func (c *client) checkBackoff(r *sentRequest) {
	const mostWithoutPause = 4
	if r.withoutPause++; r.leaderlessAt != c.now() || c.clock.LastTrouble(c.world.Now()) >= r.first.world {
		r.withoutPause = 0
	}
	if r.withoutPause > mostWithoutPause {
		c.world.judge.fail(Reason, "client %d finds no leader, and asks again %d times without a pause", c.place+1, r.withoutPause)
	}
}
