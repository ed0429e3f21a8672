package sim

import (
	"math"
	"reflect"
	"slices"
	"time"

	"lockd/lockfsm"
	"lockd/raft"
	"lockd/schedule"
	"lockd/sim/draw"
	"lockd/sim/internal/environment"
	"lockd/wire"
)

// A flipped bit in a peer's memory, or a bug, may change a message after its checksum. Raft can't tell a plausible lie,
// but a member must drop what no correct member can have sent, and its decoders must survive any bytes. So before some
// messages, their receiver gets a copy with one impossible change.

// forged is an input of a member: a message that it must drop.
type forged struct{ envelope raft.Envelope }

// garble is called with each message that has been decoded, before the member handles it.
func (m *member) garble(e environment.Event, envelope *raft.Envelope) {
	site := m.garbleSites.of(envelope)
	if !site.Occurs() {
		return
	}
	site.RecordOccurred()
	w, d := m.world, site.Draws()
	w.CountObserved(schedule.Garble)
	w.judge.checkDecoder("a message", e.Bytes, func(damaged []byte) error {
		_, err := wire.DecodeEnvelope(damaged, m.supports)
		return err
	})
	if a, is := envelope.Message.(*raft.Append); is && len(a.Entries) > 0 {
		w.judge.checkEntryDecoder(&a.Entries[0])
	}
	copied, err := wire.DecodeEnvelope(slices.Clone(e.Bytes), m.supports)
	must(err)
	copied.Incarnation = envelope.Incarnation
	changes := m.impossibleChanges(copied.Message)
	if len(changes) == 0 || d.Chance(draw.Million/8) {
		changes = impossibleEnvelopes(&copied)
	}
	if m.namesLeader(*envelope) && d.Chance(draw.Million/8) {
		changes = []func(){func() { copied.From = 20 }} // a second leader of the term
	}
	if m.supports == lockfsm.Newest { // an older binary would stop at what it takes for a later version
		changes[d.Below(len(changes))]()
		m.Step(forged{copied})
	}
	if chunk, is := envelope.Message.(*raft.Chunk); is && len(chunk.Data) > 1 && d.Chance(draw.Million/4) {
		chunk.Data = slices.Clone(chunk.Data)
		chunk.Data[len(chunk.Data)-1] ^= 1 // only the checksum of the whole snapshot shows this
		for from := range w.members {      // it is sent again when it is complete, by whoever leads then
			w.Network.NoteFault(from, m.place, w.Now()+time.Hour)
		}
	}
}

// namesLeader reports whether a message is one that only a leader sends, and comes from the member's leader.
func (m *member) namesLeader(e raft.Envelope) bool {
	switch e.Message.(type) {
	case *raft.Append, *raft.Chunk, *raft.Lease, *raft.TimeoutNow, *raft.ReadIndexReply:
		return e.From == m.server.Node().Leader() && termOf(e.Message).Uint() == uint64(m.server.Node().Term())
	}
	return false
}

func termOf(message raft.Message) reflect.Value {
	return reflect.ValueOf(message).Elem().FieldByName("Term")
}

// garbleSites count the occasions at one member. The messages that members send all the time count by their link, and
// all others together, so that the rare ones are garbled, too.
type garbleSites struct {
	frequent [environment.MaxMembers]environment.Site // by the sender's place
	rare     environment.Site
}

func (w *world) newGarbleSites(place int) (sites garbleSites) {
	for from := range w.config.Members {
		sites.frequent[from] = w.Site(schedule.Garble, from, place)
	}
	sites.rare = w.Site(schedule.Garble, place, environment.Nowhere)
	return sites
}

func (s *garbleSites) of(envelope *raft.Envelope) *environment.Site {
	switch envelope.Message.(type) {
	case *raft.Append, *raft.Appended, *raft.Ping, *raft.Pong:
		return &s.frequent[envelope.From-1]
	}
	return &s.rare
}

func (j *judge) checkEntryDecoder(e *raft.Entry) {
	switch e.Kind {
	case raft.KindCommand:
		j.checkDecoder("a command", e.Data, func(damaged []byte) error {
			_, err := lockfsm.Decode(damaged)
			return err
		})
	case raft.KindMembers:
		if membership, _ := raft.DecodeMembership(e.Data); !membership.Plain() { // a plain one may end after any member
			j.checkDecoder("a membership", e.Data, func(damaged []byte) error {
				_, err := raft.DecodeMembership(damaged)
				return err
			})
		}
		j.checkMembershipDecoder(e.Data)
	}
}

