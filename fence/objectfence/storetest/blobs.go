package storetest

import (
	"io"
	"io/fs"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"lockd/fence/objectfence"
)

func blobs(t *testing.T, store objectfence.BlobStore, key string) {
	version := create(t, store, key, "head")
	require.NoError(t, store.PutBlob(t.Context(), key+"2", "33-A", strings.NewReader("of another key")))
	requireBlobs(t, store, key)
	for name, body := range map[string]string{"34-A": "", "35-B": strings.Repeat("long ", 500_000)} {
		data := strings.NewReader("-" + body)
		_, _ = data.ReadByte() // the blob begins at the reader's position
		require.NoError(t, store.PutBlob(t.Context(), key, name, data))
		blob, err := store.GetBlob(t.Context(), key, name)
		require.NoError(t, err)
		found, err := io.ReadAll(blob)
		require.NoError(t, err)
		require.NoError(t, blob.Close())
		require.True(t, body == string(found), "the blob %s has changed", name)
	}
	requireBlobs(t, store, key, "34-A", "35-B")
	for range 2 {
		require.NoError(t, store.DeleteBlob(t.Context(), key, "35-B"))
	}
	_, err := store.GetBlob(t.Context(), key, "35-B")
	require.ErrorIs(t, err, fs.ErrNotExist)
	requireBlobs(t, store, key, "34-A")
	requireObject(t, store, key, "head", version)
}

func requireBlobs(t *testing.T, store objectfence.BlobStore, key string, names ...string) {
	t.Helper()
	found, err := store.ListBlobs(t.Context(), key)
	require.NoError(t, err)
	require.ElementsMatch(t, names, found)
}
