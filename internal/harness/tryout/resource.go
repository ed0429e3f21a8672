package tryout

import (
	"lockd/fence"
	"lockd/internal/harness/trace"
)

// resource is a counter. Each holder reads it at its grant, and writes the next number before it unlocks. The counter
// takes every write, and a guard beside it says which ones it would have refused.
type resource struct {
	value, writes int
	reads         int
	highest       uint64 // of the tokens
	guard         *fence.Guard
}

func newResource() resource { return resource{guard: fence.New()} }

func (r *run) admits(c *client) bool {
	return r.resource.guard.Do(r.ctx, r.lock, fence.Token(c.token), func() error { return nil }) == nil
}

func (r *run) read(c *client) {
	s := &r.resource
	switch {
	case s.reads > 0 && (c.token == 0) != (s.highest == 0):
		r.abort(c.Failure("reports a token for only some grants; tokens begin at 1"))
	case c.token == 0:
		r.find(Answer{Question: tokens, No: 1, Remark: noTokens})
	case c.token <= s.highest && !r.believes(c):
		return // an old grant has arrived late
	case c.token <= s.highest:
		r.say(trace.Note, "token %d was granted before that", s.highest)
		r.judge(tokens, false, fallingToken)
	case s.reads > 0:
		r.judge(tokens, true, "")
	}
	r.admits(c) // a read raises the mark
	s.reads, s.highest = s.reads+1, max(s.highest, c.token)
	c.seen = new(*s)
}

// discountTokens withdraws what was found about tokens if the lock does not exclude. Simultaneous grants arrive in any
// order.
func (r *run) discountTokens() {
	if r.answer(exclusion).Remark == notExclusive && r.answer(tokens).Remark != noTokens {
		*r.answer(tokens), *r.answer(fencing) = Answer{Question: tokens}, Answer{Question: fencing}
	}
}

// write does nothing if the client has written under this grant already.
func (r *run) write(c *client) {
	s, seen := &r.resource, c.seen
	if seen == nil {
		return
	}
	if s.writes == seen.writes {
		r.say(trace.Client, "%s writes %d", c.place, seen.value+1)
	} else {
		r.say(trace.Client, "%s writes %d over an update that it has not read", c.place, seen.value+1)
		r.judge(unguarded, false, lostUpdate)
	}
	if late := s.reads > seen.reads; late && c.token != 0 {
		r.judge(fencing, !r.admits(c), admittedLate)
	}
	s.value, s.writes, c.seen = seen.value+1, s.writes+1, nil
}
