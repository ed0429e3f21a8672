package compat

import (
	"bytes"
	"compress/gzip"
	"go/token"
	"go/types"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/gcexportdata"
)

func TestReleasedAPIStays(t *testing.T) {
	t.Parallel()
	directories, err := findModules(workingTree(t))
	require.NoError(t, err)
	for module, released := range releasedModules(t) {
		t.Run(strings.TrimSuffix(module, ".gz"), func(t *testing.T) {
			if module != rootAPIFile {
				needsAll(t)
			}
			t.Parallel()
			require.Contains(t, directories, module, "this module of release %s is gone", released[0])
			current, err := exportAPI(directories[module])
			require.NoError(t, err)
			var breaks []apiBreak
			for _, r := range released {
				for _, change := range incompatibleChanges(t, r.read(t, apiDirectory, module), current) {
					breaks = append(breaks, apiBreak{r, change})
				}
			}
			for _, message := range unexcused(module, breaks, exemptions) {
				t.Error(message)
			}
		})
	}
}

// releasedModules returns the releases that have each module, by the name of the module's file in a baseline.
func releasedModules(t *testing.T) map[string][]release {
	modules := map[string][]release{}
	for _, r := range releases(t) {
		require.FileExists(t, r.path(apiDirectory, rootAPIFile))
		entries, err := os.ReadDir(r.path(apiDirectory))
		require.NoError(t, err)
		for _, entry := range entries {
			modules[entry.Name()] = append(modules[entry.Name()], r)
		}
	}
	return modules
}

// incompatibleChanges compares two results of exportAPI.
func incompatibleChanges(t *testing.T, released, current []byte) (changes []string) {
	readable := strings.NewReplacer(mergedPath+".", "", exportedPrefix, "")
	for _, change := range apidiff.Changes(importAPI(t, released), importAPI(t, current)).Changes {
		// apidiff also accepts a wider number type, such as uint16 for uint8. That changes the result of conversions.
		harmless := strings.HasSuffix(change.Message, ": added") || strings.HasSuffix(change.Message, "from func to var")
		if !change.Compatible || !harmless {
			changes = append(changes, describeGrownArray(readable.Replace(change.Message)))
		}
	}
	return changes
}

var arrayChange = regexp.MustCompile(`^(.*): changed from \[(\d+)\](?:\S*\.)?(\w+) to \[(\d+)\](?:\S*\.)?(\w+)$`)

// describeGrownArray rewords a change that only lengthens an array, so that an exemption can permit just that.
func describeGrownArray(change string) string {
	found := arrayChange.FindStringSubmatch(change)
	if found == nil || found[3] != found[5] {
		return change
	}
	before, _ := strconv.Atoi(found[2])
	if after, _ := strconv.Atoi(found[4]); after <= before {
		return change
	}
	return found[1] + ": array grown"
}

func importAPI(t *testing.T, data []byte) *types.Package {
	if data == nil {
		return types.NewPackage(mergedPath, "merged")
	}
	plain, err := gzip.NewReader(bytes.NewReader(data))
	require.NoError(t, err)
	api, err := gcexportdata.Read(plain, token.NewFileSet(), map[string]*types.Package{}, mergedPath)
	require.NoError(t, err)
	return api
}

func TestIncompatibleChangesAreFound(t *testing.T) {
	t.Parallel()
	export := func(files map[string]string) []byte {
		files["go.mod"] = "module m\ngo 1.26\n"
		api, err := exportAPI(writeFiles(t, files))
		require.NoError(t, err)
		return api
	}
	released := export(map[string]string{
		"a/a.go": `package a; import "m/internal/c"
			type Moved struct{ Kept, Lost int }; func (*Moved) Close() {}; func New() *Moved { return nil }
			type Size uint8; var Grown, Shrunk, Retyped [1]int; func Gone() {}; var Exposed c.T`,
		"empty/empty.go":  "package empty",
		"internal/c/c.go": "package c; type T struct{ Field int }; func Private() {}",
		"cmd/main.go":     "package main; func Private() {}; func main() {}",
	})
	current := export(map[string]string{
		"a/a.go": `package a; import ("m/b"; "m/internal/c")
			type Moved = b.Renamed; var New = b.New
			type Size uint16; var Grown [2]int; var Shrunk [0]int; var Retyped [2]bool; func Added() {}; var Exposed c.T`,
		"b/b.go":          "package b; type Renamed struct{ Kept int }; func New() *Renamed { return nil }",
		"internal/c/c.go": "package c; type T struct{}",
	})
	require.Empty(t, incompatibleChanges(t, released, released))
	require.ElementsMatch(t, []string{
		"m/a.Gone: removed",
		"m/a.Grown: array grown",
		"m/a.Shrunk: changed from [1]int to [0]int",
		"m/a.Retyped: changed from [1]int to [2]bool",
		"m/a.Moved.Lost: removed",
		"(*m/a.Moved).Close: removed",
		"m/a.Size: changed from uint8 to uint16",
		"m/internal/c.T.Field: removed",
		"package m/empty: removed",
	}, incompatibleChanges(t, released, current))
}
