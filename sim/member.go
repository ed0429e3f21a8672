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
	"lockd/sim/draw"
	"lockd/sim/internal/environment"
	"lockd/wal"
	"lockd/wire"
)

// member is a server: a disk that lasts, and a process that comes and goes.
type member struct {
	world        *world
	place        int
	id           raft.ID
	disk         *environment.Disk
	drainDraws   draw.Draws // of the inputs before a drain, and of the wait for them
	syncDraws    draw.Draws // of the time that syncs take
	processDraws draw.Draws // of how the present process starts and ends

	midWriteSite, voteSite, strikeSite, muteSite environment.Site

	lostReason  string // why the member never returns; empty: it may
	core        bool   // in the majority that heals
	staysBroken bool   // after the healing
	program
	storage // the faults of its disk (fault_disk.go)

	// Of the present process. A member that is down has a nil server.
	boot     uint32
	clock    environment.Clock
	election time.Duration // its configured election timeout
	log      *wal.Log
	server   *server.Server

	paused  bool
	backlog []environment.Event // events that arrived during the pause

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
		midWriteSite: w.Site(schedule.MidWrite, place, environment.Nowhere), voteSite: w.Site(schedule.VoteInterrupted, place, environment.Nowhere),
		strikeSite: w.Site(schedule.LeaderStruck, place, environment.Nowhere), muteSite: w.Site(schedule.LeaderMuted, place, environment.Nowhere),
		calls: map[server.CallID]caller{},
	}
	m.disk, m.program = w.NewDisk(place), w.newProgram(place)
	return m
}

func (m *member) up() bool { return m.server != nil }

func (m *member) ID() raft.ID                    { return m.id }
func (m *member) ElectionTimeout() time.Duration { return m.election }

// Node returns the Raft node of the process, or nil if the member is down.
func (m *member) Node() *raft.Node {
	if !m.up() {
		return nil
	}
	return m.server.Node()
}

// LastTrouble returns when something was last wrong with a member. The time may lie in the future if a fault is known
// to last. A member with an old program counts as troubled, because old programs measure no delays.
func (m *member) LastTrouble(now time.Duration) time.Duration {
	if !m.up() || m.paused || m.full || m.supports < lockfsm.Newest {
		return now
	}
	return max(m.troubledAt, m.slowDiskUntil, m.slowUntil, m.clock.LastTrouble(now))
}

// deliver hands an event to the process. A paused process finds it when it resumes.
func (m *member) deliver(e environment.Event) {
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
func (m *member) refuseCall(e environment.Event) {
	if e.Kind == environment.CallsArrive && !e.Duplicate && !e.Late {
		m.world.Network.BreakLink(int(e.From), m.place, m.world.knobs.MinDelay, 0)
	}
}

func (m *member) handle(e environment.Event) {
	switch e.Kind {
	case environment.PeerMessage:
		m.receiveMessage(e)
	case environment.PeerLost:
		if e.Boot == m.boot {
			m.step(raft.Unreachable{Member: raft.ID(e.From + 1)})
		}
	case environment.PeerClosed:
		if e.Boot == m.boot {
			m.receiveClosed(e)
		}
	case environment.CallsArrive:
		m.receiveCalls(e)
	case environment.LinkBroken:
		m.dropCalls(e.From, uint32(e.Number))
	case memberTimer:
		m.timerFired(e)
	case memberDrain:
		if e.Boot == m.boot {
			m.drainPlanned = false
			if m.inputs > 0 {
				m.drain()
			}
		}
	case diskDone:
		if e.Boot == m.boot {
			m.synced()
		}
	case snapshotDone:
		if e.Boot == m.boot {
			m.saveSnapshot()
		}
	case scrubDue:
		if e.Boot == m.boot {
			m.scrub()
		}
	}
}

func (m *member) Now() time.Duration { return m.clock.Read(m.world.Now()) }

// receiveMessage handles a message of another member. The version in force at the sender comes with it: if this program
// does not support that version, the connection would have been refused in the greeting.
func (m *member) receiveMessage(e environment.Event) {
	if inForce := lockfsm.Version(e.Number); inForce > m.supports {
		refusal := &lockfsm.VersionError{Needed: inForce, Supported: m.supports}
		m.outdated(&server.Outdated{What: fmt.Sprintf("the greeting of server %d", e.From+1), VersionError: refusal})
		return
	}
	envelope, err := wire.DecodeEnvelope(e.Bytes, m.supports)
	if _, old := errors.AsType[*lockfsm.VersionError](err); old {
		return // the message was meant for an earlier program, and is lost with that connection
	}
	must(err)
	envelope.Incarnation = e.SenderIncarnation
	if m.world.consensus.MayVoteUnnoticed(m, envelope) {
		return // it was sent before the rollback
	}
	m.world.consensus.NoteReceived(m, envelope)
	m.step(raft.Receive{Envelope: envelope})
}

// step hands one input to the server. The server is drained after a drawn number of inputs, or when none has come for a
// while.
func (m *member) step(input server.Input) {
	if m.inputs == 0 {
		m.firstInputAt, m.clusterAheadThen = m.world.Now(), m.world.judge.clusterAhead
	}
	m.inputs++
	m.server.Step(m.Now(), input)
	m.world.judge.afterStep(m)
	slowed := m.world.Now() < m.slowUntil
	if m.inputs >= m.batch && !slowed {
		m.drain()
		return
	}
	if !m.drainPlanned {
		m.drainPlanned = true
		wait := m.drainDraws.Between(microsecond, m.world.knobs.linger)
		if slowed {
			m.world.CountObserved(schedule.SlowNode)
			wait = environment.Slowed(wait)
		}
		m.world.Plan(m.world.Now()+wait, environment.Event{Kind: memberDrain, Place: int32(m.place), Boot: m.boot})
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
		m.world.consensus.CheckSent(m, envelope)
		if !m.world.consensus.MayVoteUnnoticed(m, envelope) {
			m.send(envelope)
		}
	}
	m.sendReplies()
	if m.output.Snapshot != nil {
		m.snapshot = m.output.Snapshot
		m.world.Plan(m.world.Now()+m.snapshotTime(), environment.Event{Kind: snapshotDone, Place: int32(m.place), Boot: m.boot})
	}
	m.SetTimer()
}

// send encodes an envelope in the version that the two members agreed on in their greeting, and sends it with the
// version in force. A message that this version does not have is lost.
func (m *member) send(envelope raft.Envelope) {
	to := int(envelope.To) - 1
	message := environment.Message{Number: uint64(m.server.Machine().Version()), SenderIncarnation: envelope.Incarnation}
	if version := min(m.supports, m.world.members[to].supports); wire.Speaks(version, envelope.Message) {
		message.Bytes = wire.AppendEnvelope(nil, version, envelope)
	}
	m.world.Network.Send(m.place, to, message)
}

// SetTimer puts a timer event on the agenda for the server's deadline. An event that is already there and comes earlier
// is enough: it sets the timer again, since most deadlines move before they come.
func (m *member) SetTimer() {
	due := max(m.clock.When(m.server.Deadline()), m.world.Now())
	if m.timerAt != 0 && m.timerAt <= due {
		return
	}
	m.timerAt = due
	m.world.Plan(due, environment.Event{Kind: memberTimer, Place: int32(m.place), Boot: m.boot, Number: uint64(due)})
}

func (m *member) timerFired(e environment.Event) {
	if e.Boot != m.boot || e.Number != uint64(m.timerAt) {
		return
	}
	m.timerAt = 0
	if m.Now() >= m.server.Deadline() {
		m.world.NoteDeadline(&m.clock)
		m.step(raft.Timeout{})
		if m.up() && m.inputs > 0 {
			m.drain()
		}
		return
	}
	m.SetTimer()
}

// receiveClosed tells the server that the connection from another member has ended. That matters to the followers of
// that member.
func (m *member) receiveClosed(e environment.Event) {
	closed := raft.ID(e.From + 1)
	if m.server.Node().Status().Leader == closed {
		m.world.CountObserved(schedule.Fault(e.Number))
	}
	m.step(raft.Closed{Member: closed})
}

func (m *member) receiveCalls(e environment.Event) {
	anyConnection := e.Duplicate || e.Late
	if !anyConnection && !m.world.Network.Link(int(e.From), m.place).Is(uint32(e.Number)) {
		return
	}
	calls, refused, err := wire.DecodeCalls(e.Bytes)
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
		if e.Duplicate && call.ID != 0 {
			m.world.CountObserved(schedule.ClientGhost)
		}
		m.lastCall++
		m.calls[m.lastCall] = caller{client: e.From, generation: uint32(e.Number), id: call.ID}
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
		m.world.Network.Reply(m.place, int(f.client), f.generation, wire.EncodeReplies(nil, f.replies))
	}
}

