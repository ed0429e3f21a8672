package raft

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"lockd/internal/harness/testtune"
)

// world has a few nodes, with their disks and the network between them. A random schedule, drawn from a seed, decides
// what happens. Package sim has a larger simulator, with clients and the log on disk.
type world struct {
	t         testing.TB
	random    *rand.Rand
	now       time.Duration
	nodes     []*member
	founders  int // how many of the nodes bootstrapped the cluster
	inFlight  []Envelope
	cut       [][]bool
	leaders   map[Term]Member
	chosen    []Entry // all committed entries; the first has index 2, after the bootstrap snapshot
	proposed  int
	reads     map[uint64]Index // by ID: the highest committed index when the read began
	served    int
	installs  int
	changes   int
	removals  int
	checksums map[*Append]uint64 // of the entries when the message was sent

	damagesLogs   bool // a loss of power damages the log (repair_test.go)
	losesRecords  bool // a loss of power takes only the last records, and the membership changes meanwhile
	damagedLogs   int
	lostRecords   int
	lostSnapshots int
	endedDoubts   int
	votes         map[Term]map[Member]ID // the candidate that each member has voted for
	config        Config
	rates         rates
}

// rates says how often things happen in a world. They are drawn from its seed.
type rates struct {
	loss, repeat, reorder int // of 100 messages
	maxPause              int // the maximum time that passes at once, in hundredths of an election timeout
	drainEvery            int // the mean number of moves from one drain of a member to the next

	// The weights of the moves, from which pick draws.
	deliver, flush, pass, propose, read, snapshot, fault, change int
}

// member is one node and its disk.
type member struct {
	id           ID
	incarnation  uint64
	node         *Node
	down         bool
	durable      Stored   // what the disk holds after a crash
	writing      []Record // given to the disk, and not durable yet
	checksums    []uint64 // of the entries in writing, when they were given to the disk
	replaced     []Entry  // the log before its end was last replaced
	wasInDoubt   bool
	promisedTerm Term     // of a member in doubt: the highest term on the other voters' disks at its start
	earlier      []Stored // the disk's content before each record
	term         Term     // at the last check
	commit       Index    // at the last check
	applied      []Entry
	base         Index // the index before the first entry in applied
	output       Output
}

var seeds = flag.Uint64("seeds", 800, "how many random schedules are run")

// spareNodes is the number of nodes that don't belong to the cluster at first.
const spareNodes = 2

const testTimeout = 100 * time.Millisecond

func testConfig(id ID, seed uint64) Config {
	return Config{
		ID: id, Incarnation: uint64(id), ElectionTimeout: testTimeout, Heartbeat: testTimeout / 5, Drift: 50_000, Random: rand.NewPCG(seed, uint64(id)),
		MaxAppendBytes: 64, MaxInflight: 4, MaxInflightBytes: 256, MinInflightBytes: 256, MaxUncommittedBytes: 1 << 20, ChunkBytes: 16, KeepBytes: 3 * entryCost,
	}
}

func foundation(size int) Stored {
	snapshot := Snapshot{Index: 1, Term: 1}
	for id := 1; id <= size; id++ {
		snapshot.Membership.Members = append(snapshot.Membership.Members, Member{ID: ID(id), Incarnation: uint64(id)})
	}
	return Stored{Term: 1, Snapshot: snapshot}
}

