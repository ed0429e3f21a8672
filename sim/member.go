package sim

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"lockd/lockfsm"
	"lockd/raft"
	"lockd/schedule"
	"lockd/server"
	"lockd/sim/disk"
	"lockd/sim/draw"
	"lockd/wal"
	"lockd/wire"
)

// member is a server: a disk that lasts, and a process that comes and goes.
type member struct {
	world        *world
	place        int
	id           raft.ID
	disk         *disk.Disk
	drainDraws   draw.Draws // of the inputs before a drain, and of the wait for them
	syncDraws    draw.Draws // of the time that syncs take
	processDraws draw.Draws // of how the present process starts and ends

	midWriteSite, voteSite, strikeSite, muteSite site

	lostReason  string // why the member never returns; empty: it may
	core        bool   // in the majority that heals
	staysBroken bool   // after the healing
	program
	storage // the faults of its disk (fault_disk.go)

	// Of the present process. A member that is down has a nil server.
	boot     uint32
	clock    clock
	election time.Duration // its configured election timeout
	log      *wal.Log
	server   *server.Server

	paused  bool
	backlog []event // events that arrived during the pause

	inputs           int           // since the last drain
	batch            int           // inputs before the next drain
	firstInputAt     time.Duration // true time of the first of these inputs
	clusterAheadThen time.Duration // judge.clusterAhead at that time
	drainPlanned     bool          // a memberDrain event is on the agenda
	timerAt          time.Duration // true time of the memberTimer event on the agenda; zero: none
	output           server.Output
	replies          []frame
	calls            map[server.CallID]caller
	lastCall         server.CallID

	queue         []raft.Record // records that were drained, and not yet appended to the log
	queuedSince   time.Duration // when the first of them was drained
	writing       bool
	written       uint64        // sequence of the last record appended, durable or not
	vote          raft.ID       // in the last record appended
	troubledAt    time.Duration // when it last started, resumed, ran out of disk space, or was asked to hand over
	slowDiskUntil time.Duration // syncs are slow until then
	slowUntil     time.Duration // everything is slow until then

	snapshot *server.Snapshotting
	scrubber scrubber
}

// caller identifies the client's call that a server.CallID stands for.
type caller struct {
	client     int32
	generation uint32
	id         uint64 // that the client gave the call
}

// frame gathers the replies of one drain to one client.
type frame struct {
	client     int32
	generation uint32
	replies    []wire.Reply
}

func newMember(w *world, place int) *member {
	seed := w.config.Seed
	m := &member{
		world: w, place: place, id: raft.ID(place + 1),
		drainDraws: draw.New(seed, "tempo", place), syncDraws: draw.New(seed, "disk time", place), processDraws: draw.New(seed, "luck", place),
		midWriteSite: w.site(schedule.MidWrite, place, nowhere), voteSite: w.site(schedule.VoteInterrupted, place, nowhere),
		strikeSite: w.site(schedule.LeaderStruck, place, nowhere), muteSite: w.site(schedule.LeaderMuted, place, nowhere),
		calls: map[server.CallID]caller{},
	}
	m.storage, m.program = w.newStorage(place), w.newProgram(place)
	m.disk = disk.New(newRandom(seed, "disk", place))
	return m
}

func (m *member) up() bool { return m.server != nil }

// deliver hands an event to the process. A paused process finds it when it resumes.
func (m *member) deliver(e event) {
	switch {
	case !m.up():
		m.refuseCall(e)
	case m.paused:
		m.backlog = append(m.backlog, e)
	default:
		m.handle(e)
	}
}

// refuseCall answers a call to a member that is down: its machine refuses the connection.
func (m *member) refuseCall(e event) {
	if e.kind == callsArrive && !e.duplicate && !e.late {
		m.world.network.breakLink(int(e.from), m.place, m.world.knobs.minDelay, 0)
	}
}

func (m *member) handle(e event) {
	switch e.kind {
	case peerMessage:
		m.receiveMessage(e)
	case peerLost:
		if e.boot == m.boot {
			m.step(raft.Unreachable{Member: raft.ID(e.from + 1)})
		}
	case peerClosed:
		if e.boot == m.boot {
			m.receiveClosed(e)
		}
	case callsArrive:
		m.receiveCalls(e)
	case linkBroken:
		m.dropCalls(e.from, uint32(e.number))
	case memberTimer:
		m.timerFired(e)
	case memberDrain:
		if e.boot == m.boot {
			m.drainPlanned = false
			if m.inputs > 0 {
				m.drain()
			}
		}
	case diskDone:
		if e.boot == m.boot {
			m.synced()
		}
	case snapshotDone:
		if e.boot == m.boot {
			m.saveSnapshot()
		}
	case scrubDue:
		if e.boot == m.boot {
			m.scrub()
		}
	}
}

