package objectfence

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestStoppedWriterHoldsUpNoOther(t *testing.T) {
	store := NewDirectory(t.TempDir())
	stopped, err := store.prepare(t.Context(), "key", []byte("late"), "")
	require.NoError(t, err)
	unrelated, err := store.prepare(t.Context(), "key2", nil, "")
	require.NoError(t, err)

	_, err = NewDirectory(store.path).Put(t.Context(), "key", []byte("next"), "")
	require.NoError(t, err)
	require.ErrorIs(t, store.commit("key", stopped), errAborted)
	require.NoError(t, store.commit("key2", unrelated))
	_, err = store.prepare(t.Context(), "key", []byte("stopped before it had a pending file"), "")
	require.ErrorIs(t, err, ErrPreconditionFailed)

	body, _, err := store.Get(t.Context(), "key")
	require.NoError(t, err)
	require.Equal(t, "next", string(body))
	left, err := os.ReadDir(filepath.Join(store.path, pendingDirectory))
	require.NoError(t, err)
	require.Empty(t, left)
}

func TestRefusedWriterAbortsNoOther(t *testing.T) {
	store := NewDirectory(t.TempDir())
	pending, err := store.prepare(t.Context(), "key", nil, "")
	require.NoError(t, err)
	_, err = store.Put(t.Context(), "key", nil, "gone")
	require.ErrorIs(t, err, ErrPreconditionFailed)
	require.NoError(t, store.commit("key", pending))
}
