package watching

import (
	"fmt"
	"iter"
	"sort"
	"time"

	"lockd/internal/harness/lockmodel"
	"lockd/internal/harness/trace"
	"lockd/lockfsm"
	"lockd/raft"
	"lockd/server"
	"lockd/sim/draw"
)

// cluster is three members on one clock, whose disks and network take no time. One member keeps the lead. One follower
// can be cut off, so that it falls behind.
type cluster struct {
	draw.Draws
	config           server.Config
	steps            *trace.Steps
	now              time.Duration
	members          []*member
	leader, follower *member
	cut              bool // no message reaches or leaves follower
	err              error

	caller         string // the identity of the next calls
	denied         []server.Denied
	overrides      []server.Override
	administrative []server.Call
	lastCall       server.CallID
	waiting        map[server.CallID]func(server.Answer)
	sessions       []lockfsm.Request // the last request of each

	events []lockfsm.Event // all that the leader has reported
	bytes  int             // of them
	state  lockmodel.Copy  // made from them
}

type member struct {
	*server.Server
	name       string
	inbox      []server.Input
	inTurn     int    // answers that the last Drain has given to watchers in their turn
	restoredAt uint64 // the entry of the last snapshot that it has received
}

func newCluster(d draw.Draws, steps *trace.Steps, maxCalls, memory int) *cluster {
	c := &cluster{Draws: d, steps: steps, waiting: map[server.CallID]func(server.Answer){}, state: lockmodel.NewCopy()}
	c.config = server.Config{
		Raft: raft.Config{
			ElectionTimeout: 2 * time.Second, Heartbeat: 500 * time.Millisecond, Drift: 1000, Random: d,
			MaxAppendBytes: 1 << 16, MaxInflight: 64, MaxInflightBytes: 1 << 20, MinInflightBytes: 1 << 12,
			MaxUncommittedBytes: 1 << 20, ChunkBytes: 1 << 16,
		},
		Version: lockfsm.Newest, SnapshotBytes: draw.Pick(d, 1<<10, 1<<14, 1<<30), ClockInterval: time.Minute,
		MaxCalls: maxCalls, EventBytes: memory, Cluster: lockmodel.Cluster,
	}
	steps.Add("three members start, each with room for %d calls and %d bytes of events", maxCalls, memory)
	c.members = []*member{c.start(1), c.start(2), c.start(3)}
	c.elect()
	for i := range 4 {
		opened, _ := c.ask(lockfsm.Open{TTL: lockfsm.MaxTTL, Owner: "machine-1234567"[:3*i]}).(lockfsm.Result)
		c.demand(opened.Session != 0, "the leader opens no session")
		c.sessions = append(c.sessions, lockfsm.Request{Session: opened.Session})
	}
	return c
}

func (c *cluster) elect() {
	for first := c.members[0]; c.err == nil && (first.Machine().Version() != lockfsm.Newest || first.Node().Leader() == 0); {
		c.pass(time.Second)
		c.demand(c.now < time.Minute, "no leader is elected")
	}
	leads := max(1, c.members[0].Node().Leader())
	c.leader, c.follower = c.members[leads-1], c.members[leads%3]
	c.leader.name, c.follower.name = "the leader", "the follower"
}

func (c *cluster) start(id raft.ID) *member {
	config := c.config
	config.Raft.ID, config.Raft.Incarnation = id, uint64(id)
	membership := raft.Membership{Members: []raft.Member{{ID: 1, Incarnation: 1}, {ID: 2, Incarnation: 2}, {ID: 3, Incarnation: 3}}}
	started, err := server.New(config, raft.Stored{Term: 1, Snapshot: raft.Snapshot{Index: 1, Term: 1, Membership: membership}}, 0)
	if err != nil {
		panic(err)
	}
	return &member{Server: started, name: "a member", inbox: []server.Input{server.TimeOfDay{At: 1 << 40}}}
}

// demand keeps the first failure of a drill.
func (c *cluster) demand(holds bool, format string, arguments ...any) {
	if !holds && c.err == nil {
		c.err = fmt.Errorf(format, arguments...)
	}
}

// send makes a call, which the member takes at the next settle.
func (c *cluster) send(m *member, request server.Request, answered func(server.Answer)) server.CallID {
	c.lastCall++
	c.waiting[c.lastCall], m.inbox = answered, append(m.inbox, server.Call{ID: c.lastCall, Request: request, From: server.Origin{Identity: c.caller}})
	return c.lastCall
}