func (m *member) now() time.Duration { return m.clock.read(m.world.now) }

// receiveMessage handles a message of another member. The version in force at the sender comes with it: if this program
// does not support that version, the connection would have been refused in the greeting.
func (m *member) receiveMessage(e event) {
	if inForce := lockfsm.Version(e.number); inForce > m.supports {
		refusal := &lockfsm.VersionError{Needed: inForce, Supported: m.supports}
		m.outdated(&server.Outdated{What: fmt.Sprintf("the greeting of server %d", e.from+1), VersionError: refusal})
		return
	}
	envelope, err := wire.DecodeEnvelope(e.bytes, m.supports)
	if _, old := errors.AsType[*lockfsm.VersionError](err); old {
		return // the message was meant for an earlier program, and is lost with that connection
	}
	must(err)
	envelope.Incarnation = e.senderIncarnation
	if m.world.judge.mayVoteUnnoticed(m, envelope) {
		return // it was sent before the rollback
	}
	m.world.judge.noteReceived(m, envelope)
	m.step(raft.Receive{Envelope: envelope})
}

// step hands one input to the server. The server is drained after a drawn number of inputs, or when none has come for a
// while.
func (m *member) step(input server.Input) {
	if m.inputs == 0 {
		m.firstInputAt, m.clusterAheadThen = m.world.now, m.world.judge.clusterAhead
	}
	m.inputs++
	m.server.Step(m.now(), input)
	m.world.judge.afterStep(m)
	slowed := m.world.now < m.slowUntil
	if m.inputs >= m.batch && !slowed {
		m.drain()
		return
	}
	if !m.drainPlanned {
		m.drainPlanned = true
		wait := m.drainDraws.Between(microsecond, m.world.knobs.linger)
		if slowed {
			m.world.countObserved(schedule.SlowNode)
			wait = slowness*wait + slowAtLeast
		}
		m.world.agenda.Add(m.world.now+wait, event{kind: memberDrain, place: int32(m.place), boot: m.boot})
	}
}

// drain carries out what the inputs led to.
func (m *member) drain() {
	m.inputs, m.batch = 0, 1+m.drainDraws.Below(m.world.knobs.batch)
	m.server.Drain(&m.output)
	if m.output.Outdated != nil {
		m.outdated(m.output.Outdated)
		return
	}
	m.world.judge.afterDrain(m)
	m.persist(m.output.Record)
	if !m.up() {
		return // the process ended during a write
	}
	for _, envelope := range m.output.Send {
		m.world.judge.checkSent(m, envelope)
		if !m.world.judge.mayVoteUnnoticed(m, envelope) {
			m.world.network.send(m.place, envelope)
		}
	}
	m.sendReplies()
	if m.output.Snapshot != nil {
		m.snapshot = m.output.Snapshot
		m.world.agenda.Add(m.world.now+m.snapshotTime(), event{kind: snapshotDone, place: int32(m.place), boot: m.boot})
	}
	m.setTimer()
}

// setTimer puts a timer event on the agenda for the server's deadline. An event that is already there and comes earlier
// is enough: it sets the timer again, since most deadlines move before they come.
func (m *member) setTimer() {
	due := max(m.clock.when(m.server.Deadline()), m.world.now)
	if m.timerAt != 0 && m.timerAt <= due {
		return
	}
	m.timerAt = due
	m.world.agenda.Add(due, event{kind: memberTimer, place: int32(m.place), boot: m.boot, number: uint64(due)})
}

func (m *member) timerFired(e event) {
	if e.boot != m.boot || e.number != uint64(m.timerAt) {
		return
	}
	m.timerAt = 0
	if m.now() >= m.server.Deadline() {
		m.world.noteDeadline(&m.clock)
		m.step(raft.Timeout{})
		if m.up() && m.inputs > 0 {
			m.drain()
		}
		return
	}
	m.setTimer()
}

// receiveClosed tells the server that the connection from another member has ended. That matters to the followers of
// that member.
func (m *member) receiveClosed(e event) {
	closed := raft.ID(e.from + 1)
	if m.server.Node().Status().Leader == closed {
		m.world.countObserved(schedule.Fault(e.number))
	}
	m.step(raft.Closed{Member: closed})
}

