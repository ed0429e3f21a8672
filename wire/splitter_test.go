package wire

import (
	"bytes"
	"math/rand/v2"
	"runtime"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

func TestASplitterYieldsEachFrameWithItsLastByte(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var stream []byte
		var payloads [][]byte
		var ends []int
		random, sizes := rand.NewChaCha8([32]byte{}), rapid.IntRange(0, 5*pieceBytes)
		for _, size := range rapid.SliceOfN(sizes, 1, 5).Draw(t, "payloads") {
			payload := make([]byte, size)
			_, _ = random.Read(payload)
			stream = AppendFrame(stream, payload)
			payloads, ends = append(payloads, payload), append(ends, len(stream))
		}
		s, taken := Splitter{Most: MaxFrame}, 0
		for read := 0; read < len(stream); {
			until := rapid.SampledFrom([]int{read + sizes.Draw(t, "read")/2, ends[taken] - 1, ends[taken]}).Draw(t, "until")
			buffer := bytes.Clone(stream[read:min(until, len(stream))])
			require.NoError(t, s.Split(buffer, func(payload []byte) error {
				require.Equal(t, payloads[taken], payload)
				taken++
				return nil
			}))
			clear(buffer) // a reader uses it again
			read += len(buffer)
			complete, _ := slices.BinarySearch(ends, read+1)
			require.Equal(t, complete, taken)
		}
	})
}

func TestALargeFrameIsCopiedOnlyTwice(t *testing.T) {
	frame, s := AppendFrame(nil, make([]byte, 4<<20)), Splitter{Most: MaxFrame}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for piece := range slices.Chunk(frame, 16<<10) {
		require.NoError(t, s.Split(piece, func([]byte) error { return nil }))
	}
	runtime.ReadMemStats(&after)
	require.InDelta(t, 2, float64(after.TotalAlloc-before.TotalAlloc)/float64(len(frame)), 0.5)
}

func TestASplitterRepeatsItsError(t *testing.T) {
	frame, ignore := AppendFrame(nil, make([]byte, 3*pieceBytes)), func([]byte) error { return nil }
	frame[pieceBytes]++
	s := Splitter{Most: MaxFrame}
	require.NoError(t, s.Split(frame[:pieceBytes], ignore))
	require.NoError(t, s.Split(frame[pieceBytes:2*pieceBytes], ignore))
	require.ErrorIs(t, s.Split(frame[2*pieceBytes:], ignore), ErrFrameCorrupt)
	require.ErrorIs(t, s.Split(nil, ignore), ErrFrameCorrupt)

	s = Splitter{Most: pieceBytes}
	require.ErrorIs(t, s.Split(frame[:frameHeader], ignore), ErrFrameOversized)
	require.ErrorIs(t, s.Split(nil, ignore), ErrFrameOversized)
}