// checkMembershipDecoder checks that the decoder refuses memberships that are well encoded and impossible.
func (j *judge) checkMembershipDecoder(valid []byte) {
	m, err := raft.DecodeMembership(valid)
	must(err)
	voter, later := m.Members[0], m.Members[0]
	later.ID++
	twin := voter
	twin.Incarnation++
	for _, impossible := range []raft.Membership{
		{Members: []raft.Member{{}}},
		{Members: []raft.Member{voter, voter}},
		{Members: []raft.Member{later, voter}},
		{Members: []raft.Member{voter}, Former: []raft.Member{twin}},
		{Members: []raft.Member{voter}, Learners: []raft.Member{voter}},
		{Members: []raft.Member{later}, Former: []raft.Member{voter}, Learners: []raft.Member{voter}},
		{Learners: []raft.Member{voter}},
	} {
		if _, err := raft.DecodeMembership(raft.AppendMembership(nil, impossible)); err == nil {
			j.fail(Encoding, "the membership %+v is accepted", impossible)
		}
	}
}

// dropForged gives a member a forged message, and checks that it changes nothing.
func (m *member) dropForged(f forged) {
	node := m.server.Node()
	before, behind := node.Status(), m.server.Behind()
	m.server.Step(m.Now(), raft.Receive{Envelope: f.envelope})
	m.world.consensus.NoteForged(m)
	after := node.Status()
	if m.server.Behind() != behind {
		m.world.judge.fail(Status, "server %d drops %T%+v, and reports that it is %d entries behind", m.id, f.envelope.Message, f.envelope.Message, m.server.Behind())
	}
	if after.Rejected != before.Rejected+1 || after.Rejection == "" || after.Term != before.Term || after.Last != before.Last || after.Commit != before.Commit {
		m.world.judge.fail(Encoding, "server %d takes %T%+v from server %d for %d, which no correct member sends",
			m.id, f.envelope.Message, f.envelope.Message, f.envelope.From, f.envelope.To)
	}
}

func impossibleEnvelopes(e *raft.Envelope) []func() {
	return []func(){
		func() { e.To++ },
		func() { e.From = e.To },
		func() { e.From = 0 },
		func() { e.Message = nil },
		func() { termOf(e.Message).SetUint(1<<48 + 1) },
	}
}

// impossibleChanges returns changes of a message, each of which contradicts the message itself or what the member
// knows.
func (m *member) impossibleChanges(message raft.Message) []func() {
	switch s := message.(type) {
	case *raft.PreVote:
		return []func(){func() { s.LastTerm = s.Term + 1 }}
	case *raft.Vote:
		return []func(){func() { s.LastTerm = s.Term }}
	case *raft.Append:
		return m.impossibleAppends(s)
	case *raft.Fetched:
		return impossibleEntries(s.Entries, s.EntryTerm)
	case *raft.Chunk:
		if s.Term >= m.server.Node().Term() {
			return append(impossibleParts(s.Term, &s.Index, &s.IndexTerm, &s.Time, &s.Membership, &s.Offset, &s.Total, &s.Sum), m.contradictingChunks(s)...)
		}
	case *raft.SnapshotPart:
		return impossibleParts(s.Term, &s.Index, &s.IndexTerm, &s.Time, &s.Membership, &s.Offset, &s.Total, &s.Sum)
	case *raft.Lease:
		return []func(){func() { s.Length = -1 }, func() { s.Length = time.Minute + 1 }}
	case *raft.Pong:
		return []func(){
			func() { s.Sync = -1 },
			func() { s.RoundTrips = append(s.RoundTrips, raft.RoundTrip{Member: 1, Time: math.MaxInt64}) },
			func() { s.RoundTrips = make([]raft.RoundTrip, raft.MaxMembers+1) },
		}
	case *raft.TermReply:
		return impossibleMemberships(&s.Membership)
	}
	return m.impossibleAnswers(message)
}