func newWorld(t testing.TB, seed uint64, size int) *world {
	w := &world{
		t: t, founders: size, random: rand.New(rand.NewPCG(seed, 1)), leaders: map[Term]Member{}, reads: map[uint64]Index{}, votes: map[Term]map[Member]ID{}, checksums: map[*Append]uint64{},
	}
	upTo := func(most int) int { return 1 + w.random.IntN(most) }
	w.rates = rates{
		loss: w.random.IntN(15), repeat: w.random.IntN(15), reorder: w.random.IntN(50),
		maxPause: upTo(40), drainEvery: upTo(4),
		deliver: 20 + upTo(60), flush: upTo(25), pass: upTo(15),
		propose: upTo(15), read: upTo(6), snapshot: upTo(8), fault: upTo(6),
		change: w.random.IntN(8),
	}
	w.config = testConfig(0, 0)
	w.config.MaxAppendBytes, w.config.MaxInflight, w.config.MaxInflightBytes = upTo(64), upTo(5), upTo(256)
	w.config.MinInflightBytes = upTo(w.config.MaxInflightBytes)
	w.config.ChunkBytes, w.config.KeepBytes = 3+upTo(40), w.random.IntN(6)*entryCost
	all := size + spareNodes
	for id := ID(1); id <= ID(all); id++ {
		m := &member{id: id, incarnation: uint64(id)}
		if int(id) <= size {
			m.durable, m.base = foundation(size), 1
		}
		w.start(m)
		w.nodes = append(w.nodes, m)
		w.cut = append(w.cut, make([]bool, all+1))
	}
	w.cut = append(w.cut, make([]bool, all+1))
	return w
}

// start starts a member from its disk.
func (w *world) start(m *member) {
	config := w.config
	config.ID, config.Incarnation, config.Random = m.id, m.incarnation, rand.NewPCG(w.random.Uint64(), uint64(m.id))
	m.node = New(config, m.durable, w.now)
	m.base, m.applied = m.durable.Snapshot.Index, nil
	m.term, m.commit, m.promisedTerm = m.durable.Term, m.durable.Snapshot.Index, 0
	for _, other := range w.nodes {
		if m.node.InDoubt() && other != m && m.node.members().votes(other.id, other.incarnation) {
			m.promisedTerm = max(m.promisedTerm, other.durable.Term)
		}
	}
}

// store writes a record into the durable state.
func (s *Stored) store(r Record) {
	if d := s.Damage; d != nil && d.Doubt && r.Term > s.Term {
		s.Damage = &Damage{End: LostVoteClaim(s.last(), r.Term), Behind: d.Behind}
	}
	s.Term, s.Vote, s.Lease = r.Term, r.Vote, max(s.Lease, r.Lease)
	if r.Snapshot != nil {
		s.Snapshot, s.Entries = *r.Snapshot, nil
	}
	for _, e := range r.Entries {
		if e.Index <= s.Snapshot.Index {
			continue
		}
		s.Entries = append(slices.Clone(s.Entries[:e.Index-s.Snapshot.Index-1]), e)
	}
	s.updateDamage()
}

// loseEntries damages a log: the entries first..last can't be read any more, and those after them can.
func (s *Stored) loseEntries(first, last Index) {
	entries, under := s.Entries, s.Snapshot.Index+1
	end := Position{s.last(), s.term(s.last())}
	s.Entries = entries[: first-under : first-under]
	if s.Damage == nil {
		s.Damage = &Damage{End: end}
		if behind := entries[last+1-under:]; len(behind) > 0 {
			s.Damage.Behind = [][]Entry{behind}
		}
	}
}

// updateDamage removes from the damage what newer records have replaced.
func (s *Stored) updateDamage() {
	if s.Damage == nil {
		return
	}
	end := Position{s.Snapshot.Index, s.Snapshot.Term}
	if len(s.Entries) > 0 {
		end = Position{s.last(), s.term(s.last())}
	}
	left := Damage{End: s.Damage.End, Doubt: s.Damage.Doubt}
	for _, entries := range s.Damage.Behind {
		if entries[0].Index > end.Index {
			left.Behind = append(left.Behind, entries)
		}
	}
	s.Damage = &left
	if !left.Doubt && !end.Before(left.End) {
		s.Damage = nil
	}
}

