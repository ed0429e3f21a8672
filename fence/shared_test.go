package fence

import (
	"context"
	"net/http"
	"net/http/httptest"
	"os"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// blocked is an operation on the resource "a" that runs until it is told to finish.
type blocked struct {
	begun  atomic.Bool
	end    chan struct{}
	result chan error
}

// admission is Guard.Do or Guard.ReadShared.
type admission func(ctx context.Context, resource string, token Token, operation func() error) error

// begin returns when the operation runs, waits or has been refused.
func begin(ctx context.Context, admit admission, token Token) *blocked {
	b := &blocked{end: make(chan struct{}), result: make(chan error, 1)}
	go func() { b.result <- admit(ctx, "a", token, func() error { b.begun.Store(true); <-b.end; return nil }) }()
	synctest.Wait()
	return b
}

func (b *blocked) finish() error {
	close(b.end)
	synctest.Wait()
	return <-b.result
}

func TestSharedReadsRunTogetherAndWriteTheMarkOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		guard, err := Open(t.TempDir())
		require.NoError(t, err)
		defer guard.Close()
		for range 20 {
			reader := begin(t.Context(), guard.ReadShared, 35)
			defer func() { require.NoError(t, reader.finish()) }()
			require.True(t, reader.begun.Load())
		}
		require.Equal(t, 1, guard.log.records)
		require.Equal(t, &StaleError{"a", 34, 35}, present(guard, "a", 34), "a stale writer does not wait for readers")
	})
}

func TestAWriterWaitsForSharedReadsAndLaterOnesWaitForIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		guard, ctx := New(), t.Context()
		require.NoError(t, guard.ReadShared(ctx, "a", 33, nothing), "its end must not wake a later writer")
		first, second := begin(ctx, guard.ReadShared, 34), begin(ctx, guard.ReadShared, 35)
		writer := begin(ctx, guard.Do, 36)
		stale, next := begin(ctx, guard.ReadShared, 35), begin(ctx, guard.ReadShared, 37)

		require.NoError(t, second.finish())
		require.False(t, writer.begun.Load())
		require.NoError(t, first.finish())
		require.True(t, writer.begun.Load())
		require.False(t, next.begun.Load())
		require.NoError(t, writer.finish())
		require.Equal(t, &StaleError{"a", 35, 36}, stale.finish())
		require.NoError(t, next.finish())
	})
}

func TestTheWaitForSharedReadsEndsWithItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		guard := New()
		ctx, cancel := context.WithCancel(t.Context())
		reader, writer := begin(ctx, guard.ReadShared, 35), begin(ctx, guard.Do, 36)
		cancel()
		require.ErrorIs(t, writer.finish(), context.Canceled)
		require.NoError(t, guard.ReadShared(t.Context(), "a", 35, nothing), "the writer has raised no mark")
		require.NoError(t, reader.finish())
	})
}

func TestCloseWaitsForSharedReads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		guard := New()
		reader := begin(t.Context(), guard.ReadShared, 35)
		closed := make(chan error, 1)
		go func() { closed <- guard.Close() }()
		synctest.Wait()
		require.Empty(t, closed)
		require.NoError(t, reader.finish())
		require.NoError(t, <-closed)
		require.ErrorIs(t, guard.ReadShared(t.Context(), "a", 35, nothing), ErrClosed)
	})
}

// An equal token writes no mark, so the log can't be what refuses it.
func TestAWriterIsRefusedIfTheGuardBreaksWhileItWaitsForSharedReads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		guard := New()
		reader, writer := begin(t.Context(), guard.ReadShared, 35), begin(t.Context(), guard.Do, 35)
		guard.refuse(ErrBroken)
		require.NoError(t, reader.finish())
		require.ErrorIs(t, writer.finish(), ErrBroken)
	})
}

func TestNoSharedReadRunsUnlessItsMarkIsWritten(t *testing.T) {
	guard, err := Open(t.TempDir())
	require.NoError(t, err)
	defer guard.Close()
	guard.log.disk.writeAt = func(*os.File, []byte, int64) (int, error) { return 0, assert.AnError }
	for range 2 { // the second reader must not find an equal mark
		require.ErrorIs(t, guard.ReadShared(t.Context(), "a", 35, func() error { t.Fail(); return nil }), assert.AnError)
	}
}

func TestASharedReadThatFailsLeavesTheResourceFree(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		guard := New()
		require.ErrorIs(t, guard.ReadShared(t.Context(), "a", 0, nothing), ErrNoToken)
		require.Equal(t, assert.AnError, guard.ReadShared(t.Context(), "a", 35, func() error { return assert.AnError }))
		require.Panics(t, func() { _ = guard.ReadShared(t.Context(), "a", 35, func() error { panic("broken") }) })
		require.NoError(t, present(guard, "a", 36))
	})
}

func TestSharedRequestsAreServedTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var inside atomic.Int64
		next := http.HandlerFunc(func(http.ResponseWriter, *http.Request) { inside.Add(1); <-t.Context().Done() })
		handler := New().ReadSharedHandler(func(*http.Request) string { return "a" }, next)
		for range 20 {
			go handler.ServeHTTP(httptest.NewRecorder(), &http.Request{Header: http.Header{TokenHeader: {"35"}}})
		}
		synctest.Wait()
		require.EqualValues(t, 20, inside.Load())
	})
}
