package wire

import (
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/encoding/proto"
	"google.golang.org/grpc/mem"
)

// Frame is the bytes of a ClientFrame, a ServerFrame or a WatchResponse. A gRPC stream whose codec is Codec sends and
// receives them as they are, so that they are encoded and decoded here and not by generated code. What was sent must
// not be changed any more.
type Frame []byte

// Codec is gRPC's for lockd.v1: protobuf, with Frames.
type Codec struct{ encoding.CodecV2 }

// NewCodec makes one.
func NewCodec() Codec { return Codec{encoding.GetCodecV2(proto.Name)} }

// Marshal is called by gRPC.
func (c Codec) Marshal(message any) (mem.BufferSlice, error) {
	if frame, is := message.(Frame); is {
		return mem.BufferSlice{mem.SliceBuffer(frame)}, nil
	}
	return c.CodecV2.Marshal(message)
}

// Unmarshal is called by gRPC.
func (c Codec) Unmarshal(data mem.BufferSlice, message any) error {
	if frame, is := message.(*Frame); is {
		*frame = data.Materialize()
		return nil
	}
	if data.Len() > 2*maxListed && hasLongList(message, data.Materialize) {
		return errLongList
	}
	return c.CodecV2.Unmarshal(data, message)
}