func (w *world) drain(m *member) {
	m.node.Check()
	m.node.Drain(&m.output)
	out := &m.output
	w.checkMember(m)
	if out.Record.Sequence != 0 {
		m.writing = append(m.writing, out.Record)
		m.checksums = append(m.checksums, checksumOf(out.Record.Entries))
	}
	for _, e := range out.Send {
		w.checkPromise(m, e)
		if a, ok := e.Message.(*Append); ok {
			w.checksums[a] = checksumOf(a.Entries)
		}
	}
	w.inFlight = append(w.inFlight, out.Send...)
	if out.Install != nil {
		w.installs++
		m.base, m.applied = out.Install.Index, nil
	}
	for _, e := range out.Commit {
		m.applied = append(m.applied, e)
		w.checkChosen(m, e)
	}
	if since := m.node.Status().Removed; since != 0 {
		w.checkRemoval(m, since)
	}
	for _, r := range out.Reads {
		w.served++
		if r.Index < w.reads[r.ID] {
			w.t.Fatalf("a read is served at %d, but %d was committed when it began", r.Index, w.reads[r.ID])
		}
	}
	if m.node.Role() == Leader {
		self := Member{ID: m.id, Incarnation: m.incarnation}
		if other, ok := w.leaders[m.node.Term()]; ok && other != self {
			w.t.Fatalf("members %v and %v both lead term %d", other, self, m.node.Term())
		}
		w.leaders[m.node.Term()] = self
	}
}

// checksumOf returns a checksum of entries that a node has handed out. They must not change afterwards.
func checksumOf(entries []Entry) uint64 {
	sum := uint64(len(entries))
	for i := range entries {
		e := &entries[i]
		sum = sum*31 + uint64(e.Index)
		sum = sum*31 + uint64(e.Term)
		sum = sum*31 + uint64(len(e.Data))
	}
	return sum
}

// checkMember compares a member with its state at the last check, and with its disk.
func (w *world) checkMember(m *member) {
	is := m.node.Status()
	if is.Term < m.term || is.Commit < m.commit {
		w.t.Fatalf("member %d falls from term %d, commit %d to term %d, commit %d", m.id, m.term, m.commit, is.Term, is.Commit)
	}
	if is.Rejected != 0 {
		w.t.Fatalf("member %d drops what a correct member has sent: %s", m.id, is.Rejection)
	}
	if w.damagesLogs && m.promisedTerm > 0 && !is.Doubt && is.Term < m.promisedTerm+TermGap {
		w.t.Fatalf("member %d is sure of itself in term %d, and one of the others was in term %d", m.id, is.Term, m.promisedTerm)
	}
	if m.wasInDoubt && !is.Doubt {
		w.endedDoubts++
	}
	m.term, m.commit, m.wasInDoubt = is.Term, is.Commit, is.Doubt
	if d := &m.durable; is.Stable > d.Snapshot.Index && is.Stable >= is.First {
		if last := d.last(); last < is.Stable || d.term(is.Stable) != m.node.log.term(is.Stable) {
			w.t.Fatalf("member %d takes its log for durable up to %d, but on its disk it is another one (up to %d)", m.id, is.Stable, last)
		}
	}
}

// checkRemoval checks that a member that takes itself for removed is not in the committed membership of that index.
func (w *world) checkRemoval(m *member, since Index) {
	w.removals++
	if int(since)-2 >= len(w.chosen) {
		w.t.Fatalf("member %d takes itself for removed as of entry %d, and %d are committed", m.id, since, len(w.chosen)+1)
	}
	for at := int(since) - 2; at >= 0; at-- {
		if e := &w.chosen[at]; e.Kind == KindMembers {
			if membership := mustDecodeMembership(e); membership.has(m.id, m.incarnation) {
				w.t.Fatalf("member %d takes itself for removed as of entry %d, and belongs to the membership of entry %d", m.id, since, e.Index)
			}
			return
		}
	}
	if int(m.id) <= w.founders && m.incarnation == uint64(m.id) { // else it may know of an addition that was taken back
		w.t.Fatalf("member %d takes itself for removed as of entry %d, and nothing has changed by then", m.id, since)
	}
}