// impossibleAnswers returns changes of an answer to a leader.
func (m *member) impossibleAnswers(message raft.Message) (changes []func()) {
	status := m.server.Node().Status()
	ahead := func(term raft.Term, round *uint64, index *raft.Index) []func() {
		if status.Role != raft.Leader || term != status.Term {
			return nil
		}
		return []func(){func() { *round = 1 << 40 }, func() { *index = status.Last + 1 }}
	}
	switch s := message.(type) {
	case *raft.Appended:
		return ahead(s.Term, &s.Round, &s.Match)
	case *raft.ChunkReceived:
		return ahead(s.Term, &s.Round, &s.Index)
	case *raft.Lost:
		return append(ahead(s.Term, &s.Round, &s.PrevIndex), func() { s.Last = s.PrevIndex })
	case *raft.Mismatch:
		conflict := func(term raft.Term, index, last raft.Index) func() {
			return func() { s.ConflictTerm, s.ConflictIndex, s.Last = term, index, last }
		}
		return append(ahead(s.Term, &s.Round, &s.PrevIndex), conflict(0, 0, s.PrevIndex), conflict(s.Term+1, 1, s.PrevIndex),
			conflict(1, 0, s.PrevIndex), conflict(1, s.PrevIndex+1, s.PrevIndex+1), conflict(1, 1, s.PrevIndex-1))
	case *raft.LeaseReply:
		if status.Role == raft.Leader && s.Term == status.Term {
			changes = append(changes, func() { s.Sent = m.Now() + 1 })
		}
		return append(changes, func() { s.Length = -1 })
	}
	return nil
}

func (m *member) impossibleAppends(a *raft.Append) []func() {
	changes := append(impossibleEntries(a.Entries, a.Term), func() { a.PrevTerm, a.Commit = a.Term+1, a.Commit+1 }, func() { a.PrevIndex, a.Entries = 1<<63, nil })
	node := m.server.Node()
	status := node.Status()
	committed := node.Entries(status.Commit)
	if a.Term < status.Term || len(committed) == 0 || committed[0].Index != status.Commit || committed[0].Term < 3 {
		return changes
	}
	e := committed[0]
	changes = append(changes,
		func() { a.PrevIndex, a.PrevTerm, a.Entries = e.Index, e.Term-1, nil },
		func() { // it would replace a committed entry
			a.PrevIndex, a.PrevTerm, a.Entries = e.Index-1, 1, []raft.Entry{{Index: e.Index, Term: e.Term - 1, Kind: raft.KindEmpty}}
		})
	if last := committed[len(committed)-1]; last.Time > 0 {
		changes = append(changes, func() { // cluster time would fall
			a.PrevIndex, a.PrevTerm = last.Index, last.Term
			a.Entries = []raft.Entry{{Index: last.Index + 1, Term: a.Term, Kind: raft.KindEmpty, Time: last.Time - 1}}
		})
	}
	return changes
}

// contradictingChunks returns changes after which a snapshot contradicts what the member has committed.
func (m *member) contradictingChunks(c *raft.Chunk) []func() {
	commit := m.server.Node().Status().Commit
	committed := m.server.Node().Entries(commit)
	if len(committed) == 0 || committed[0].Index != commit || committed[0].Time == 0 {
		return nil
	}
	e := committed[0]
	return []func(){
		func() { c.Index, c.IndexTerm = e.Index, e.Term-1 },
		func() { c.Index, c.IndexTerm = e.Index+1, e.Term-1 },
		func() { c.Index, c.IndexTerm, c.Time = e.Index+1, e.Term, e.Time-1 },
	}
}

func impossibleEntries(entries []raft.Entry, term raft.Term) []func() {
	if len(entries) == 0 {
		return nil
	}
	e := &entries[len(entries)-1]
	return []func(){
		func() { e.Index++ },
		func() { e.Term = term + 1 },
		func() { e.Time = -1 },
		func() { e.Time = 1<<61 + 1 },
		func() { e.Kind = 4 },
		func() { e.Kind, e.Data = raft.KindMembers, nil },
		func() { e.Kind, e.Data = raft.KindMembers, []byte{1} },
	}
}

func impossibleParts(term raft.Term, index *raft.Index, indexTerm *raft.Term, at *time.Duration, m *raft.Membership, offset, total, sum *uint64) []func() {
	return append(impossibleMemberships(m),
		func() { *index = 0 },
		func() { *index = 1 << 63 },
		func() { *indexTerm = term + 1 },
		func() { *at = -1 },
		func() { *at = 1<<61 + 1 },
		func() { *m = raft.Membership{} },
		func() { *offset = *total + 1 },
		func() { *sum = 1 << 32 },
	)
}

func impossibleMemberships(m *raft.Membership) []func() {
	one, other := raft.Member{ID: 1, Incarnation: 1}, raft.Member{ID: 1, Incarnation: 2}
	is := func(members, former, learners []raft.Member) func() {
		return func() { *m = raft.Membership{Members: members, Former: former, Learners: learners} }
	}
	return []func(){
		is([]raft.Member{{}}, nil, nil),
		is([]raft.Member{one, one}, nil, nil),
		is([]raft.Member{one}, []raft.Member{other}, nil),
		is([]raft.Member{one}, nil, []raft.Member{one}),
		is(nil, nil, []raft.Member{one}),
	}
}
