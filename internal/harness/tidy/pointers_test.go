package tidy

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os/exec"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

var (
	filePointer = regexp.MustCompile(`(?:^|[\s(])([a-z][\w/]*\.go)\b`)
	// The word before "package" tells a name from a verb, as in "this package stores".
	packagePointer = regexp.MustCompile(`(?:\(|\b(?i:see|in|with|for|and|as)\s)package\s([a-z][a-z0-9/]*)`)
	quotedDiff     = regexp.MustCompile(`(?:---|\+\+\+) [ab]/\S+`)
)

func TestCommentsNameWhatExists(t *testing.T) {
	tree := readTree(t)
	standard, err := exec.CommandContext(t.Context(), "go", "list", "std").Output()
	require.NoError(t, err)
	known := slices.Concat(tree.files, strings.Fields(string(standard)))
	for _, name := range tree.files {
		if path.Ext(name) != ".go" {
			continue
		}
		for _, target := range danglingPointers(t, tree.text(t, name), known) {
			t.Errorf("a comment in %s names %s, which does not exist (any more)", name, target)
		}
	}
}

func TestDanglingPointersAreFound(t *testing.T) {
	const source = `// This package stores records (log.go, wal/log.go, raft/log.go, og.go): see package wal, and package
// poller. Its tests are in *_test.go. It calls the kernel (package unix) through a ring (package ring).
package a

import "golang.org/x/sys/unix"

var name = "// text.go" // as in gone.go
`
	require.Equal(t, []string{"raft/log.go", "og.go", "poller", "ring", "gone.go"},
		danglingPointers(t, source, []string{"wal", "wal/log.go"}))
}

// danglingPointers returns the Go files and the packages that the comments of a source file name, and with which
// neither a known path nor one of the file's imports ends.
func danglingPointers(t *testing.T, source string, known []string) (targets []string) {
	file, err := parser.ParseFile(token.NewFileSet(), "", source, parser.ParseComments|parser.SkipObjectResolution)
	require.NoError(t, err)
	for _, group := range file.Comments {
		text := quotedDiff.ReplaceAllString(group.Text(), "")
		for _, pointer := range []*regexp.Regexp{filePointer, packagePointer} {
			for _, match := range pointer.FindAllStringSubmatch(text, -1) {
				targets = append(targets, match[1])
			}
		}
	}
	return slices.DeleteFunc(targets, func(target string) bool {
		isTarget := func(name string) bool { return name == target || strings.HasSuffix(name, "/"+target) }
		importsTarget := func(i *ast.ImportSpec) bool { return isTarget(strings.Trim(i.Path.Value, `"`)) }
		return slices.ContainsFunc(known, isTarget) || slices.ContainsFunc(file.Imports, importsTarget)
	})
}
