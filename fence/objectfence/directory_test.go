package objectfence_test

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"lockd/fence/objectfence"
	"lockd/fence/objectfence/storetest"
)

func TestDirectoryIsAStore(t *testing.T) {
	storetest.Run(t, objectfence.NewDirectory(t.TempDir()))
}

func TestKeysStayInTheDirectory(t *testing.T) {
	parent := t.TempDir()
	require.NoError(t, os.Mkdir(filepath.Join(parent, "store"), 0o700))
	store := objectfence.NewDirectory(filepath.Join(parent, "store"))
	for _, key := range []string{".", "..", "../outside", "/outside", "%pending"} {
		_, err := store.Put(t.Context(), key, []byte("body"), "")
		require.NoError(t, err, key)
	}
	entries, err := os.ReadDir(parent)
	require.NoError(t, err)
	require.Len(t, entries, 1)
	_, err = store.Put(t.Context(), "", []byte("body"), "")
	require.ErrorIs(t, err, objectfence.ErrNotWritten)
}

func TestAMissingDirectoryIsNoStore(t *testing.T) {
	_, err := objectfence.Open(t.Context(), objectfence.NewDirectory(filepath.Join(t.TempDir(), "missing")))
	require.ErrorIs(t, err, os.ErrNotExist)
}

func TestAMissingDirectoryIsNotAnEmptyOne(t *testing.T) {
	_, _, err := objectfence.NewDirectory(filepath.Join(t.TempDir(), "missing")).Get(t.Context(), "key")
	require.ErrorIs(t, err, os.ErrNotExist)
}

func TestLongKeysHaveFilesOfTheirOwn(t *testing.T) {
	store := objectfence.NewDirectory(t.TempDir())
	long := strings.Repeat("é/", 400)
	for _, key := range []string{long + "1", long + "2", strings.Repeat("a", 255), strings.Repeat("a", 256)} {
		_, err := store.Put(t.Context(), key, []byte(key), "")
		require.NoError(t, err)
		require.NoError(t, store.PutBlob(t.Context(), key, "34-A", strings.NewReader("blob")))
		body, _, err := store.Get(t.Context(), key)
		require.NoError(t, err)
		require.Equal(t, key, string(body))
	}
}

func TestPermissionsAreKept(t *testing.T) {
	for _, mode := range []os.FileMode{0o600, 0o664, 0o440} {
		path := t.TempDir()
		require.NoError(t, os.Chmod(path, 0o770))
		require.NoError(t, os.WriteFile(filepath.Join(path, "Report"), []byte("plain"), mode))
		require.NoError(t, os.Chmod(filepath.Join(path, "Report"), mode))
		guard, err := objectfence.Open(t.Context(), objectfence.NewDirectory(path))
		require.NoError(t, err)
		object, err := guard.Adopt(t.Context(), "Report", 34)
		require.NoError(t, err)
		require.Equal(t, "plain", string(object.Document()))
		for name, want := range map[string]os.FileMode{"Report": mode, "%pending": 0o770} {
			info, err := os.Stat(filepath.Join(path, name))
			require.NoError(t, err)
			require.Equal(t, want, info.Mode().Perm(), name)
		}
	}
}

func TestEndedContextWritesNoFile(t *testing.T) {
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	_, err := objectfence.NewDirectory(t.TempDir()).Put(ended, "key", nil, "")
	require.ErrorIs(t, err, objectfence.ErrNotWritten)
	require.ErrorIs(t, err, context.Canceled)
}
