package raft

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"
)

// scenario is a simulated cluster for transcripts and tests. Time is virtual, each link has a latency, and each disk
// needs some time for a record. The scenario logs what its members do.
type scenario struct {
	t            testing.TB
	now          time.Duration
	config       Config // of all members, except for their IDs
	hosts        []*host
	events       []event // in the order of their due times
	latency      map[link]time.Duration
	blocked      map[link]bool
	dropNext     map[link][]string // the types of messages of which the next one is lost
	lastMessages map[string]string // the last logged message of each link and type
	lines        []string
}

type link struct{ from, to ID }

type event struct {
	due    time.Duration
	happen func()
}

// host runs one member, and is its disk. It keeps the status that was last logged.
type host struct {
	id          ID
	incarnation uint64
	node        *Node // nil if the host is down
	random      rand.Source
	timeout     time.Duration // its election timeout; if zero, what the node draws
	shortWait   time.Duration // replaces timeout after the leader has closed its connection
	asks        []uint64      // the numbers of the ReadIndex requests that it has sent
	durable     Stored
	copied      Stored // an earlier state of its disk
	writing     []Record
	delay       time.Duration // the time that its disk needs for a record
	busy        time.Duration // until then, its disk is busy
	pausedUntil time.Duration // until then, its inputs wait
	known       Status
	output      Output
}

// draws is a source of whole milliseconds below 100, so that election timeouts are often close to each other.
type draws struct{ *rand.PCG }

func (d draws) Uint64() uint64 { return d.PCG.Uint64() % 100 * uint64(time.Millisecond) }

// imposeTimeout replaces the election timeout that the node has drawn by the host's, if it has one. So a script tells
// the same story however, and however often, a node draws. The node still decides when a wait begins, and whether it
// is the short one after a closed connection.
func (a *host) imposeTimeout() {
	switch {
	case a.timeout == 0 || a.node == nil:
	case a.node.randomizedTimeout < a.node.ElectionTimeout():
		a.node.randomizedTimeout = a.shortWait
	default:
		a.node.randomizedTimeout = a.timeout
	}
}

func newScenario(t testing.TB, size int) *scenario {
	s := &scenario{
		t: t, config: testConfig(0, 0), latency: map[link]time.Duration{}, blocked: map[link]bool{},
		dropNext: map[link][]string{}, lastMessages: map[string]string{},
	}
	for id := ID(1); id <= ID(size); id++ {
		a := &host{id: id, incarnation: uint64(id), durable: foundation(size), delay: 2 * time.Millisecond}
		a.random = draws{rand.NewPCG(uint64(id), 0)}
		s.hosts = append(s.hosts, a)
	}
	return s
}

func (s *scenario) log(format string, args ...any) {
	s.lines = append(s.lines, fmt.Sprintf("%6d  ", s.now.Milliseconds())+fmt.Sprintf(format, args...))
}

func (s *scenario) at(delay time.Duration, happen func()) {
	e := event{s.now + delay, happen}
	i, _ := slices.BinarySearchFunc(s.events, e, func(a, b event) int {
		if a.due <= b.due {
			return -1
		}
		return 1
	})
	s.events = slices.Insert(s.events, i, e)
}

func (s *scenario) host(id ID) *host { return s.hosts[id-1] }

// start starts a member from its disk.
func (s *scenario) start(a *host) {
	config := s.config
	config.ID, config.Incarnation, config.Random = a.id, a.incarnation, a.random
	a.node = New(config, a.durable, s.now)
	if a.node.restartGraceUntil == s.now+unrecordedLease { // that is the default election timeout, and scripts have a shorter one
		a.node.restartGraceUntil, a.node.timerStart = s.now+config.ElectionTimeout, s.now
	}
	a.imposeTimeout()
	a.busy, a.writing = s.now, nil
	a.known = a.node.Status()
	if a.known.Hole != (Hole{}) {
		s.logHole(a, a.known)
	}
}

// crash stops a member. Its unfinished records are lost.
func (s *scenario) crash(a *host) {
	for _, r := range a.writing {
		s.log("%d loses the unfinished record #%d", a.id, r.Sequence)
	}
	a.node, a.writing = nil, nil
	for key := range s.lastMessages {
		if strings.Contains(key, fmt.Sprintf("<%d>", a.id)) {
			delete(s.lastMessages, key)
		}
	}
}

// run lets time pass until then.
func (s *scenario) run(until time.Duration) {
	for {
		due, happen := until+1, func() {}
		if len(s.events) > 0 {
			due, happen = s.events[0].due, s.next
		}
		for _, a := range s.hosts {
			if a.node != nil && max(a.node.Deadline(), a.pausedUntil) < due {
				due, happen = max(a.node.Deadline(), a.pausedUntil), func() { s.step(a, Timeout{}) }
			}
		}
		if due > until {
			s.now = until
			return
		}
		s.now = max(s.now, due)
		happen()
	}
}

func (s *scenario) next() {
	first := s.events[0]
	s.events = s.events[1:]
	first.happen()
}

func (s *scenario) step(a *host, input Input) {
	if s.now < a.pausedUntil {
		s.at(a.pausedUntil-s.now, func() { s.step(a, input) })
		return
	}
	a.node.Step(s.now, input)
	s.drain(a)
}

