package storetest

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"lockd/fence/objectfence"
)

// observation is the result of a read.
type observation struct {
	acknowledged  int // the number of the last write that had returned when the read began
	body, version string
}

func readsBesideWrites(t *testing.T, store objectfence.Store, key string) {
	bodies, versions := []string{"first"}, []string{create(t, store, key, "first")}
	var acknowledged atomic.Int32
	stop := keepReading(t, store, key, &acknowledged)
	defer stop()
	for i := range 50 {
		body := strings.Repeat(fmt.Sprintln(i), 1+i%7)
		version, err := store.Put(t.Context(), key, []byte(body), versions[i])
		require.NoError(t, err)
		bodies, versions = append(bodies, body), append(versions, version)
		acknowledged.Add(1)
	}
	for seen := range stop() {
		require.NotEmpty(t, seen.version, "the object was missing for a moment")
		require.Contains(t, bodies, seen.body)
		body, version := slices.Index(bodies, seen.body), slices.Index(versions, seen.version)
		require.GreaterOrEqual(t, version, seen.acknowledged, "a read missed a write that was acknowledged")
		require.LessOrEqual(t, version, body, "a body came with the version of a later one")
		if version < body {
			t.Logf("body %d came with version %d, which is allowed", body, version)
		}
	}
}

// keepReading reads an object again and again, until stop is called.
func keepReading(
	t *testing.T, store objectfence.Store, key string, acknowledged *atomic.Int32,
) (stop func() map[observation]bool) {
	var reader sync.WaitGroup
	var stopped atomic.Bool
	seen := map[observation]bool{}
	reader.Go(func() {
		for !stopped.Load() {
			before := int(acknowledged.Load())
			body, version, err := store.Get(t.Context(), key)
			if !assert.NoError(t, err) {
				return
			}
			seen[observation{before, string(body), version}] = true
		}
	})
	return func() map[observation]bool {
		stopped.Store(true)
		reader.Wait()
		return seen
	}
}
