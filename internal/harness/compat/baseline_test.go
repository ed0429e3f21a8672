package compat

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestABaselineGetsTheVersionOfItsCommit(t *testing.T) {
	require.ErrorContains(t, checkVersion(workingTree(t), "0.2.0"), "not 0.2.0")
	released := writeFiles(t, map[string]string{"internal/product/release/release.go": `const Version = "1.2.3"`})
	require.NoError(t, checkVersion(released, "1.2.3"))
	declared := writeFiles(t, map[string]string{"internal/product/release/release.go": `const Version = "1.2.3-dev"`})
	require.NoError(t, checkVersion(declared, "1.2.3"))
	require.NoError(t, checkVersion(t.TempDir(), "0.1.0"))
}
