package tidy

import (
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func isLane(file string) bool { return path.Dir(file) == ".ci/gate" || path.Dir(file) == ".ci/slow" }

// TestEveryModuleIsTested fails when no lane tests a module: "go test ./..." ends at a module's border.
func TestEveryModuleIsTested(t *testing.T) {
	tree := readTree(t)
	var lanes strings.Builder
	for _, file := range tree.files {
		if isLane(file) {
			lanes.WriteString(tree.text(t, file))
		}
	}
	for _, file := range tree.files {
		if module := path.Dir(file); path.Base(file) == "go.mod" && module != "." {
			tested := regexp.MustCompile(`(?m)^test_module ` + regexp.QuoteMeta(module) + `\s`)
			require.True(t, tested.MatchString(lanes.String()), "no lane has the line: test_module %s", module)
		}
	}
}

func TestEveryLaneIsDocumented(t *testing.T) {
	tree := readTree(t)
	page, seen := tree.text(t, "CONTRIBUTING.md"), map[string]bool{}
	for _, file := range tree.files {
		if name := path.Base(file); isLane(file) {
			require.True(t, strings.Contains(page, "| `"+name+"` |"), "CONTRIBUTING.md has no row for the lane %s", name)
			require.False(t, seen[name], "two lanes are called %s", name)
			seen[name] = true
		}
	}
}

func TestTheRunnerChoosesLanes(t *testing.T) {
	for _, c := range []struct {
		commit, arguments, ran string
		code                   int
	}{
		{commit: "000000000001ff", ran: "first second good"},
		{commit: "fffffffffffdff", ran: "first second good"},
		{commit: "000000000003ff", ran: "first second bad", code: 1},
		{arguments: "good first", ran: "good first"},
		{arguments: "all", ran: "first second bad good other", code: 1},
		{arguments: "first goood", code: 64},
	} {
		output, code := runLanes(t, c.commit, strings.Fields(c.arguments))
		var ran []string
		for _, found := range regexp.MustCompile(`(?m)^ran (\w+)$`).FindAllStringSubmatch(output, -1) {
			ran = append(ran, found[1])
		}
		require.Equal(t, c.ran, strings.Join(ran, " "), output)
		require.Equal(t, c.code, code, output)
	}
}

func TestTheBuildCacheIsEmptiedOnlyWhenTheDiskIsNearlyFull(t *testing.T) {
	for free, emptied := range map[string]bool{"300000": true, "30000000": false} {
		t.Setenv("FREE_KIB", free)
		output, code := runLanes(t, "0", []string{"first"})
		require.Zero(t, code, output)
		require.Equal(t, emptied, strings.Contains(output, "go clean -cache"), output)
	}
}

// runLanes runs .ci/run at a commit, in a tree whose lanes print their names. The lane "bad" fails in its middle.
func runLanes(t *testing.T, commit string, arguments []string) (output string, code int) {
	if _, err := exec.LookPath("bash"); err != nil {
		t.Skip("the scripts of CI need bash")
	}
	files := map[string]string{
		".ci/run":    tree{}.text(t, ".ci/run"),
		".ci/lib.sh": tree{}.text(t, ".ci/lib.sh"),
		"bin/git":    "#!/bin/sh\necho " + commit + "\n",
		"bin/df":     "#!/bin/sh\necho; echo disk 0 0 ${FREE_KIB:-99999999}\n",
		"bin/go":     "#!/bin/sh\necho go $*\n",
	}
	for _, lane := range []string{"gate/first", "gate/second", "slow/bad", "slow/good", "slow/other"} {
		files[".ci/"+lane] = fmt.Sprintf(". .ci/lib.sh\necho ran %s\n[ %s != slow/bad ]\ntrue\n", path.Base(lane), lane)
	}
	directory := t.TempDir()
	for name, content := range files {
		require.NoError(t, os.MkdirAll(filepath.Join(directory, path.Dir(name)), 0o755))
		require.NoError(t, os.WriteFile(filepath.Join(directory, name), []byte(content), 0o755))
	}
	run := exec.Command("bash", append([]string{filepath.Join(directory, ".ci/run")}, arguments...)...)
	run.Env = append(os.Environ(), "PATH="+filepath.Join(directory, "bin")+string(os.PathListSeparator)+os.Getenv("PATH"))
	printed, _ := run.CombinedOutput() // the exit code tells the error
	return string(printed), run.ProcessState.ExitCode()
}
