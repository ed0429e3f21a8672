package tidy

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestTheExampleHasTheProtocolOfToday compares the two copies of the protocol. The Node.js example has its own, because
// its folder must work anywhere.
func TestTheExampleHasTheProtocolOfToday(t *testing.T) {
	ours, err := os.ReadFile("../../../wire/lockd/v1/lockd.proto")
	require.NoError(t, err)
	copied, err := os.ReadFile("../../../examples/nodejs/lockd.proto")
	require.NoError(t, err)
	require.True(t, string(ours) == string(copied), "cp wire/lockd/v1/lockd.proto examples/nodejs/ (wire/generate.sh does it, too)")
}
