package objectfence

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"lockd/fence"
)

func open(t *testing.T, store Store) *Guard {
	guard, err := Open(t.Context(), store)
	require.NoError(t, err)
	return guard
}

func read(t *testing.T, guard *Guard, token fence.Token) *Object {
	object, err := guard.Read(t.Context(), document, token)
	require.NoError(t, err)
	return object
}

func TestUpdateSeesWhatWasWritten(t *testing.T) {
	guard := open(t, memory{})
	for _, step := range []struct{ old, new []byte }{
		{nil, []byte("one")}, {[]byte("one"), []byte("two")}, {[]byte("two"), nil}, {[]byte{}, []byte("three")},
	} {
		err := guard.Update(t.Context(), document, 34, func(old []byte) ([]byte, error) {
			require.Equal(t, step.old, old)
			return step.new, nil
		})
		require.NoError(t, err)
	}
	found, err := guard.Peek(t.Context(), document)
	require.NoError(t, err)
	require.Equal(t, "three", string(found))
}

func TestFailedChangeWritesNothing(t *testing.T) {
	guard := open(t, memory{})
	reason := errors.New("no idea")
	err := guard.Update(t.Context(), document, 34, func([]byte) ([]byte, error) { return []byte("half"), reason })
	require.ErrorIs(t, err, reason)
	require.Nil(t, read(t, guard, 34).Document())
}

func TestLateHolderIsStale(t *testing.T) {
	guard := open(t, memory{})
	late := read(t, guard, 34)
	next := read(t, guard, 35)

	err := late.Write(t.Context(), []byte("late"))
	require.ErrorIs(t, err, fence.ErrStale)
	_, err = guard.Read(t.Context(), document, 34)
	refusal, is := errors.AsType[*fence.StaleError](err)
	require.True(t, is)
	require.Equal(t, fence.StaleError{Resource: document, Token: 34, Highest: 35}, *refusal)

	require.NoError(t, next.Write(t.Context(), []byte("in time")))
	require.ErrorIs(t, late.Write(t.Context(), []byte("late")), fence.ErrStale, "also after another document")
}

func TestSecondUserOfAGrantIsAConflict(t *testing.T) {
	guard := open(t, memory{})
	one, another := read(t, guard, 34), read(t, guard, 34)
	require.ErrorIs(t, one.Write(t.Context(), []byte("one")), ErrConflict)
	require.NoError(t, another.Write(t.Context(), []byte("another")))
	require.NoError(t, another.Write(t.Context(), []byte("another once more")))
}

func TestDeletedDocumentKeepsItsMark(t *testing.T) {
	guard := open(t, memory{})
	object := read(t, guard, 35)
	require.NoError(t, object.Write(t.Context(), []byte("document")))
	require.NoError(t, object.Delete(t.Context()))
	require.Nil(t, object.Document())
	require.Nil(t, read(t, guard, 35).Document())
	_, err := guard.Read(t.Context(), document, 34)
	require.ErrorIs(t, err, fence.ErrStale)
}

func TestZeroIsNoToken(t *testing.T) {
	_, err := open(t, memory{}).Read(t.Context(), document, 0)
	require.ErrorIs(t, err, fence.ErrNoToken)
}

func TestUnmarkedObjectIsAdopted(t *testing.T) {
	store := memory{document: []byte("old\n")}
	guard := open(t, store)
	_, err := guard.Read(t.Context(), document, 34)
	require.ErrorIs(t, err, ErrNoMark)
	_, err = guard.Peek(t.Context(), document)
	require.ErrorIs(t, err, ErrNoMark)
	require.Equal(t, "old\n", string(store[document]))

	for range 2 {
		object, err := guard.Adopt(t.Context(), document, 34)
		require.NoError(t, err)
		require.Equal(t, "old\n", string(object.Document()))
	}
	require.Equal(t, "old\n", string(read(t, guard, 35).Document()))
	_, err = guard.Adopt(t.Context(), document, 34)
	require.ErrorIs(t, err, fence.ErrStale)
}

func TestLostAnswerIsFoundOut(t *testing.T) {
	store := &lossy{memory: memory{}}
	guard := open(t, store)
	object := read(t, guard, 34)

	store.lost = func(put func()) { put() }
	require.NoError(t, object.Write(t.Context(), []byte("written before the answer was lost")))
	store.lost = func(func()) {}
	require.NoError(t, object.Write(t.Context(), []byte("written by the second request")))

	store.lost = func(put func()) {
		put()
		read(t, guard, 35)
	}
	require.NoError(t, object.Write(t.Context(), []byte("under the next holder's mark")))
	require.Equal(t, "under the next holder's mark", string(read(t, guard, 35).Document()))
	require.ErrorIs(t, object.Write(t.Context(), []byte("late")), fence.ErrStale)
}

