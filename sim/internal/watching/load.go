package watching

import (
	"fmt"

	"lockd/lockfsm"
	"lockd/server"
	"lockd/sim/draw"
)

// The commands of a drill only have to make events, so their answers are not checked.

func (c *cluster) acquisition(name string) lockfsm.Acquire {
	last := &c.sessions[c.Below(len(c.sessions))]
	last.Acknowledged, last.Sequence = last.Sequence, last.Sequence+1
	return lockfsm.Acquire{Request: *last, Name: name}
}

// tokenOf returns the token of a lock's exclusive grant, or zero.
func (c *cluster) tokenOf(name string) lockfsm.Token {
	token, _ := c.state.Holder(name)
	return token
}

// change takes a lock, queues for it, revokes it or releases it.
func (c *cluster) change(name string, valueBytes int) {
	token := c.tokenOf(name)
	switch what := c.Below(8); {
	case token == 0 || what == 0:
		acquire := c.acquisition(name)
		acquire.Wait, acquire.Value = lockfsm.Forever, make([]byte, valueBytes)
		c.ask(acquire)
	case what == 1:
		c.ask(lockfsm.Revoke{Name: name, Token: token, By: "operator", Reason: draw.Pick(c.Draws, "hung", longReason)})
	default:
		c.ask(lockfsm.Release{Name: name, Token: token})
	}
}

const longReason = "the job has not written anything since midnight, and the one of today waits for it"

// floodLocks is how many locks a flood takes at once.
const floodLocks = 250

// flood takes and releases locks whose names begin with prefix, until about count grants have ended.
func (c *cluster) flood(prefix string, count int) {
	names := make([]string, min(count, floodLocks))
	for i := range names {
		names[i] = fmt.Sprint(prefix, i)
	}
	for range count / len(names) {
		for _, name := range names {
			c.send(c.leader, c.acquisition(name), func(server.Answer) {})
		}
		c.settle()
		for _, name := range names {
			c.send(c.leader, lockfsm.Release{Name: name, Token: c.tokenOf(name)}, func(server.Answer) {})
		}
		c.settle()
	}
}
