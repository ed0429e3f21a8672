package mutation

import (
	"bytes"
	"io"
	"testing"

	"github.com/stretchr/testify/require"
)

// sampleProgram has each shape of function that a dispatcher must pass calls to.
const sampleProgram = `package main

var early = count(0, "a", "b")

func count(_ int, words ...string) (n int) {
	n, _ = len(words), 0
	return
}

type box[T any] struct{ value T }

func (*box[T]) size(int, bool) int {
	return 1
}

func zero[T any, U comparable]() T {
	var value T
	return value
}

func survive() {
	_ = recover()
}

const limit = 3

func main() {
	defer survive()
	println(early, new(box[int]).size(0, true), zero[int, int](), limit)
	panic("survived")
}
`

func TestMutantsShareOneBinary(t *testing.T) {
	root := writeTree(t, map[string]string{"go.mod": "module lockd\n\ngo 1.26\n", "cmd/chaos/main.go": sampleProgram})
	cases := []struct{ name, hunk, output, alone string }{
		{name: "variadic", hunk: "-\tn, _ = len(words), 0\n+\tn, _ = len(words)+1, 0\n", output: "3 1 0 3\n"},
		{name: "same-function", hunk: "-\tn, _ = len(words), 0\n+\tn, _ = -len(words), 0\n", output: "-2 1 0 3\n"},
		{name: "method", hunk: "-\treturn 1\n+\treturn 7\n", output: "2 7 0 3\n"},
		{name: "generic", hunk: "-\treturn value\n+\tprint(\"zero \")\n+\treturn value\n", output: "zero 2 1 0 3\n"},
		{name: "import", hunk: " package main\n+import \"math/bits\"\n@@ @@\n-\treturn 1\n+\treturn bits.Len(255)\n", output: "2 8 0 3\n"},
		{name: "constant", hunk: "-const limit = 3\n+const limit = 4\n", output: "2 1 0 4\n", alone: "it changes a type, constant or variable"},
		{name: "recover", hunk: "-\t_ = recover()\n+\tprintln(recover().(string))\n", output: "2 1 0 3\nsurvived\n", alone: "survive calls recover"},
		{name: "broken", hunk: "-\treturn 1\n+\treturn missing\n", alone: "it does not compile beside the others"},
		{name: "bad-import", hunk: " package main\n+import \"missing\"\n@@ @@\n-\treturn 1\n+\treturn missing.X\n", alone: "it does not compile"},
	}
	var mutants []Mutant
	for _, c := range cases {
		mutants = append(mutants, patchOf(t, c.name, "cmd/chaos/main.go", "@@ @@\n"+c.hunk))
	}
	var progress bytes.Buffer
	shared := buildShared(root, t.TempDir(), mutants, &progress)
	require.Contains(t, progress.String(), "5 of 9 mutants were built together")
	requireOutput(t, "2 1 0 3\n", program{path: shared["method"].path})

	for i, c := range cases {
		mutated, err := search{mutant: mutants[i], root: root, scratch: t.TempDir()}.prepare(shared)
		if c.alone == "" {
			require.Equal(t, shared["method"].path, mutated.path, c.name)
		} else {
			require.Contains(t, progress.String(), c.name+" is built alone: "+c.alone)
		}
		if c.output == "" {
			require.ErrorContains(t, err, "missing")
			continue
		}
		require.NoError(t, err, c.name)
		requireOutput(t, c.output, mutated)
	}
}

func requireOutput(t *testing.T, want string, p program) {
	t.Helper()
	output, err := p.command(t.Context()).CombinedOutput()
	require.NoError(t, err, "%s", output)
	require.Equal(t, want, string(output))
}

func TestATestThatAlwaysFailsCatchesNoMutant(t *testing.T) {
	root := writeTree(t, map[string]string{
		"go.mod":      "module lockd\n\ngo 1.26\n",
		"a/a.go":      "package a\n\nfunc one() int {\n\treturn 1\n}\n",
		"a/a_test.go": `package a; import "testing"; func TestOne(t *testing.T) { if one() != 1 { t.Fail() } }; func TestNever(t *testing.T) { t.Fail() }`,
	})
	m := patchOf(t, "two", "a/a.go", "@@ @@\n-\treturn 1\n+\treturn 2\n")
	m.command = "test"
	for _, shared := range []map[string]program{buildShared(root, t.TempDir(), []Mutant{m}, io.Discard), nil} {
		m.oracles = []string{"TestOne"}
		require.True(t, search{Run: new(Run), mutant: m, root: root, scratch: t.TempDir()}.run(shared).Caught())
		m.oracles = []string{"TestNever"}
		require.ErrorContains(t, search{Run: new(Run), mutant: m, root: root, scratch: t.TempDir()}.run(shared).Err, "fails without the mutant")
	}
}
