package wire

import (
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/types/known/durationpb"

	"lockd/lockfsm"
	"lockd/wire/lockdv1"
)

// Nearly all messages of a stream are Acquires, Releases, Renews and their Results. Generated code makes thirty-one
// allocations for a command and its answer, and six are enough. So these messages are written and read here, in the
// same bytes that generated code writes. Everything else is left to generated code: other requests, and fields that are
// repeated, out of order or of a later version. Generated code defines what the bytes mean, and plain_test.go compares
// the two.

// The numbers of fields in lockd.proto.
const (
	elementField = 1 // ClientFrame.calls, ServerFrame.replies

	idField      = 1 // of a Call and a Reply
	renewField   = 3
	acquireField = 5
	releaseField = 6
	strictField  = 20
	resultField  = 2

	heldField = 9 // of a Result
)

// appendPlain appends a call's message if it is one of these.
func appendPlain(dst []byte, call Call) ([]byte, bool) {
	switch r := call.Request.(type) {
	case lockfsm.Acquire:
		if !utf8.ValidString(r.Name) || !utf8.Valid(r.Value) || r.AtLeast != 0 || r.AtMost != 0 || r.Place != 0 {
			return dst, false
		}
		field := protowire.Number(acquireField)
		if r.Shape != lockfsm.Exclusive || r.WaitLimit != 0 || r.Client != 0 {
			field = strictField
		}
		dst, at := beginField(appendNumber(dst, idField, call.ID), field)
		return endField(appendAcquire(dst, r), at), true
	case lockfsm.Release:
		if !utf8.ValidString(r.Name) {
			return dst, false
		}
		dst, at := beginField(appendNumber(dst, idField, call.ID), releaseField)
		return endField(appendRelease(dst, r), at), true
	case lockfsm.Renew:
		if len(r.Sessions) != 1 || len(r.NextRevocation) > 1 {
			return dst, false
		}
		dst, at := beginField(appendNumber(dst, idField, call.ID), renewField)
		return endField(appendNumber(appendNumber(dst, 1, uint64(r.Sessions[0])), 2, nextRevocation(r)), at), true
	}
	return dst, false
}

func appendAcquire(dst []byte, a lockfsm.Acquire) []byte {
	dst = appendText(dst, 1, a.Name)
	dst = appendNumber(dst, 2, uint64(a.Session))
	dst = appendNumber(dst, 3, uint64(a.Sequence))
	dst = appendNumber(dst, 4, uint64(a.Acknowledged))
	dst = appendDuration(dst, 5, waitToProto(a.Wait))
	dst = appendShape(appendText(dst, 6, a.Value), 9, a.Shape)
	return appendNumber(appendDuration(dst, 12, duration(a.WaitLimit)), 13, uint64(a.Client))
}

// appendShape writes the field seats, and the field shared that follows it.
func appendShape(dst []byte, seats protowire.Number, shape lockfsm.Shape) []byte {
	if shape == lockfsm.Shared {
		return appendNumber(dst, seats+1, 1)
	}
	return appendNumber(dst, seats, uint64(seatsToProto(shape)))
}

func appendRelease(dst []byte, r lockfsm.Release) []byte {
	dst = appendText(dst, 1, r.Name)
	dst = appendNumber(dst, 2, uint64(r.Token))
	dst = appendNumber(dst, 3, uint64(r.Session))
	dst = appendNumber(dst, 4, uint64(r.Sequence))
	dst = appendNumber(dst, 5, uint64(r.Acknowledged))
	return appendNumber(dst, 6, uint64(r.Place))
}

// appendResultReply appends the message of a reply whose answer is a result without notices.
func appendResultReply(dst []byte, id uint64, result lockfsm.Result) []byte {
	dst, at := beginField(appendNumber(dst, idField, id), resultField)
	return endField(appendResult(dst, result), at)
}

