package contract

import (
	"testing"

	"github.com/stretchr/testify/require"

	"lockd/sim/draw"
)

func TestDrillsPass(t *testing.T) {
	for seed := range uint64(300) {
		require.NoError(t, Drill(draw.New(seed, "test"), nil), "seed %d", seed)
	}
}
