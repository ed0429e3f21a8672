package wire

import (
	"encoding/binary"
	"slices"

	"lockd/lockfsm"
	"lockd/raft"
)

// An envelope on the wire:
//
//	kind 1 | from 8 | to 8 | the message's fields
//
// The kind says which message it is, and in which version it is written (kind.go). In version 1 all fields are of fixed
// width, in bytes: numbers and times 8, a bool 1 (0 or 1). Data are a length of 4 and that many bytes; entries and
// members are a count of 4 and that many of
//
//	entry:  index 8 | term 8 | kind 1 | time 8 | data
//	member: id 8 | incarnation 8
//
// A membership with more than voters without addresses has 2^32-1 in the place of the count, and then, as data, its
// encoding in the log. Later versions pack numbers, times and entries (packed.go). The sender's incarnation is not in
// an envelope, because the Hello has it for the whole connection.

// AppendEnvelope appends the encoding of e to dst and returns the result. The receiver must support the version, as its
// hello says, and the version must have the message (Speaks).
func AppendEnvelope(dst []byte, v lockfsm.Version, e raft.Envelope) []byte {
	k := kindOf(e.Message).in(v)
	dst = append(slices.Grow(dst, sizeHint(e.Message)), byte(k))
	dst = binary.BigEndian.AppendUint64(dst, uint64(e.From))
	dst = binary.BigEndian.AppendUint64(dst, uint64(e.To))
	c := cursor{what: "envelope", version: forms[k].version, writing: true, bytes: dst}
	c.message(e.Message)
	return c.bytes
}

// DecodeEnvelope decodes an envelope. The caller must set the sender's incarnation from the connection's Hello: without
// it, replies do not count, and no leader is ever elected. The data of entries and chunks share the memory of b, which
// must not change afterwards. Empty slices become nil.
//
// An error is a *Malformed, or a *lockfsm.VersionError if the envelope is of a later version than the receiver's
// binary supports.
func DecodeEnvelope(b []byte, supports lockfsm.Version) (raft.Envelope, error) {
	var k kind
	if len(b) > 0 {
		k = kind(b[0])
	}
	e := raft.Envelope{Message: newMessage(k)}
	c := cursor{what: "envelope", version: forms[k].version, rest: b, length: len(b)}
	switch {
	case e.Message == nil:
		c.fail("unknown message kind %d", k)
	case c.version > supports:
		return raft.Envelope{}, &lockfsm.VersionError{Needed: c.version, Supported: supports}
	default:
		c.rest = b[1:]
		fixed(&c, &e.From)
		fixed(&c, &e.To)
		c.message(e.Message)
	}
	if err := c.end(); err != nil {
		return raft.Envelope{}, err
	}
	return e, nil
}

// sizeHint returns about how many bytes an envelope takes, but not fewer. A buffer of this size need not grow.
func sizeHint(message raft.Message) int {
	const fields = 64 // of all fields but those counted below
	switch m := message.(type) {
	case *raft.Append:
		return fields + entriesSize(m.Entries)
	case *raft.Fetched:
		return fields + entriesSize(m.Entries)
	case *raft.SnapshotPart:
		return fields + memberSize*len(m.Membership.Members) + len(m.Data)
	case *raft.Chunk:
		return fields + memberSize*len(m.Membership.Members) + len(m.Data)
	}
	return fields
}

func entriesSize(entries []raft.Entry) int {
	size := entrySize * len(entries)
	for i := range entries {
		size += len(entries[i].Data)
	}
	return size
}