func (m *member) receiveCalls(e event) {
	anyConnection := e.duplicate || e.late
	if !anyConnection && uint32(e.number) != m.world.network.link(int(e.from), m.place).generation {
		return
	}
	calls, refused, err := wire.DecodeCalls(e.bytes)
	must(err)
	if len(refused) > 0 {
		panic("sim: a client made a call that can't be carried")
	}
	for _, call := range calls {
		if !m.up() {
			return
		}
		if anyConnection && call.ID&directCall != 0 {
			continue // an unnumbered call must not arrive twice
		}
		if e.duplicate && call.ID != 0 {
			m.world.countObserved(schedule.ClientGhost)
		}
		m.lastCall++
		m.calls[m.lastCall] = caller{client: e.from, generation: uint32(e.number), id: call.ID}
		m.noteLeaseRead(call.Request)
		m.step(server.Call{ID: m.lastCall, Request: call.Request})
	}
}

// dropCalls ends the calls of a connection that is gone.
func (m *member) dropCalls(client int32, generation uint32) {
	var gone []server.CallID
	for id, c := range m.calls {
		if c.client == client && c.generation == generation {
			gone = append(gone, id)
		}
	}
	slices.Sort(gone)
	for _, id := range gone {
		delete(m.calls, id)
		if m.up() {
			m.step(server.Hangup{ID: id})
		}
	}
}

// sendReplies sends each client its replies in one frame.
func (m *member) sendReplies() {
	m.replies = m.replies[:0]
	for _, reply := range m.output.Replies {
		c, waiting := m.calls[reply.Call]
		if !waiting {
			continue // an operator's call, or one whose connection has ended
		}
		delete(m.calls, reply.Call)
		m.noteFollowerRead(reply.Answer)
		at := slices.IndexFunc(m.replies, func(f frame) bool { return f.client == c.client && f.generation == c.generation })
		if at < 0 {
			at = len(m.replies)
			m.replies = append(m.replies, frame{client: c.client, generation: c.generation})
		}
		m.replies[at].replies = append(m.replies[at].replies, wire.Reply{ID: c.id, Answer: reply.Answer})
	}
	for _, f := range m.replies {
		m.world.network.reply(m.place, int(f.client), f.generation, wire.EncodeReplies(nil, f.replies))
	}
}

// pause stops the process. Events wait in its backlog.
func (m *member) pause() { m.paused = true }

// resume lets a paused process go on. It handles the backlog in order before it looks at the time.
func (m *member) resume() {
	m.paused, m.troubledAt = false, m.world.now
	waiting := m.backlog
	m.backlog = nil
	for i, e := range waiting {
		if m.paused || !m.up() {
			m.backlog = append(m.backlog, waiting[i:]...)
			break
		}
		if e.kind != memberTimer {
			m.handle(e)
		}
	}
	if m.up() && !m.paused {
		m.timerAt = 0
		m.setTimer()
	}
}

// kill ends the process alone: what it has written stays readable, and its machine closes its connections.
func (m *member) kill(back time.Duration) {
	m.disk.Kill()
	m.stopProcess(back)
	m.world.nemesis.announceDeath(m)
}

// stopProcess ends the process, and starts the next one later.
func (m *member) stopProcess(back time.Duration) {
	if m.up() {
		m.noteSupported(m.world.now)
	}
	m.server, m.log, m.output, m.snapshot, m.scrubber = nil, nil, server.Output{}, nil, scrubber{}
	m.vote = 0
	m.queue, m.writing, m.written, m.paused, m.drainPlanned, m.inputs, m.timerAt = nil, false, 0, false, false, 0, 0
	m.backlog = nil
	clear(m.calls)
	m.world.judge.noteStopped(m)
	for client := range m.world.clients {
		silence := m.processDraws.Exponential(500 * millisecond)
		if m.processDraws.Chance(draw.Million / 2) {
			silence = m.world.knobs.minDelay // the machine is up, and refuses the connection
		}
		m.world.network.breakLink(client, m.place, silence, 0)
	}
	m.boot++
	m.processDraws = draw.New(m.world.config.Seed, "luck", m.place, int(m.boot))
	m.world.agenda.Add(m.world.now+back, event{kind: memberStarts, place: int32(m.place), boot: m.boot})
}
