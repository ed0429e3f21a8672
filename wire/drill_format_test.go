package wire_test

import (
	"encoding/binary"
	"reflect"
	"slices"
	"time"

	"lockd/lockfsm"
	"lockd/raft"
	"lockd/wire"
)

// The released formats, as wire/envelope.go, wire/packed.go, wire/hello.go and raft/encoding.go describe them. A new
// message or version is added here. Nothing that is here may change.

// message is a type of message, with its kind in each version in which that has changed.
type message struct {
	example raft.Message
	kinds   kinds
}

type kinds [lockfsm.Newest + 1]byte

var messages = []message{
	{&raft.PreVote{}, kinds{1: 1}}, {&raft.PreVoteReply{}, kinds{1: 2}}, {&raft.Vote{}, kinds{1: 3}}, {&raft.VoteReply{}, kinds{1: 4}},
	{&raft.Append{}, kinds{1: 5, 2: 23}}, {&raft.Appended{}, kinds{1: 6, 2: 24}}, {&raft.Mismatch{}, kinds{1: 7}},
	{&raft.Chunk{}, kinds{1: 8}}, {&raft.ChunkReceived{}, kinds{1: 9}}, {&raft.StaleTerm{}, kinds{1: 10}}, {&raft.TimeoutNow{}, kinds{1: 11}},
	{&raft.ReadIndex{}, kinds{1: 12}}, {&raft.ReadIndexReply{}, kinds{1: 13}},
	{&raft.Lease{}, kinds{1: 14, 3: 31}}, {&raft.LeaseReply{}, kinds{1: 15, 3: 32}},
	{&raft.Lost{}, kinds{1: 20}}, {&raft.Fetch{}, kinds{1: 21}}, {&raft.Fetched{}, kinds{1: 22}},
	{&raft.TermQuery{}, kinds{1: 25}}, {&raft.TermReply{}, kinds{1: 26}}, {&raft.SnapshotRequest{}, kinds{1: 27}}, {&raft.SnapshotPart{}, kinds{1: 28}},
	{&raft.Ping{}, kinds{3: 29}}, {&raft.Pong{}, kinds{3: 30, 6: 33}}, {&raft.RolledBack{}, kinds{6: 34}},
}

// laterFields has the version that has added a field to a message.
var laterFields = map[string]lockfsm.Version{"Length": 3, "Budget": 6}

// kindIn returns the kind of the message in a version, and the first version with that kind. Zero: it has none yet.
func (m message) kindIn(version lockfsm.Version) (kind byte, since lockfsm.Version) {
	for since = version; since > 0 && m.kinds[since] == 0; {
		since--
	}
	return m.kinds[since], since
}

// fieldsIn returns the fields that a version has of a message, in the order of its declaration.
func fieldsIn(message reflect.Value, version lockfsm.Version) (fields []reflect.Value) {
	for i := range message.NumField() {
		if laterFields[message.Type().Field(i).Name] <= version {
			fields = append(fields, message.Field(i))
		}
	}
	return fields
}

// writer appends fields, of fixed width or packed.
type writer struct {
	bytes  []byte
	packed bool
}

func envelopeBytes(kind byte, version lockfsm.Version, e raft.Envelope) []byte {
	w := writer{bytes: []byte{kind}}
	w.write(e.From, e.To)
	if w.packed = version > 1; w.packed {
		if a, is := e.Message.(*raft.Append); is {
			w.write(a.Term, a.PrevIndex, a.PrevTerm, a.Commit, a.Round)
			w.packEntries(a)
			return w.bytes
		}
	}
	for _, field := range fieldsIn(reflect.ValueOf(e.Message).Elem(), version) {
		w.write(field.Interface())
	}
	return w.bytes
}

func helloBytes(h wire.Hello) []byte {
	w := writer{bytes: []byte("lockd\x03")}
	if h.Relay {
		copy(w.bytes, "relay")
	}
	w.bytes = append(w.bytes, h.Cluster[:]...)
	w.write(h.From, h.To, h.Incarnation, h.Since, h.Supports, h.Version, h.Membership, []byte(h.Client), []byte(h.HTTP))
	return w.bytes
}

func (w *writer) write(fields ...any) {
	for _, field := range fields {
		switch f := field.(type) {
		case []byte:
			w.write(uint32(len(f)))
			w.bytes = append(w.bytes, f...)
		case []raft.Entry:
			w.write(uint32(len(f)))
			for _, e := range f {
				w.write(e.Index, e.Term, e.Kind, e.Time, e.Data)
			}
		case []raft.RoundTrip:
			w.write(uint64(len(f)))
			for _, r := range f {
				w.write(r.Member, r.Time)
			}
		case raft.Membership:
			w.writeMembership(f)
		default:
			w.writeScalar(reflect.ValueOf(field))
		}
	}
}

func (w *writer) writeScalar(v reflect.Value) {
	switch {
	case w.packed && v.Kind() == reflect.Uint64:
		w.bytes = binary.AppendUvarint(w.bytes, v.Uint())
	case w.packed && v.Kind() == reflect.Int64:
		w.bytes = binary.AppendVarint(w.bytes, v.Int())
	default:
		w.bytes = appendFixed(w.bytes, binary.BigEndian, v.Interface())
	}
}

func (w *writer) packEntries(a *raft.Append) {
	w.write(uint64(len(a.Entries)))
	index, term, at := a.PrevIndex, a.PrevTerm, time.Duration(0)
	for _, e := range a.Entries {
		w.write(int64(e.Index-index), int64(e.Term-term), e.Kind, e.Time-at, uint64(len(e.Data)))
		w.bytes = append(w.bytes, e.Data...)
		index, term, at = e.Index, e.Term, e.Time
	}
}

func (w *writer) writeMembership(m raft.Membership) {
	if !isPlain(m) {
		w.write(uint32(1<<32-1), membershipBytes(m))
		return
	}
	w.write(uint32(len(m.Members)))
	for _, member := range m.Members {
		w.write(member.ID, member.Incarnation)
	}
}

func isPlain(m raft.Membership) bool {
	return len(m.Former)+len(m.Learners) == 0 && !slices.ContainsFunc(m.Members, func(m raft.Member) bool { return m.Address != "" })
}

func membershipBytes(m raft.Membership) (data []byte) {
	if !isPlain(m) {
		return fullMembershipBytes(m)
	}
	for _, member := range m.Members {
		data = appendFixed(data, binary.LittleEndian, member.ID, member.Incarnation)
	}
	return data
}

func fullMembershipBytes(m raft.Membership) []byte {
	data := appendFixed(nil, binary.LittleEndian, uint64(0), uint8(1))
	for _, list := range [][]raft.Member{m.Members, m.Former, m.Learners} {
		data = appendFixed(data, binary.LittleEndian, uint32(len(list)))
		for _, member := range list {
			data = appendFixed(data, binary.LittleEndian, member.ID, member.Incarnation, uint16(len(member.Address)), []byte(member.Address))
		}
	}
	return data
}

func appendFixed(data []byte, order binary.ByteOrder, values ...any) []byte {
	for _, value := range values {
		var err error
		if data, err = binary.Append(data, order, value); err != nil {
			panic(err)
		}
	}
	return data
}