func (c *cluster) hangUp(m *member, call server.CallID) {
	if c.waiting[call] != nil {
		delete(c.waiting, call)
		m.inbox = append(m.inbox, server.Hangup{ID: call})
	}
}

// ask returns the leader's answer to a request, or nil if that takes time.
func (c *cluster) ask(request server.Request) (answer server.Answer) {
	call := c.send(c.leader, request, func(a server.Answer) { answer = a })
	c.settle()
	c.hangUp(c.leader, call)
	return answer
}

// maxRounds is far more than the members need for all that takes no time.
const maxRounds = 10_000

// settle lets everything happen that takes no time.
func (c *cluster) settle() {
	for round, busy := 0, true; busy && c.err == nil; round++ {
		c.demand(round < maxRounds, "the members never come to rest")
		busy = false
		for _, m := range c.members {
			busy = c.run(m) || busy
		}
	}
}

// pass lets time pass, and stops at each deadline of a member.
func (c *cluster) pass(d time.Duration) {
	c.settle()
	for end := c.now + d; c.now < end && c.err == nil; c.settle() {
		c.now = end
		for _, m := range c.members {
			c.now = min(c.now, m.Deadline())
		}
	}
}

// run gives a member its input and carries out its output. It returns false if there was nothing to do.
func (c *cluster) run(m *member) bool {
	if m.Deadline() <= c.now {
		m.inbox = append(m.inbox, raft.Timeout{})
	}
	if len(m.inbox) == 0 {
		return false
	}
	for _, input := range m.inbox {
		m.Step(c.now, input)
	}
	var out server.Output
	machine := m.Machine()
	m.inbox, m.inTurn = m.inbox[:0], 0
	if m.Drain(&out); m.Machine() != machine {
		m.restoredAt = uint64(m.Node().Latest().Index)
		c.steps.Add("%s receives the snapshot of entry %d", m.name, m.restoredAt)
	}
	m.store(&out)
	for _, envelope := range out.Send {
		if to := c.members[envelope.To-1]; !c.cut || m != c.follower && to != c.follower {
			to.inbox = append(to.inbox, raft.Receive{Envelope: envelope})
		}
	}
	if m == c.leader {
		c.note(out.Events)
	}
	c.denied = append(c.denied, out.Denied...)
	c.overrides = append(c.overrides, out.Overrides...)
	c.administrative = append(c.administrative, out.Administrative...)
	c.deliver(out.Replies)
	return true
}

func (m *member) store(out *server.Output) {
	if out.Record.Sequence != 0 {
		m.inbox = append(m.inbox, raft.Persisted{Sequence: out.Record.Sequence})
	}
	if taken := out.Snapshot; taken != nil {
		taken.Snapshot.Data = taken.Machine.Encode()
		m.inbox = append(m.inbox, raft.Snapshotted{Snapshot: taken.Snapshot})
	}
}

func (c *cluster) note(events []lockfsm.Event) {
	for i := range events {
		c.bytes += eventBytes(&events[i])
		c.demand(c.state.Apply(&events[i]), "the leader reports an event that is impossible after the earlier ones")
	}
	c.events = append(c.events, events...)
}

func (c *cluster) deliver(replies []server.Reply) {
	for _, reply := range replies {
		answered := c.waiting[reply.Call]
		delete(c.waiting, reply.Call)
		if c.demand(answered != nil, "call %d is answered twice, or after it has hung up", reply.Call); answered != nil {
			answered(reply.Answer)
		}
	}
}

// end returns the cursor behind all that a member has applied.
func (m *member) end() server.Cursor {
	return server.Cursor{Cluster: lockmodel.Cluster, Revision: m.Machine().Revision() + 1}
}

// number returns how many events lie before a cursor.
func (c *cluster) number(at server.Cursor) int {
	return sort.Search(len(c.events), func(i int) bool { return !lockmodel.IsBefore(cursorOf(&c.events[i]), at) })
}

func cursorOf(e *lockfsm.Event) server.Cursor {
	return server.Cursor{Cluster: lockmodel.Cluster, Revision: e.Revision, Index: e.Index}
}

// between is the cluster's Log.
func (c *cluster) between(from, to server.Cursor) iter.Seq[*lockfsm.Event] {
	return func(yield func(*lockfsm.Event) bool) {
		for i, end := c.number(from), c.number(to); i < end && yield(&c.events[i]); i++ {
		}
	}
}
