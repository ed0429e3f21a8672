package wire

import "bytes"

// A framed connection carries the messages of a Connect stream of lockd.v1 without gRPC. The client sends the preface
// and then ClientFrames, the server sends ServerFrames, and each is inside a Frame of this package. Under TLS, both
// sides must also have agreed on FramedProtocol. A ClientFrame without calls is a keepalive: the server answers it with
// a ServerFrame without replies.
const (
	// FramedPreface is sent by the client before anything else. It is as long as HTTP/2's preface, so that a server can
	// tell the two apart after reading that many bytes.
	FramedPreface = "lockd client frames v1\r\n"
	// FramedProtocol names framed connections in TLS's negotiation of the protocol.
	FramedProtocol = "lockd-frames/1"
)

// cutFrame splits data into the payload of its first frame and the rest. A nil payload means that the frame is not
// complete yet. A payload may have at most that many bytes. An error wraps ErrFrameOversized or ErrFrameCorrupt.
func cutFrame(data []byte, most int) (payload, rest []byte, err error) {
	if len(data) < frameHeader {
		return nil, data, nil
	}
	length, err := claimedLength(data, most)
	if err != nil || len(data) < frameHeader+length {
		return nil, data, err
	}
	payload, rest = data[frameHeader:frameHeader+length:frameHeader+length], data[frameHeader+length:]
	if err := verify(data, payload); err != nil {
		return nil, data, err
	}
	return payload, rest, nil
}

// Splitter finds the frames in a stream of bytes that arrive in pieces.
type Splitter struct {
	Most int // bytes that a frame's payload may have

	// These have the beginning of a frame that is not complete yet. One growing slice would leave five times its size
	// as garbage, and the garbage collector would slow down the goroutine that also reads everybody's renewals.
	pieces  [][]byte
	partial []byte // what follows the pieces
	missing int    // bytes until the frame is complete, once its header is known
}

// pieceBytes is the minimum size of a Splitter's piece.
const pieceBytes = 4 << 10

// Split adds data, and calls take with the payload of each frame that is now complete. The payload may be used until
// take returns. Split returns the first error: one from take, or one that wraps ErrFrameOversized or ErrFrameCorrupt.
func (s *Splitter) Split(data []byte, take func(payload []byte) error) (err error) {
	rest, continues := data, len(s.partial) > 0 || s.pieces != nil
	if continues {
		s.partial = append(s.partial, data...)
		if s.missing -= len(data); s.missing > 0 {
			if len(s.partial) >= pieceBytes {
				s.pieces, s.partial = append(s.pieces, s.partial), nil
			}
			return nil
		}
		if s.pieces != nil {
			s.pieces, s.partial = nil, bytes.Join(append(s.pieces, s.partial), nil)
		}
		rest = s.partial
	}
	for err == nil {
		var payload []byte
		if payload, rest, err = cutFrame(rest, s.Most); payload == nil {
			break
		}
		err = take(payload)
	}
	if !continues || len(rest) < len(s.partial) {
		// Nothing is left in most cases, and an idle connection then needs no memory.
		s.partial = append([]byte(nil), rest...)
	}
	if s.missing = 0; err == nil && len(rest) >= frameHeader {
		length, _ := claimedLength(rest, s.Most) // cutFrame has checked it
		s.missing = frameHeader + length - len(rest)
	}
	return err
}
