package sim

import (
	"fmt"
	"time"

	"lockd/linearizability"
	"lockd/lockfsm"
	"lockd/raft"
	"lockd/schedule"
	"lockd/sim/agenda"
	"lockd/sim/draw"
)

// world is one run: members, clients and the resource, the network between them, and the judge.
type world struct {
	config Config
	knobs  knobs
	now    time.Duration // true time
	agenda agenda.Agenda[event]
	hash   draw.Digest
	events uint64

	members        []*member
	clients        []*client
	hoarder        hoarder
	formerLease    time.Duration // the longest TTL of the lost cluster, if grants are held back for it
	resource       resource
	epoch          lockfsm.Epoch       // zero, unless the cluster was recovered from a lost one
	fresh          *raft.Snapshot      // with which the log begins; nil: an empty machine at the epoch
	formerSessions []lockfsm.SessionID // that clients of a wiped cluster still use
	network        network
	nemesis        *nemesis
	judge          *judge
	healed         bool // the phase with faults is over
	checkDraws     draw.Draws

	accidents    map[accident]bool // that the schedule names
	strikes      []schedule.Strike
	history      linearizability.History
	historyOrder uint64 // of the last event in the history

	counts       [schedule.Faults]Count
	probes       [probes]uint64
	grants       uint64
	releases     uint64
	contended    uint64
	leaderStalls int    // records that took the leader's disk so long that the leader steps down
	probeGrants  uint64 // grants of the probe lock, after the healing
}

// Run runs a world from its seed, and judges it.
func Run(config Config) (report Report) {
	report.Seed = config.Seed
	if err := config.check(); err != nil {
		panic(err)
	}
	w := newWorld(config)
	defer func() {
		w.verdict(recover(), &report)
		w.report(&report)
	}()
	if w.knobs.recovered {
		w.takeOver(runPredecessor(config))
	}
	if config.Profile == Reinstalled {
		w.reinstall()
	}
	if w.knobs.hoards {
		w.startHoarding()
	}
	w.begin()
	w.runUntil(config.Duration, func() bool { return false })
	w.judge.goal = w.judge.last()
	w.nemesis.heal()
	over := func() bool { return w.converged() || w.majorityDestroyed() && w.now > config.Duration+10*second }
	w.runUntil(config.Duration+w.livenessTimeout(), over)
	w.checkQuiet()
	// A member that nobody could wait for may have returned meanwhile, and must catch up.
	w.runUntil(config.Duration+w.livenessTimeout(), over)
	destroyed := w.majorityDestroyed() // before the final checks, which may replace damaged files
	w.judge.checkFinalState()
	switch {
	case w.converged():
		w.awaitUpgrade()
	case destroyed:
		w.checkDamageNoticed()
	default:
		fail(Liveness, "%v after a majority had healed, %s", w.livenessTimeout(), w.whyNotConverged())
	}
	w.judge.checkHistory(&w.history)
	if workers := w.workers(); w.probeGrants < uint64(workers) && !destroyed {
		fail(Exercise, "%d workers were to be served after the healing, and %d grants were made", workers, w.probeGrants)
	}
	return report
}

func newWorld(config Config) *world {
	w := &world{config: config, knobs: drawKnobs(config), hash: draw.NewDigest().Word(config.Seed)}
	w.agenda = agenda.New[event](draw.New(config.Seed, "order"))
	w.resource.registers = map[uint64]*register{}
	if config.Schedule != nil {
		must(w.adopt(config.Schedule))
		if w.knobs.serverClocksFail() {
			w.knobs.leaseReads = 0
		}
	}
	w.checkDraws = draw.New(config.Seed, "inquiry")
	w.network = newNetwork(w)
	w.judge = newJudge(w)
	return w
}

// begin forms the cluster and starts all members and clients.
func (w *world) begin() {
	w.nemesis = newNemesis(w)
	if w.knobs.enabled[schedule.Drift] {
		w.countInjected(schedule.Drift)
		w.record(schedule.Strike{Fault: schedule.Drift, Number: 1, Amount: w.knobs.drift})
		w.countObserved(schedule.Drift)
	}
	first := w.firstSnapshot()
	for i := range w.founders() {
		first.Membership.Members = append(first.Membership.Members, raft.Member{ID: raft.ID(i + 1), Incarnation: incarnation(i)})
	}
	for i := range w.config.Members {
		m := newMember(w, i)
		w.members = append(w.members, m)
		if i < w.founders() {
			m.form(first)
			w.judge.noteFormed(m)
		}
	}
	w.judge.noteFounders(first.Membership)
	w.tellPlaces()
	for i := range w.config.Clients {
		w.clients = append(w.clients, newClient(w, i))
	}
	for _, m := range w.members {
		m.start()
	}
	for _, c := range w.clients {
		w.agenda.Add(c.processDraws.Exponential(100*millisecond), event{kind: clientStarts, place: c.eventPlace()})
	}
}

// maxEventsAtOnce bounds the events of one instant. More of them mean an endless loop in which no time passes.
const maxEventsAtOnce = 1_000_000