func TestLostAnswerOfALateHolder(t *testing.T) {
	store := &lossy{memory: memory{}}
	guard := open(t, store)
	object := read(t, guard, 34)
	store.lost = func(put func()) {
		read(t, guard, 35)
		put()
	}
	require.ErrorIs(t, object.Write(t.Context(), []byte("late")), fence.ErrStale, "no document was written since")

	object = read(t, guard, 36)
	store.lost = func(put func()) {
		put()
		require.NoError(t, read(t, guard, 37).Write(t.Context(), []byte("next")))
	}
	err := object.Write(t.Context(), []byte("overwritten"))
	require.ErrorIs(t, err, ErrUnknownOutcome)
	require.ErrorIs(t, err, errNoAnswer)
	require.NotErrorIs(t, err, fence.ErrStale)
}

func TestWriteAfterTheLockWasLost(t *testing.T) {
	object := read(t, open(t, memory{}), 34)
	lost := errors.New("the lock was lost")
	ctx, cancel := context.WithCancelCause(t.Context())
	cancel(lost)
	err := object.Write(ctx, []byte("late"))
	require.ErrorIs(t, err, ErrNotWritten)
	require.ErrorIs(t, err, lost)
}

func TestObjectOverwrittenWithoutAGuard(t *testing.T) {
	store := &lossy{memory: memory{}}
	guard := open(t, store)
	object := read(t, guard, 34)
	store.memory[document] = []byte("without a mark")
	require.ErrorIs(t, object.Write(t.Context(), []byte("document")), ErrConflict)
	store.lost = func(func()) {}
	require.ErrorIs(t, object.Write(t.Context(), []byte("document")), ErrUnknownOutcome)
}

func TestWriteThatIsNeverAnswered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := &lossy{memory: memory{}}
		guard := open(t, store)
		object := read(t, guard, 34)
		store.failure = errNoAnswer
		require.ErrorIs(t, object.Write(t.Context(), []byte("document")), ErrUnknownOutcome)
		_, err := guard.Read(t.Context(), document, 34)
		require.ErrorIs(t, err, errNoAnswer)
		_, err = Open(t.Context(), store)
		require.ErrorIs(t, err, errNoAnswer)
		require.Equal(t, 3*attempts, store.failed)
	})
}

func TestOthersAreAlwaysFaster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := &lossy{memory: memory{}}
		guard := open(t, store)
		object := read(t, guard, 34)
		store.failure = ErrPreconditionFailed
		require.ErrorIs(t, object.Write(t.Context(), []byte("document")), ErrConflict)
		_, err := guard.Read(t.Context(), document, 34)
		require.ErrorIs(t, err, ErrConflict)
	})
}

func TestRefusedWriteIsNotRepeated(t *testing.T) {
	store := &lossy{memory: memory{}}
	guard := open(t, store)
	object := read(t, guard, 34)
	store.failure = ErrNotWritten
	require.ErrorIs(t, object.Write(t.Context(), []byte("document")), ErrNotWritten)
	_, err := guard.Read(t.Context(), document, 34)
	require.ErrorIs(t, err, ErrNotWritten)
	_, err = Open(t.Context(), store)
	require.ErrorIs(t, err, ErrNotWritten)
	require.Equal(t, 3, store.failed)
}

func TestLostAnswerDoesNotStopOpen(t *testing.T) {
	for _, applied := range []bool{false, true} {
		store := &lossy{memory: memory{}}
		store.lost = func(put func()) {
			if applied {
				put()
			}
		}
		open(t, store)
	}
}

// lossy is a store that loses the next answer to a write, or fails all writes.
type lossy struct {
	memory
	lost    func(put func()) // decides whether and when the write takes effect
	failure error
	failed  int
}

func (l *lossy) Put(ctx context.Context, key string, body []byte, version string) (string, error) {
	if l.failure != nil {
		l.failed++
		return "", l.failure
	}
	if lost := l.lost; lost != nil {
		l.lost = nil
		lost(func() { _, _ = l.memory.Put(ctx, key, body, version) })
		return "", errNoAnswer
	}
	return l.memory.Put(ctx, key, body, version)
}
