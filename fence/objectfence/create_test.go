package objectfence

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"lockd/fence"
)

func TestFirstCreatedDocumentStays(t *testing.T) {
	guard := open(t, memory{"plain": []byte("without a mark")})
	require.NoError(t, guard.Create(t.Context(), document, 34, []byte("first")))
	for _, token := range []fence.Token{33, 34, 35} {
		require.ErrorIs(t, guard.Create(t.Context(), document, token, []byte("other")), ErrExists)
	}
	require.Equal(t, "first", string(read(t, guard, 34).Document()))
	require.ErrorIs(t, guard.Create(t.Context(), "plain", 34, nil), ErrExists)
	require.ErrorIs(t, guard.Create(t.Context(), "new", 0, nil), fence.ErrNoToken)
}

func TestCreateRespectsAMark(t *testing.T) {
	guard := open(t, memory{})
	read(t, guard, 35)
	require.ErrorIs(t, guard.Create(t.Context(), document, 34, nil), fence.ErrStale)
	require.NoError(t, guard.Create(t.Context(), document, 35, nil))
}

func TestCreateFindsOutALostAnswer(t *testing.T) {
	store := &lossy{memory: memory{}}
	guard := open(t, store)
	rival := func() { _ = guard.Create(t.Context(), document, 34, []byte("equal")) }
	for name, story := range map[string]struct {
		lost func(put func())
		want error
	}{
		"written":            {func(put func()) { put(); rival() }, nil},
		"written and raised": {func(put func()) { put(); read(t, guard, 35) }, nil},
		"never arrived":      {func(func()) {}, nil},
		"overtaken":          {func(put func()) { rival(); put() }, ErrExists},
	} {
		clear(store.memory)
		store.lost = story.lost
		require.ErrorIs(t, guard.Create(t.Context(), document, 34, []byte("equal")), story.want, name)
		require.Equal(t, "equal", string(read(t, guard, 35).Document()), name)
	}
}

func TestCreateSaysWhetherItMayHaveWritten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := &lossy{memory: memory{}}
		guard := open(t, store)
		ended, cancel := context.WithCancel(t.Context())
		cancel()
		require.ErrorIs(t, guard.Create(ended, document, 34, nil), ErrNotWritten)

		store.lost = func(func()) { store.failure = ErrNotWritten } // the first request is still on its way
		require.ErrorIs(t, guard.Create(t.Context(), document, 34, nil), ErrUnknownOutcome)
		require.ErrorIs(t, guard.Create(t.Context(), document, 34, nil), ErrNotWritten)
		store.failure = ErrPreconditionFailed
		require.ErrorIs(t, guard.Create(t.Context(), document, 34, nil), ErrConflict)
	})
}