// drain carries out a member's output, and logs it.
func (s *scenario) drain(a *host) {
	a.node.Drain(&a.output)
	a.node.Check()
	a.imposeTimeout()
	out := &a.output
	s.logStatus(a)
	if out.Install != nil {
		s.log("%d installs the snapshot at %d: %q", a.id, out.Install.Index, out.Install.Data)
	}
	if len(out.Commit) > 0 {
		s.log("%d commits %s", a.id, DescribeEntries(out.Commit))
	}
	for _, r := range out.Reads {
		s.log("%d serves read %d at %d", a.id, r.ID, r.Index)
	}
	for _, id := range out.Refused {
		s.log("%d refuses read %d", a.id, id)
	}
	if out.Record.Sequence != 0 {
		s.write(a, out.Record)
	}
	for _, e := range out.Send {
		s.send(e)
	}
}

func (s *scenario) logStatus(a *host) {
	was, is := a.known, a.node.Status()
	a.known = is
	switch {
	case is.Role != was.Role && is.Role == Leader:
		s.log("%d becomes leader of term %d", a.id, is.Term)
	case is.Role != was.Role && is.Role == PreCandidate:
		s.log("%d becomes pre-candidate in term %d", a.id, is.Term)
	case is.Role != was.Role && is.Role == Candidate:
		s.log("%d becomes candidate of term %d", a.id, is.Term)
	case is.Role != was.Role || is.Term != was.Term || is.Leader != was.Leader:
		s.log("%d becomes follower of %s in term %d", a.id, nameOf(is.Leader), is.Term)
	case is.Role == PreCandidate && a.node.timerStart == s.now:
		s.log("%d starts another pre-vote", a.id)
	}
	if now := describeMembership(is.Membership); now != describeMembership(was.Membership) {
		s.log("%d uses the membership %s", a.id, now)
	}
	if is.Hole != was.Hole || is.Doubt != was.Doubt {
		s.logHole(a, is)
	}
	if is.Transfer != was.Transfer && is.Role == Leader {
		s.log("%d transfers leadership to %s", a.id, nameOf(is.Transfer))
	}
}

func (s *scenario) logHole(a *host, is Status) {
	if is.Hole == (Hole{}) {
		s.log("%d has repaired its log up to %d", a.id, is.Last)
		return
	}
	if is.Doubt {
		s.log("%d has lost its last record, and abstains", a.id)
		return
	}
	end := a.node.claimedEnd()
	s.log("%d can't read entries %d..%d, and claims to have %d/%d", a.id, is.Hole.First, is.Hole.Last, end.Index, end.Term)
}

func nameOf(id ID) string {
	if id == 0 {
		return "nobody"
	}
	return fmt.Sprint(id)
}

// write gives a record to the disk, which writes one record at a time.
func (s *scenario) write(a *host, r Record) {
	s.log("%d writes #%d: %s", a.id, r.Sequence, DescribeRecord(r))
	a.writing = append(a.writing, r)
	a.busy = max(a.busy, s.now) + a.delay
	node := a.node
	s.at(a.busy-s.now, func() {
		if a.node != node {
			return
		}
		a.durable.store(a.writing[0])
		a.writing = a.writing[1:]
		s.log("%d has #%d on disk", a.id, r.Sequence)
		s.step(a, Persisted{r.Sequence})
	})
}

// send sends a message. A message that says the same as the last of its type on the link, such as a heartbeat, is not
// logged again.
func (s *scenario) send(e Envelope) {
	over := link{e.From, e.To}
	kind := typeName(e.Message)
	if s.blocked[over] || s.lose(over, kind) {
		s.logMessage(e, " (lost)")
		return
	}
	delay, ok := s.latency[over]
	if !ok {
		delay = 5 * time.Millisecond
	}
	s.at(delay, func() {
		to := s.host(e.To)
		if to.node == nil {
			s.logMessage(e, " (member down)")
			return
		}
		s.logMessage(e, "")
		s.step(to, Receive{e})
	})
}

func (s *scenario) lose(over link, kind string) bool {
	i := slices.Index(s.dropNext[over], kind)
	if i < 0 {
		return false
	}
	s.dropNext[over] = slices.Delete(s.dropNext[over], i, i+1)
	return true
}

func (s *scenario) logMessage(e Envelope, fate string) {
	key := fmt.Sprintf("<%d> <%d> %s", e.From, e.To, typeName(e.Message))
	words := Describe(s.renumbered(e)) + fate
	if s.lastMessages[key] != words {
		s.lastMessages[key] = words
		s.log("%d -> %d  %s", e.From, e.To, words)
	}
}

// renumbered returns a message for the log. A node draws the number of its first ReadIndex from the same source as its
// timeouts, so the log counts each host's requests from 1 instead.
func (s *scenario) renumbered(e Envelope) Message {
	switch m := e.Message.(type) {
	case *ReadIndex:
		request := *m
		request.Ask = s.host(e.From).ordinal(m.Ask)
		return &request
	case *ReadIndexReply:
		reply := *m
		reply.Ask = s.host(e.To).ordinal(m.Ask)
		return &reply
	}
	return e.Message
}

func (a *host) ordinal(ask uint64) uint64 {
	if !slices.Contains(a.asks, ask) {
		a.asks = append(a.asks, ask)
	}
	return uint64(1 + slices.Index(a.asks, ask))
}