// checkPromise checks that what a message promises is on its sender's disk when the message leaves.
func (w *world) checkPromise(m *member, e Envelope) {
	d, holds := &m.durable, true
	switch message := e.Message.(type) {
	case *Vote:
		holds = d.Term == message.Term && d.Vote == m.id
	case *VoteReply:
		holds = d.Term >= message.Term && (!message.Granted || d.Term > message.Term || d.Vote == e.To)
		w.checkVote(m, e.To, message)
	case *Appended:
		holds = d.Term >= message.Term && d.last() >= message.Match
	case *Mismatch, *Lost, *ChunkReceived, *PreVoteReply, *StaleTerm:
		holds = d.Term >= message.term()
	}
	if !holds {
		w.t.Fatalf("member %d sends %T%+v, and that is not on its disk: %+v", m.id, e.Message, e.Message, *d)
	}
}

// checkVote checks that a member votes for one candidate in a term, even if its disk is damaged.
func (w *world) checkVote(m *member, to ID, v *VoteReply) {
	self := Member{ID: m.id, Incarnation: m.incarnation}
	given := w.votes[v.Term][self]
	if v.Granted && given != 0 && given != to {
		w.t.Fatalf("member %d votes for %d in term %d, and has voted for %d", m.id, to, v.Term, given)
	}
	if v.Granted {
		if w.votes[v.Term] == nil {
			w.votes[v.Term] = map[Member]ID{}
		}
		w.votes[v.Term][self] = to
	}
}

func (s *Stored) last() Index { return s.Snapshot.Index + Index(len(s.Entries)) }

func (s *Stored) term(index Index) Term { return s.Entries[index-s.Snapshot.Index-1].Term }

// checkChosen checks State Machine Safety (figure 3): no member applies another entry at the same index.
func (w *world) checkChosen(m *member, e Entry) {
	at := int(e.Index) - 2
	if at > len(w.chosen) {
		w.t.Fatalf("member %d applies %d before any member applied %d", m.id, e.Index, len(w.chosen)+1)
	}
	if at == len(w.chosen) {
		w.chosen = append(w.chosen, e)
	}
	if c := w.chosen[at]; c.Term != e.Term || string(c.Data) != string(e.Data) || c.Time != e.Time {
		w.t.Fatalf("member %d applies %v at %d, where %v was chosen", m.id, e, e.Index, c)
	}
}

func (w *world) step(m *member, input Input) {
	if !m.down {
		m.node.Step(w.now, input)
	}
}

// move makes one random thing happen.
func (w *world) move(faults bool) {
	m, rates := w.nodes[w.random.IntN(len(w.nodes))], &w.rates
	switch w.pick(rates.deliver, rates.flush, rates.pass, rates.propose, rates.read, rates.snapshot, rates.fault, rates.change) {
	case 0:
		w.deliver(faults)
	case 1:
		w.flush(m)
	case 2:
		w.pass(time.Duration(w.random.IntN(int(testTimeout) / 100 * rates.maxPause)))
	case 3:
		w.propose(m)
	case 4:
		w.read(m)
	case 5:
		w.snapshot(m)
	case 6:
		w.fault(m)
	case 7:
		w.change(m)
	}
	for _, m := range w.nodes {
		if !m.down && w.random.IntN(rates.drainEvery) == 0 {
			w.drain(m)
		}
	}
}

// pick draws an index, with these weights.
func (w *world) pick(weights ...int) int {
	sum := 0
	for _, weight := range weights {
		sum += weight
	}
	dice := w.random.IntN(sum)
	for i, weight := range weights {
		if dice -= weight; dice < 0 {
			return i
		}
	}
	panic("unreachable")
}

func (w *world) pass(time time.Duration) {
	w.now += time
	for _, m := range w.nodes {
		if !m.down && w.now >= m.node.Deadline() {
			w.step(m, Timeout{})
		}
	}
}