func appendResult(dst []byte, r lockfsm.Result) []byte {
	dst = appendNumber(dst, 1, uint64(r.Status))
	dst = appendNumber(dst, 2, uint64(r.Session))
	dst = appendDuration(dst, 3, duration(r.TTL))
	dst = appendNumber(dst, 4, uint64(r.Token))
	dst = appendNumber(dst, 5, uint64(r.Current))
	dst = appendNumber(dst, 6, uint64(r.Last))
	dst = appendNumber(dst, 7, uint64(r.Place))
	dst = appendNumber(dst, 8, r.Revision)
	if r.HeldKnown { // here, zero is written too
		dst = protowire.AppendVarint(protowire.AppendTag(dst, heldField, protowire.VarintType), r.HeldTokens)
	}
	return appendNumber(dst, 11, uint64(r.Seat))
}

// beginField begins a field that is a message. Its length has room for one byte until endField knows it.
func beginField(dst []byte, field protowire.Number) (began []byte, at int) {
	dst = protowire.AppendTag(dst, field, protowire.BytesType)
	return append(dst, 0), len(dst)
}

// endField ends the message that beginField has begun there.
func endField(dst []byte, at int) []byte {
	length := uint64(len(dst) - at - 1)
	if length < 0x80 { // it fits into the byte that beginField has left
		dst[at] = byte(length)
		return dst
	}
	for range protowire.SizeVarint(length) - 1 {
		dst = append(dst, 0)
	}
	copy(dst[at+protowire.SizeVarint(length):], dst[at+1:])
	protowire.AppendVarint(dst[:at], length)
	return dst
}

// appendNumber writes a number, and leaves out zero.
func appendNumber(dst []byte, field protowire.Number, value uint64) []byte {
	if value == 0 {
		return dst
	}
	return protowire.AppendVarint(protowire.AppendTag(dst, field, protowire.VarintType), value)
}

func appendText[Text string | []byte](dst []byte, field protowire.Number, text Text) []byte {
	if len(text) == 0 {
		return dst
	}
	dst = protowire.AppendVarint(protowire.AppendTag(dst, field, protowire.BytesType), uint64(len(text)))
	return append(dst, text...)
}

func appendDuration(dst []byte, field protowire.Number, d *durationpb.Duration) []byte {
	if d == nil {
		return dst
	}
	dst, at := beginField(dst, field)
	dst = appendNumber(dst, 1, uint64(d.Seconds))
	return endField(appendNumber(dst, 2, uint64(d.Nanos)), at)
}

// readCall reads a call. It returns false if this file does not support the request or its encoding.
func readCall(b []byte) (Call, bool) {
	f := fields{rest: b}
	call := Call{ID: f.number(idField)}
	if acquire, is := f.message(acquireField); is {
		call.Request = acquire.acquire()
		return call, acquire.end() && f.end()
	}
	if renew, is := f.message(renewField); is {
		call.Request = renewal(renew.number(1), renew.number(2))
		return call, renew.end() && f.end()
	}
	if release, is := f.message(releaseField); is {
		call.Request = release.release()
		return call, release.end() && f.end()
	}
	if strict, is := f.strictMessage(); is {
		call.Request = strict.strictAcquire()
		return call, strict.end()
	}
	return Call{}, false
}

// readReply reads a reply. It returns false if the answer is not a Result with a known status, or has another encoding.
func readReply(b []byte) (Reply, bool) {
	f := fields{rest: b}
	reply := Reply{ID: f.number(idField)}
	message, is := f.message(resultField)
	if !is {
		return Reply{}, false
	}
	result, known := message.result()
	reply.Answer = result
	return reply, known && message.end() && f.end()
}

// fields reads the fields of a message that come once each, in the order of their numbers. For any other message, odd
// is set or input remains at the end.
type fields struct {
	rest []byte
	odd  bool
}

func (f *fields) end() bool { return !f.odd && len(f.rest) == 0 }

// at returns whether the next field has this number, and skips its tag.
func (f *fields) at(field protowire.Number, kind protowire.Type) bool {
	tag := byte(protowire.EncodeTag(field, kind)) // up to field 15 it is one byte
	if len(f.rest) == 0 || f.rest[0] != tag {
		return false
	}
	f.rest = f.rest[1:]
	return true
}