func (w *world) runUntil(end time.Duration, done func() bool) {
	at, since := w.now, w.events
	for !done() {
		if w.now != at {
			at, since = w.now, w.events
		}
		if w.events-since > maxEventsAtOnce {
			fail(Liveness, "%d events at one instant: no time passes", maxEventsAtOnce)
		}
		at, more := w.agenda.Next()
		if !more || at > end {
			w.now = end
			return
		}
		if w.config.Cancel != nil && w.config.Cancel(at) {
			w.cancel()
		}
		w.now = at
		w.handle(w.agenda.Take())
	}
}

// handle handles one event, and adds it to the hash of the run.
func (w *world) handle(e event) {
	if e.kind == faultStrikes && !w.nemesis.attack(e.number) {
		return // nothing happened
	}
	w.events++
	if w.events == w.config.Until {
		panic(runStopped{})
	}
	w.hash = w.hash.Word(uint64(w.now)).Word(uint64(e.kind)<<56 | uint64(e.place)<<32 | uint64(e.from)).Word(e.number).Bytes(e.bytes)
	switch e.kind {
	case peerMessage, peerLost, peerClosed, callsArrive, memberTimer, memberDrain, diskDone, snapshotDone, scrubDue:
		w.members[e.place].deliver(e)
	case linkBroken:
		if int(e.place) < len(w.members) {
			w.members[e.place].deliver(e)
		} else {
			w.clients[int(e.place)-len(w.members)].deliver(e)
		}
	case repliesArrive, clientTimer, clientStarts, workerActs, bulkHolderActs, resourceAnswers:
		w.clientAt(e).deliver(e)
	case memberStarts:
		if m := w.members[e.place]; m.boot == e.boot && !m.up() {
			m.start()
		}
	case memberResumes:
		if m := w.members[e.place]; m.boot == e.boot && m.paused && (m.core || !w.healed) {
			if len(m.backlog) > 0 {
				w.countObserved(schedule.Pause)
			}
			w.tell("server %d goes on", m.id)
			m.resume()
		}
	case clientResumes:
		if c := w.clients[int(e.place)-len(w.members)]; c.boot == e.boot && c.paused {
			if len(c.backlog) > 0 {
				w.countObserved(schedule.ClientPause)
			}
			w.tell("client %d goes on", c.place+1)
			c.resume()
		}
	case resourceAsked:
		w.serveResource(e)
	case hoarderActs:
		w.fillState()
	case faultEnds:
		w.nemesis.stepPartition(int(e.number))
	case leaderStruck:
		if m := w.members[e.place]; m.boot == e.boot {
			w.nemesis.strikeLeader(m, e.number)
		}
	case voterKilled:
		if m := w.members[e.place]; m.boot == e.boot && m.up() {
			w.nemesis.killVoterNow(m, w.members[e.from])
		}
	case clockFaultSteps:
		w.stepClockFault(e)
	case voteWriteLosesPower:
		if m := w.members[e.place]; m.boot == e.boot && m.up() && m.writing && !w.healed {
			w.tell("server %d loses power while its vote for %d is written", m.id, m.vote)
			w.countObserved(schedule.VoteInterrupted)
			m.crashDisk()
			m.stopProcess(millisecond + m.processDraws.Exponential(5*millisecond))
		}
	}
}

// clientAt returns the client of an event. Replies carry the client's number, all other events its place.
func (w *world) clientAt(e event) *client {
	if e.kind == repliesArrive {
		return w.clients[e.place]
	}
	return w.clients[int(e.place)-len(w.members)]
}

// leader returns the member that leads the highest term; nil: no member leads.
func (w *world) leader() *member {
	var leader *member
	for _, m := range w.members {
		if m.up() && m.server.Node().Role() == raft.Leader && (leader == nil || m.server.Node().Term() > leader.server.Node().Term()) {
			leader = m
		}
	}
	return leader
}

// drawDrift draws the rate of a clock, which is often at the limit of what the protocol allows. Worst is the sign of
// the error that is worst for leases.
func (w *world) drawDrift(d draw.Draws, worst int64) int64 {
	bound := w.knobs.maxDrift
	rate := draw.Pick(d, -bound, bound, int64(d.Below(int(2*bound+1)))-bound)
	switch {
	case !w.knobs.enabled[schedule.Drift]:
		return 0
	case w.knobs.clocksOpposed:
		return worst * bound
	}
	return rate
}

// countInjected counts a fault that was injected, countObserved one that made a difference.
func (w *world) countInjected(f schedule.Fault) { w.counts[f].Injected++ }

func (w *world) countObserved(f schedule.Fault) { w.counts[f].Observed++ }

func (w *world) tell(format string, arguments ...any) {
	if w.config.Tell != nil {
		w.config.Tell(w.now, fmt.Sprintf(format, arguments...))
	}
}

func must(err error) {
	if err != nil {
		panic(fmt.Sprintf("sim: %v", err))
	}
}
