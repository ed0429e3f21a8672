package sim

import (
	"fmt"

	"lockd/internal/harness/trace"
	"lockd/raft"
	"lockd/server"
	"lockd/sim/internal/rafttrace"
	"lockd/wire"
)

// These functions record the calls of clients from end to end, if the run is recorded. A frame carries several calls or
// replies, and each has a cause of its own.

// tracedCalls has the last event of each call on a client's connection, until its next event.
type tracedCalls map[tracedCall]trace.ID

type tracedCall struct {
	client int32
	id     uint64
	reply  bool
}

func (t tracedCalls) take(key tracedCall) trace.ID {
	id := t[key]
	delete(t, key)
	return id
}

// call sends a frame of calls to a member.
func (c *client) call(member int, frame []byte) {
	w := c.world
	cause := w.Log().Current()
	if w.Log() != nil {
		c.traceCalls(member, frame)
	}
	w.Network.Call(c.place, member, frame)
	w.Log().Resume(cause)
}

func (c *client) traceCalls(member int, frame []byte) {
	log, to := c.world.Log(), trace.ServerPlace(member+1)
	cause := log.Current()
	calls, _, _ := wire.DecodeCalls(frame) // a frame that can't be decoded fails the run when it arrives
	for _, one := range calls {
		e := c.event(trace.Send, "calls %s: %s", to, describe(one.Request))
		e.Peer, e.Causes[0] = to, cause
		c.world.tracedCalls[tracedCall{client: int32(c.place), id: one.ID}] = log.Enter(e)
	}
}

func (m *member) event(kind trace.Kind, clause string, arguments ...any) trace.Event {
	place := trace.ServerPlace(int(m.id))
	return trace.Event{Kind: kind, Place: place, Text: string(place) + " " + fmt.Sprintf(clause, arguments...)}
}

// traceInput records an input of the server that is no raft.Input.
func (m *member) traceInput(input any) {
	log := m.world.Log()
	switch in := input.(type) {
	case raft.Input:
	case server.Call:
		c := m.calls[in.ID]
		e := m.event(trace.Receive, "takes call %d of %s: %s", in.ID, c.callerName(), describe(in.Request))
		if c.caller != nil {
			e.Peer = trace.ClientPlace(int(c.caller.client) + 1)
			e.Causes[0] = m.world.tracedCalls.take(tracedCall{client: c.caller.client, id: c.caller.id})
		}
		c.traced = log.Enter(e)
	case server.Hangup:
		log.Enter(m.event(trace.Note, "is told that the caller of call %d has hung up", in.ID))
	case forged:
		log.Enter(m.event(trace.Fault, "is given a forged message: %s", rafttrace.Describe(in.envelope)))
	default:
		log.Enter(m.event(trace.Note, "is given %s", describe(input)))
	}
}

func (c *call) callerName() string {
	switch {
	case c.caller != nil:
		return string(trace.ClientPlace(int(c.caller.client) + 1))
	case c.line != nil:
		return fmt.Sprintf("the relay of s%d", c.line.from.id)
	}
	return "a local caller"
}

// traceReplies records the replies of a drain, before any oracle has seen them.
func (m *member) traceReplies() {
	log := m.world.Log()
	for _, queued := range m.output.Queued {
		log.Add(m.event(trace.Note, "says that call %d waits at place %d", queued.Call, queued.Place))
	}
	for _, reply := range m.output.Replies {
		c := m.calls[reply.Call]
		if c == nil {
			log.Add(m.event(trace.Send, "answers call %d, for which nobody waits: %s", reply.Call, describeAnswer(reply.Answer)))
			continue
		}
		e := m.event(trace.Send, "answers call %d of %s, %s: %s", reply.Call, c.callerName(), summarize(c.request), describeAnswer(reply.Answer))
		if e.Causes[1] = c.traced; c.caller != nil {
			e.Peer = trace.ClientPlace(int(c.caller.client) + 1)
		}
		if c.traced = log.Add(e); c.caller != nil {
			m.world.tracedCalls[tracedCall{c.caller.client, c.caller.id, true}] = c.traced
		}
	}
}

// summarize names a request, and its lock if it has one.
func summarize(request server.Request) string {
	text := describe(request)
	name := trace.TypeName(request)
	for topic := range trace.Topics(text) {
		if topic.Kind == trace.LockTopic {
			return name + " of lock " + trace.LockName(topic.Name)
		}
	}
	return name
}

// traceFrame makes the last reply of a frame the current event, for the network to carry or to lose.
func (m *member) traceFrame(f *frame) {
	m.world.Log().Resume(m.world.tracedCalls[tracedCall{f.client, f.replies[len(f.replies)-1].ID, true}])
}

func (c *client) traceReply(member int32, reply wire.Reply) {
	from := trace.ServerPlace(int(member) + 1)
	e := c.event(trace.Receive, "receives from %s: %s", from, describeAnswer(reply.Answer))
	e.Peer, e.Causes[0] = from, c.world.tracedCalls.take(tracedCall{int32(c.place), reply.ID, true})
	if e.Causes[0] == 0 { // no server has sent it
		e = c.event(trace.Client, "can't encode a call for %s: %s", from, describeAnswer(reply.Answer))
	}
	c.world.Log().Enter(e)
}