// number returns zero if the field is missing.
func (f *fields) number(field protowire.Number) uint64 {
	if !f.at(field, protowire.VarintType) {
		return 0
	}
	value, size := protowire.ConsumeVarint(f.rest)
	if size < 0 {
		f.odd = true
		return 0
	}
	f.rest = f.rest[size:]
	return value
}

func (f *fields) bytes(field protowire.Number) (value []byte, is bool) {
	if !f.at(field, protowire.BytesType) {
		return nil, false
	}
	value, size := protowire.ConsumeBytes(f.rest)
	if size < 0 {
		f.odd = true
		return nil, false
	}
	f.rest = f.rest[size:]
	return value, true
}

// text returns a part of the input, without a copy.
func (f *fields) text(field protowire.Number) []byte {
	text, _ := f.bytes(field)
	f.odd = f.odd || !utf8.Valid(text)
	return text
}

func (f *fields) message(field protowire.Number) (message fields, is bool) {
	message.rest, is = f.bytes(field)
	return message, is
}

// strictMessage returns an AcquireStrictRequest if that is all that is left of a Call. Its tag takes two bytes.
func (f *fields) strictMessage() (message fields, is bool) {
	field, kind, tag := protowire.ConsumeTag(f.rest)
	if f.odd || field != strictField || kind != protowire.BytesType {
		return fields{}, false
	}
	value, size := protowire.ConsumeBytes(f.rest[tag:])
	return fields{rest: value}, tag+size == len(f.rest)
}

// duration reads a duration into d. If the field is missing, d stays zero, which means the same.
func (f *fields) duration(field protowire.Number, d *durationpb.Duration) {
	if message, is := f.message(field); is {
		d.Seconds, d.Nanos = int64(message.number(1)), int32(message.number(2))
		f.odd = f.odd || !message.end()
	}
}

func (f *fields) acquire() lockfsm.Acquire {
	a := lockfsm.Acquire{Name: string(f.text(1)), Request: lockfsm.Request{
		Session: lockfsm.SessionID(f.number(2)), Sequence: lockfsm.Sequence(f.number(3)), Acknowledged: lockfsm.Sequence(f.number(4)),
	}}
	var wait durationpb.Duration
	f.duration(5, &wait)
	var err error
	a.Wait, err = waitFromProto(&wait)
	f.odd = f.odd || err != nil
	if value := f.text(6); len(value) > 0 {
		a.Value = append(a.Value, value...)
	}
	return a
}

func (f *fields) strictAcquire() lockfsm.Acquire {
	a := f.acquire()
	a.Shape = shapeOf(uint32(f.number(9)), f.number(10) != 0)
	var limit durationpb.Duration
	f.duration(12, &limit)
	a.Client = lockfsm.ClientID(f.number(13))
	var err error
	a.WaitLimit, err = span("wait limit", &limit)
	f.odd = f.odd || err != nil || a.Sequence == 0
	return a
}

func (f *fields) release() lockfsm.Release {
	r := lockfsm.Release{Name: string(f.text(1)), Token: lockfsm.Token(f.number(2))}
	r.Session = lockfsm.SessionID(f.number(3))
	r.Sequence = lockfsm.Sequence(f.number(4))
	r.Acknowledged = lockfsm.Sequence(f.number(5))
	r.Place = lockfsm.Place(f.number(6))
	return r
}

func (f *fields) result() (result lockfsm.Result, known bool) {
	status := lockdv1.Result_Status(f.number(1))
	result = lockfsm.Result{Status: lockfsm.Status(status), Session: lockfsm.SessionID(f.number(2))}
	var ttl durationpb.Duration
	f.duration(3, &ttl)
	result.TTL = ttl.AsDuration()
	result.Token = lockfsm.Token(f.number(4))
	result.Current = lockfsm.Token(f.number(5))
	result.Last = lockfsm.Token(f.number(6))
	result.Place = lockfsm.Place(f.number(7))
	result.Revision = f.number(8)
	before := len(f.rest)
	result.HeldTokens = f.number(heldField)
	result.HeldKnown = len(f.rest) < before
	result.Seat = lockfsm.Seat(f.number(11))
	return result, isKnown(status)
}
