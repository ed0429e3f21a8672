package wire

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
)

// A frame on the wire:
//
//	length 4 | checksum 4 | payload
//
// The length is that of the payload. The checksum is the CRC32C of the length's four bytes and the payload. So it also
// fails if the length is wrong.

// MaxFrame bounds a payload, in bytes. The messages of package raft are far smaller.
const MaxFrame = 8 << 20

const frameHeader = 4 + 4

// The errors of a frame. After any of them, the next frame can't be found, and the connection must be closed.
var (
	ErrFrameTruncated = errors.New("frame is truncated")
	ErrFrameOversized = errors.New("frame is oversized")
	ErrFrameCorrupt   = errors.New("frame is corrupt")
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// AppendFrame appends a frame with the payload, which is at most MaxFrame long, to dst.
func AppendFrame(dst, payload []byte) []byte {
	if len(payload) > MaxFrame {
		panic(fmt.Sprintf("wire: a payload of %d bytes was not split: a frame holds %d", len(payload), MaxFrame))
	}
	start := len(dst)
	dst = binary.BigEndian.AppendUint32(dst, uint32(len(payload)))
	dst = binary.BigEndian.AppendUint32(dst, checksum(dst[start:start+4], payload))
	return append(dst, payload...)
}

func checksum(length, payload []byte) uint32 {
	return crc32.Update(crc32.Checksum(length, castagnoli), castagnoli, payload)
}

// FrameReader reads frames from a stream.
type FrameReader struct {
	stream *bufio.Reader
	header [frameHeader]byte
}

// NewFrameReader returns a reader of frames from r. It reads ahead.
func NewFrameReader(r io.Reader) *FrameReader {
	return &FrameReader{stream: bufio.NewReaderSize(r, 64<<10)}
}

// Next returns the payload of the next frame. The memory belongs to the caller. The error is io.EOF if the stream ends
// between two frames, one that wraps ErrFrameTruncated, ErrFrameOversized or ErrFrameCorrupt if the frame is invalid,
// or else that of the stream.
func (f *FrameReader) Next() ([]byte, error) {
	header := f.header[:]
	if _, err := io.ReadFull(f.stream, header); err != nil {
		return nil, cutShort(err, "in its header")
	}
	length, err := claimedLength(header, MaxFrame)
	if err != nil {
		return nil, err
	}
	payload, err := f.read(length)
	if err != nil {
		return nil, err
	}
	if err := verify(header, payload); err != nil {
		return nil, err
	}
	return payload, nil
}

// claimedLength returns the payload's length from the header.
func claimedLength(header []byte, most int) (int, error) {
	length := binary.BigEndian.Uint32(header)
	if uint64(length) > uint64(most) {
		return 0, fmt.Errorf("%w: %d bytes are claimed, %d is the most", ErrFrameOversized, length, most)
	}
	return int(length), nil
}

// verify compares the checksum in the header with that of the payload.
func verify(header, payload []byte) error {
	if sum := checksum(header[:4], payload); sum != binary.BigEndian.Uint32(header[4:]) {
		return fmt.Errorf("%w: checksum %08x over %d bytes does not match", ErrFrameCorrupt, sum, len(payload))
	}
	return nil
}

// Rest returns the stream after the last frame, for connections on which something else follows.
func (f *FrameReader) Rest() io.Reader { return f.stream }

// A payload's buffer begins with at most firstRead bytes and grows to at most growth times what has arrived, so that a
// false length allocates little. With a lower growth, a chunk of a snapshot would be copied from one buffer to the
// next.
const firstRead, growth = 64 << 10, 8

func (f *FrameReader) read(length int) ([]byte, error) {
	payload := make([]byte, 0, min(length, firstRead))
	for len(payload) < length {
		have := len(payload)
		more := min(length-have, max((growth-1)*have, firstRead))
		if cap(payload)-have < more {
			payload = append(make([]byte, 0, have+more), payload...)
		}
		payload = payload[:have+more]
		if n, err := io.ReadFull(f.stream, payload[have:]); err != nil {
			if err == io.EOF {
				err = io.ErrUnexpectedEOF
			}
			return nil, cutShort(err, fmt.Sprintf("after %d of %d bytes", have+n, length))
		}
	}
	return payload, nil
}

func cutShort(err error, where string) error {
	if err == io.ErrUnexpectedEOF {
		return fmt.Errorf("%w: the stream ends %s", ErrFrameTruncated, where)
	}
	return err
}
