package wire

import (
	"encoding/binary"
	"fmt"
	"time"
	"unicode/utf8"

	"lockd/lockfsm"
	"lockd/raft"
)

// A cursor goes through a message's fields. It either appends each field to bytes or reads it from them. So one list of
// fields serves both directions, and they can't differ.
//
// After the first failure, reading changes nothing more.
type cursor struct {
	what    string          // named in errors
	version lockfsm.Version // of the encoding; zero, in a hello, means the first one
	writing bool
	bytes   []byte // writing: the result
	rest    []byte // reading: the remaining input
	length  int    // reading: the length of the whole input
	failure *Malformed
}

// fail records why reading failed. It drops the remaining input, so that all later reads fail too.
func (c *cursor) fail(format string, arguments ...any) {
	if c.failure != nil {
		return
	}
	c.failure = &Malformed{What: c.what, At: c.length - len(c.rest), Why: fmt.Sprintf(format, arguments...)}
	c.rest = nil
}

// end ends reading. Bytes after the last field are an error.
func (c *cursor) end() error {
	if c.failure == nil && len(c.rest) > 0 {
		c.fail("%d bytes after the end", len(c.rest))
	}
	if c.failure != nil {
		return c.failure
	}
	return nil
}

// take returns the next n bytes of the input, without a copy, or nil after a failure.
func (c *cursor) take(n int) []byte {
	if c.failure != nil {
		return nil
	}
	if n > len(c.rest) {
		c.fail("%d bytes are wanted and %d are left", n, len(c.rest))
		return nil
	}
	taken := c.rest[:n:n]
	c.rest = c.rest[n:]
	return taken
}

func (c *cursor) byte(value *byte) {
	if c.writing {
		c.bytes = append(c.bytes, *value)
	} else if b := c.take(1); b != nil {
		*value = b[0]
	}
}

func (c *cursor) boolean(value *bool) {
	var b byte
	if *value {
		b = 1
	}
	c.byte(&b)
	if b > 1 {
		c.fail("%d is neither true nor false", b)
	}
	if !c.writing {
		*value = b == 1
	}
}

// number is a function because methods have no type parameters.
func number[N ~uint64](c *cursor, value *N) {
	if c.version >= packed {
		varint(c, value)
	} else {
		fixed(c, value)
	}
}

// fixed writes or reads a number of eight bytes.
func fixed[N ~uint64](c *cursor, value *N) {
	if c.writing {
		c.bytes = binary.BigEndian.AppendUint64(c.bytes, uint64(*value))
	} else if len(c.rest) >= 8 {
		*value, c.rest = N(binary.BigEndian.Uint64(c.rest)), c.rest[8:]
	} else {
		c.take(8) // fails
	}
}

func (c *cursor) duration(value *time.Duration) {
	if c.version >= packed {
		delta(c, value, 0)
		return
	}
	n := uint64(*value)
	fixed(c, &n)
	if !c.writing {
		*value = time.Duration(n)
	}
}

// count writes or reads a count of items, each of which takes at least `least` bytes. A count that does not fit into
// the remaining input fails before memory is allocated for it.
func (c *cursor) count(length, least int) int {
	if c.writing {
		c.bytes = binary.BigEndian.AppendUint32(c.bytes, uint32(length))
		return length
	}
	b := c.take(4)
	if b == nil {
		return 0
	}
	claimed := binary.BigEndian.Uint32(b)
	if uint64(claimed)*uint64(least) > uint64(len(c.rest)) {
		c.fail("%d things of %d bytes or more are claimed and %d bytes are left", claimed, least, len(c.rest))
		return 0
	}
	return int(claimed)
}

// data writes or reads bytes with their length. Empty data are read as nil, others without a copy.
func (c *cursor) data(value *[]byte) {
	n := c.count(len(*value), 1)
	if c.writing {
		c.bytes = append(c.bytes, *value...)
	} else if n > 0 {
		*value = c.take(n)
	}
}

// raw writes or reads bytes of a length that both sides know.
func (c *cursor) raw(value []byte) {
	if c.writing {
		c.bytes = append(c.bytes, value...)
	} else {
		copy(value, c.take(len(value)))
	}
}

func (c *cursor) text(value *string, most int) {
	if c.writing {
		b := []byte(*value)
		c.data(&b)
		return
	}
	var b []byte
	c.data(&b)
	if len(b) > most {
		c.fail("a text of %d bytes, more than %d", len(b), most)
	}
	if !utf8.Valid(b) {
		c.fail("a text that is not UTF-8")
	}
	*value = string(b)
}

const memberSize = 8 + 8

// full stands where the count of members would be, if more follows than voters without addresses.
const full = 1<<32 - 1

// membership writes or reads a membership, in the same way in all versions.
func (c *cursor) membership(value *raft.Membership) {
	if c.fullMembership(value) {
		return
	}
	n := c.count(len(value.Members), memberSize)
	if !c.writing && n > 0 {
		value.Members = make([]raft.Member, n)
	}
	for i := range value.Members {
		fixed(c, &value.Members[i].ID)
		fixed(c, &value.Members[i].Incarnation)
	}
}

// fullMembership returns whether the membership is a full one. If it is, it is written or read in the log's encoding.
func (c *cursor) fullMembership(value *raft.Membership) bool {
	if c.writing {
		if value.Plain() {
			return false
		}
		encoded := raft.AppendMembership(nil, *value)
		c.bytes = binary.BigEndian.AppendUint32(c.bytes, full)
		c.data(&encoded)
		return true
	}
	if len(c.rest) < 4 || binary.BigEndian.Uint32(c.rest) != full {
		return false
	}
	c.take(4)
	var encoded []byte
	c.data(&encoded)
	decoded, err := raft.DecodeMembership(encoded)
	if err != nil || decoded.Plain() {
		c.fail("a membership that is none: %v", err)
		return true
	}
	*value = decoded
	return true
}

const entrySize = 8 + 8 + 1 + 8 + 4 // without the data

// entries writes or reads consecutive entries of a log. In packed entries, numbers are differences from the entry
// before.
func (c *cursor) entries(value *[]raft.Entry, index raft.Index, term raft.Term) {
	if c.version >= packed {
		c.packedEntries(value, index, term)
		return
	}
	n := c.count(len(*value), entrySize)
	if !c.writing && n > 0 {
		*value = make([]raft.Entry, n)
	}
	for i := range *value {
		c.entry(&(*value)[i])
	}
}

func (c *cursor) entry(value *raft.Entry) {
	fixed(c, &value.Index)
	fixed(c, &value.Term)
	c.entryKind(value)
	c.duration(&value.Time)
	c.data(&value.Data)
}

func (c *cursor) entryKind(value *raft.Entry) {
	c.byte((*byte)(&value.Kind))
	if !c.writing && (value.Kind < raft.KindCommand || value.Kind > raft.KindMembers) {
		c.fail("entry %d is of unknown kind %d", value.Index, value.Kind)
	}
}
