package wire

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"lockd/wire/lockdv1"
)

func bytesField(field protoreflect.FieldNumber, value []byte) []byte {
	return protowire.AppendBytes(protowire.AppendTag(nil, field, protowire.BytesType), value)
}

// The test finds the lists by lockd.proto, so that it fails for one that is added without a limit.
func TestNoRequestWithALongListIsDecoded(t *testing.T) {
	call, lists := (&lockdv1.Call{}).ProtoReflect(), 0
	requests := call.Descriptor().Oneofs().Get(0).Fields()
	for i := range requests.Len() {
		request := requests.Get(i)
		for k := range request.Message().Fields().Len() {
			list := request.Message().Fields().Get(k)
			if !list.IsList() || list.Message() == nil {
				continue
			}
			lists++
			half := slices.Repeat(bytesField(list.Number(), nil), maxListed/2+1)
			unmarshal := func(encoded []byte) error {
				message := call.NewField(request).Message().Interface()
				return NewCodec().Unmarshal(mem.BufferSlice{mem.SliceBuffer(encoded)}, message)
			}
			require.NoError(t, unmarshal(half))
			require.ErrorIs(t, unmarshal(slices.Concat(half, half, []byte{0xff})), errLongList, list.FullName())

			_, _, err := DecodeCalls(bytesField(elementField, slices.Repeat(bytesField(request.Number(), half), 2)))
			require.ErrorContains(t, err, errLongList.Error(), list.FullName())
		}
	}
	require.NotZero(t, lists)
}
