// Package storetest holds the conformance test of objectfence.Store and objectfence.BlobStore.
package storetest

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"lockd/fence/objectfence"
)

// Run runs the conformance test. store must be empty, or contain only objects that the test does not use.
func Run(t *testing.T, store objectfence.Store) {
	stories := []struct {
		name string
		tell func(t *testing.T, store objectfence.Store, key string)
	}{
		{"a missing object has no version", missing},
		{"an object is created once", createdOnce},
		{"a version is replaced once", replacedOnce},
		{"keys and bodies stay as they are", anyKeyAndBody},
		{"one of many writers succeeds", oneOfMany},
		{"reads beside writes are whole and fresh", readsBesideWrites},
	}
	for i, story := range stories {
		t.Run(story.name, func(t *testing.T) { story.tell(t, store, fmt.Sprintf("storetest/%d", i)) })
	}
	if store, ok := store.(objectfence.BlobStore); ok {
		t.Run("blobs", func(t *testing.T) { blobs(t, store, "storetest/a large+é") })
	}
	_, err := objectfence.Open(t.Context(), store)
	require.NoError(t, err)
}

func missing(t *testing.T, store objectfence.Store, key string) {
	_, version, err := store.Get(t.Context(), key)
	require.NoError(t, err)
	require.Empty(t, version)
	gone := create(t, store, key+"/other", "body")
	_, err = store.Put(t.Context(), key, []byte("body"), gone)
	require.ErrorIs(t, err, objectfence.ErrPreconditionFailed, "the object that should have this version is missing")
}

func createdOnce(t *testing.T, store objectfence.Store, key string) {
	version := create(t, store, key, "first")
	_, err := store.Put(t.Context(), key, []byte("second"), "")
	require.ErrorIs(t, err, objectfence.ErrPreconditionFailed)
	requireObject(t, store, key, "first", version)
}

func replacedOnce(t *testing.T, store objectfence.Store, key string) {
	first := create(t, store, key, "first")
	second, err := store.Put(t.Context(), key, []byte("second"), first)
	require.NoError(t, err)
	require.NotEqual(t, first, second)
	_, err = store.Put(t.Context(), key, []byte("third"), first)
	require.ErrorIs(t, err, objectfence.ErrPreconditionFailed)
	requireObject(t, store, key, "second", second)
}

func anyKeyAndBody(t *testing.T, store objectfence.Store, key string) {
	for _, name := range []string{"/report.doc", "/a b+c%20&=?", "/é", "/..a"} {
		for _, body := range []string{"", "line\r\n\x00\xff", strings.Repeat("long ", 100_000)} {
			_, version, err := store.Get(t.Context(), key+name)
			require.NoError(t, err)
			version, err = store.Put(t.Context(), key+name, []byte(body), version)
			require.NoError(t, err)
			requireObject(t, store, key+name, body, version)
		}
	}
}

func oneOfMany(t *testing.T, store objectfence.Store, key string) {
	version := ""
	for range 10 {
		var writers sync.WaitGroup
		versions, bodies := make([]string, 20), make([]string, 20)
		for i := range versions {
			writers.Go(func() {
				body := fmt.Sprintf("writer %d after %s", i, version)
				if written, err := store.Put(t.Context(), key, []byte(body), version); err == nil {
					versions[i], bodies[i] = written, body
				}
			})
		}
		writers.Wait()
		body := strings.Join(bodies, "")
		version = strings.Join(versions, "")
		requireObject(t, store, key, body, version) // which fails if two have written
	}
}

func create(t *testing.T, store objectfence.Store, key, body string) (version string) {
	version, err := store.Put(t.Context(), key, []byte(body), "")
	require.NoError(t, err)
	requireObject(t, store, key, body, version)
	return version
}

func requireObject(t *testing.T, store objectfence.Store, key, body, version string) {
	t.Helper()
	found, now, err := store.Get(t.Context(), key)
	require.NoError(t, err)
	require.Equal(t, body, string(found))
	require.Equal(t, version, now)
}