// deliver delivers or loses one message. With faults, messages are also reordered and repeated.
func (w *world) deliver(faults bool) {
	if len(w.inFlight) == 0 {
		return
	}
	at := 0
	if faults && w.random.IntN(100) < w.rates.reorder {
		at = w.random.IntN(len(w.inFlight))
	}
	e := w.inFlight[at]
	if !faults || w.random.IntN(100) >= w.rates.repeat {
		w.inFlight = slices.Delete(w.inFlight, at, at+1)
	}
	if a, ok := e.Message.(*Append); ok && checksumOf(a.Entries) != w.checksums[a] {
		w.t.Fatalf("%+v changed on its way from %d to %d", a, e.From, e.To)
	}
	lost := w.cut[e.From][e.To] || faults && w.random.IntN(100) < w.rates.loss
	switch {
	case !lost:
		w.step(w.nodes[e.To-1], Receive{e})
	case w.random.IntN(4) == 0:
		w.step(w.nodes[e.From-1], Unreachable{e.To})
	}
}

func (w *world) read(m *member) {
	if id := uint64(len(w.reads) + 1); !m.down && m.node.Read(w.now, id, ByRound+Confirmation(id%2)) == nil {
		w.reads[id] = Index(len(w.chosen) + 1)
	}
}

func (w *world) flush(m *member) {
	if m.down || len(m.writing) == 0 {
		return
	}
	count := 1 + w.random.IntN(len(m.writing))
	for i, r := range m.writing[:count] {
		if checksumOf(r.Entries) != m.checksums[i] {
			w.t.Fatalf("record %d changed on its way to the disk of member %d", r.Sequence, m.id)
		}
		if len(r.Entries) > 0 && r.Entries[0].Index <= m.durable.last() {
			m.replaced = m.durable.Entries
		}
		m.earlier = append(m.earlier, m.durable)
		m.durable.store(r)
	}
	sequence := m.writing[count-1].Sequence
	m.writing, m.checksums = m.writing[count:], m.checksums[count:]
	w.step(m, Persisted{sequence})
}

func (w *world) propose(m *member) {
	if m.down {
		return
	}
	if _, err := m.node.Propose(w.now, fmt.Appendf(nil, "command %d", w.proposed)); err == nil {
		w.proposed++
	}
}

// snapshot saves a snapshot of what the member has applied, at most up to Covered, as Snapshotted demands.
func (w *world) snapshot(m *member) {
	index := m.base + Index(len(m.applied))
	if m.down || index > m.node.Covered() || index <= m.durable.Snapshot.Index || m.node.Status().Applied != index {
		return
	}
	snapshot := m.node.SnapshotAt(index)
	snapshot.Data = []byte(fmt.Sprintf("everything up to entry %d, in so many words", index))
	keep := []Entry{}
	for _, e := range m.durable.Entries {
		if e.Index > index {
			keep = append(keep, e)
		}
	}
	m.durable.Snapshot, m.durable.Entries = snapshot, keep
	w.step(m, Snapshotted{snapshot})
}

// change requests a membership change from a member, or gives a node that belongs to no cluster a new disk.
func (w *world) change(m *member) {
	if w.damagesLogs {
		return // damage must stay with a minority of the members, and a change would alter who they are
	}
	other := w.nodes[w.random.IntN(len(w.nodes))]
	switch w.random.IntN(6) {
	case 0, 1:
		w.reconfigure(m, Change{Add: []Member{{ID: other.id, Incarnation: other.incarnation, Address: "somewhere"}}})
	case 2:
		w.reconfigure(m, Change{Remove: []ID{other.id}})
	case 3:
		w.reconfigure(m, Change{Promote: []ID{other.id}})
	case 4: // one voter replaces another in one step
		w.reconfigure(m, Change{Promote: []ID{m.id%ID(len(w.nodes)) + 1}, Remove: []ID{other.id}})
	case 5:
		if !slices.ContainsFunc(w.nodes, func(m *member) bool { return has(m.node.Known(), other.id, other.incarnation) }) {
			w.losePower(other)
			other.incarnation += 100
			other.durable, other.earlier = Stored{}, nil
			w.restart(other)
		}
	}
}

