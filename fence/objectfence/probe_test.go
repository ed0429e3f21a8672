package objectfence

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"
)

func TestCollidingWriteDoesNotStopOpen(t *testing.T) {
	for write := range 4 {
		open(t, &colliding{memory{}, write + 1})
	}
}

func TestStoreThatRefusesEveryWriteIsNotOpened(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, err := Open(t.Context(), &lossy{memory: memory{}, failure: ErrPreconditionFailed})
		require.ErrorContains(t, err, "refuses writes whose condition holds")
	})
}

// colliding is a store that refuses one write whatever its condition is, as S3 does with a 409.
type colliding struct {
	memory
	countdown int
}

func (c *colliding) Put(ctx context.Context, key string, body []byte, version string) (string, error) {
	if c.countdown--; c.countdown == 0 {
		return "", ErrPreconditionFailed
	}
	return c.memory.Put(ctx, key, body, version)
}
