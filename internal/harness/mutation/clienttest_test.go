package mutation

import (
	"fmt"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
)

// BenchmarkClienttest prints which written mutants 50 seeds of clienttest.Simulate find in the code that it runs.
func BenchmarkClienttest(b *testing.B) {
	root, err := filepath.Abs("../../..")
	require.NoError(b, err)
	mutants, err := ReadAll(filepath.Join(root, "mutants"), "")
	require.NoError(b, err)
	var variants []variant
	for i, m := range mutants {
		if regexp.MustCompile(`^(client|daemon|transport)\b`).MatchString(m.Package()) {
			v, err := newVariant(root, m, i+1)
			require.NoError(b, err)
			variants = append(variants, v)
		}
	}
	tests, err := buildAlone(b.Context(), root, b.TempDir(), combine(variants), testsOf("client/clienttest"))
	require.NoError(b, err)
	tests.environment = []string{"CLIENTTEST_SEEDS=50"}
	fails := func(variant int) bool {
		tests.folder = b.TempDir() // a failure saves its schedule there
		e, _, err := tests.with(variant).test(b.Context(), limit{}, "-test.run=^TestTheProductUnderFaults$", "-test.timeout=5m")
		require.NoError(b, err)
		return e.failed
	}
	require.False(b, fails(0), "the test fails without a mutant")
	for _, v := range variants {
		fmt.Printf("%-16s %-40s found: %v\n", v.mutant.Package(), v.mutant.Name, fails(v.number))
	}
}