func (w *world) reconfigure(m *member, change Change) {
	if m.down {
		return
	}
	if _, err := m.node.Reconfigure(w.now, change); err == nil {
		w.changes++
	}
}

func (w *world) fault(m *member) {
	switch w.random.IntN(9) {
	case 0:
		w.losePower(m)
	case 1, 2:
		w.restart(w.nodes[w.random.IntN(len(w.nodes))])
	case 3: // a short outage, which loses only unfinished records
		w.losePower(m)
		w.restart(m)
	case 4, 5:
		for a := range w.cut {
			clear(w.cut[a])
		}
	case 6: // one link, in one direction
		a, b := 1+w.random.IntN(len(w.nodes)), 1+w.random.IntN(len(w.nodes))
		w.cut[a][b] = !w.cut[a][b]
	case 7: // all links of one member
		for a := range w.cut {
			w.cut[a][m.id], w.cut[m.id][a] = true, true
		}
	case 8:
		if !m.down {
			_ = m.node.Transfer(w.now, 0)
		}
	}
}

// losePower stops a member. Its unfinished records are lost.
func (w *world) losePower(m *member) {
	m.down, m.writing, m.checksums = true, nil, nil
	w.damageDisk(m)
}

func (w *world) restart(m *member) {
	if !m.down {
		return
	}
	m.down = false
	w.start(m)
}

// heal ends all faults, and sets rates at which a healthy cluster makes progress.
func (w *world) heal() {
	for a := range w.cut {
		clear(w.cut[a])
	}
	for _, m := range w.nodes {
		w.restart(m)
	}
	w.rates = rates{maxPause: 8, drainEvery: 1, deliver: 60, flush: 15, pass: 10, propose: 5, read: 3, snapshot: 1}
}

// TestRandomSchedules runs hundreds of small clusters. Messages are lost, repeated and reordered, links break, and
// members lose power. Then the faults end, and the cluster must commit new entries. To run one of them:
//
//	go test ./raft -run 'RandomSchedules/seed=29$'
func TestRandomSchedules(t *testing.T) {
	testtune.Sweep(t)
	runs, chosen, served, installs, changes, removals := uint64(0), 0, 0, 0, 0, 0
	for seed := range *seeds {
		t.Run(fmt.Sprintf("seed=%d", seed), func(t *testing.T) {
			w := newWorld(t, seed, 1+int(seed%5))
			w.run()
			runs++
			served += w.served
			chosen += len(w.chosen)
			installs += w.installs
			changes += w.changes
			removals += w.removals
		})
	}
	t.Logf("%d entries chosen, %d reads served, %d snapshots installed, %d changes of the membership, %d removals known to the removed",
		chosen, served, installs, changes, removals)
	if runs == *seeds && (served == 0 || installs == 0 || changes == 0 || removals == 0) {
		t.Fatal("the schedules exercise too little")
	}
}

// run runs the world with faults, and then without them until new entries are committed.
func (w *world) run() {
	for range 6000 {
		w.move(true)
	}
	w.heal()
	before := len(w.chosen)
	for moves := 0; len(w.chosen) < before+20; moves++ {
		if moves > 50_000 {
			w.t.Fatal("nothing is committed any more")
		}
		w.move(false)
	}
}

// A node depends only on its inputs. If two runs of a seed differed in one draw, message or entry, everything after it
// would differ too.
func TestEqualSeedsGiveEqualRuns(t *testing.T) {
	live := func(seed uint64) string {
		w := newWorld(t, seed, 5)
		for range 5000 {
			w.move(true)
		}
		end := fmt.Sprint(w.random.Uint64(), w.now, len(w.inFlight), w.chosen)
		for _, m := range w.nodes {
			end += fmt.Sprintf("%+v", m.node.Status())
		}
		return end
	}
	for seed := range uint64(10) {
		require.Equal(t, live(seed), live(seed))
		require.NotEqual(t, live(seed), live(seed+100))
	}
}