// pause stops the process. Events wait in its backlog.
func (m *member) pause() { m.paused = true }

// resume lets a paused process go on. It handles the backlog in order before it looks at the time.
func (m *member) resume() {
	m.paused, m.troubledAt = false, m.world.Now()
	waiting := m.backlog
	m.backlog = nil
	for i, e := range waiting {
		if m.paused || !m.up() {
			m.backlog = append(m.backlog, waiting[i:]...)
			break
		}
		if e.Kind != memberTimer {
			m.handle(e)
		}
	}
	if m.up() && !m.paused {
		m.timerAt = 0
		m.SetTimer()
	}
}

// kill ends the process alone: what it has written stays readable, and its machine closes its connections.
func (m *member) kill(back time.Duration) {
	m.disk.Kill()
	m.stopProcess(back)
	m.world.Network.AnnounceExit(m.place)
}

// stopProcess ends the process, and starts the next one later.
func (m *member) stopProcess(back time.Duration) {
	if m.up() {
		m.noteSupported(m.world.Now())
	}
	m.server, m.log, m.output, m.snapshot, m.scrubber = nil, nil, server.Output{}, nil, scrubber{}
	m.vote = 0
	m.queue, m.writing, m.written, m.paused, m.drainPlanned, m.inputs, m.timerAt = nil, false, 0, false, false, 0, 0
	m.backlog = nil
	clear(m.calls)
	m.world.consensus.NoteStopped(m)
	for client := range m.world.clients {
		silence := m.processDraws.Exponential(500 * millisecond)
		if m.processDraws.Chance(draw.Million / 2) {
			silence = m.world.knobs.MinDelay // the machine is up, and refuses the connection
		}
		m.world.Network.BreakLink(client, m.place, silence, 0)
	}
	m.boot++
	m.processDraws = draw.New(m.world.config.Seed, "luck", m.place, int(m.boot))
	m.world.Plan(m.world.Now()+back, environment.Event{Kind: memberStarts, Place: int32(m.place), Boot: m.boot})
}

// noteLeaseRead counts a read that a leader can answer by its lease.
func (m *member) noteLeaseRead(request server.Request) {
	check, checks := request.(server.Check)
	if node := m.server.Node(); checks && check.Lease && node.Role() == raft.Leader && len(m.world.members) > 1 && node.Leased(m.Now()) {
		m.world.hit(readByLease)
	}
}

// noteFollowerRead counts a read that a follower answers.
func (m *member) noteFollowerRead(answer server.Answer) {
	if _, checked := answer.(server.Checked); checked && m.server.Node().Role() == raft.Follower {
		m.world.hit(readAtFollower)
	}
}
