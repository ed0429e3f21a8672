package tidy

import (
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// isPart reports whether a file is a script of a lane.
func isPart(file string) bool { return path.Dir(file) == ".ci/gate" || isSlowPart(file) }

func isSlowPart(file string) bool { return path.Dir(path.Dir(file)) == ".ci/slow" }

func (f tree) parts() []string {
	return slices.DeleteFunc(slices.Clone(f.files), func(file string) bool { return !isPart(file) })
}

// TestEveryModuleIsTested fails when no lane tests a module: "go test ./..." ends at a module's border.
func TestEveryModuleIsTested(t *testing.T) {
	tree := readTree(t)
	var scripts strings.Builder
	for _, part := range tree.parts() {
		scripts.WriteString(tree.text(t, part))
	}
	for _, file := range tree.files {
		if module := path.Dir(file); path.Base(file) == "go.mod" && module != "." {
			tested := regexp.MustCompile(`(?m)^test_module ` + regexp.QuoteMeta(module) + `\s`)
			require.True(t, tested.MatchString(scripts.String()), "no lane has the line: test_module %s", module)
		}
	}
}

func TestLanesAndPartsHaveDistinctNames(t *testing.T) {
	tree := readTree(t)
	named := map[string]string{"all": "a command", "changed": "a command", "slow": ".ci/slow"}
	for _, part := range tree.parts() {
		for _, file := range []string{part, path.Dir(part)} {
			name := path.Base(file)
			if other, taken := named[name]; taken {
				require.Equal(t, other, file, "two things are called %s", name)
			}
			named[name] = file
		}
	}
}

var pathsLine = regexp.MustCompile(`(?m)^# (?:paths|also): (.*)$`)

// TestThePathsOfTheLanesCoverTheTree keeps ".ci/run changed" right when files are added and moved.
func TestThePathsOfTheLanesCoverTheTree(t *testing.T) {
	if err := exec.Command("git", "-C", root, "ls-files", "--error-unmatch", "go.mod").Run(); err != nil {
		t.Skip("this needs git, and a clone")
	}
	tree, covered := readTree(t), map[string]bool{}
	for _, part := range tree.parts() {
		var patterns []string
		for _, line := range pathsLine.FindAllStringSubmatch(tree.text(t, part), -1) {
			patterns = append(patterns, strings.Fields(line[1])...)
		}
		if len(patterns) == 0 && isSlowPart(part) {
			t.Errorf(`%s has no line "# paths: ..."`, part)
		}
		for _, pattern := range patterns {
			if len(trackedFiles(t, strings.TrimPrefix(pattern, ":!"))) == 0 {
				t.Errorf("%s has the path %s, which matches no tracked file", part, pattern)
			}
		}
		for _, file := range trackedFiles(t, append(patterns, part)...) {
			covered[file] = true
		}
	}
	for _, file := range trackedFiles(t) {
		if !covered[file] {
			t.Errorf("%s is in the paths of no lane", file)
		}
	}
}

func trackedFiles(t *testing.T, patterns ...string) []string {
	names, err := exec.Command("git", append([]string{"-C", root, "ls-files", "-z", "--"}, patterns...)...).Output()
	require.NoError(t, err)
	return strings.FieldsFunc(string(names), func(r rune) bool { return r == 0 })
}

func TestTheRunnerChoosesPartsByName(t *testing.T) {
	c := newClone(t)
	c.requireRuns("", "first second", 0)
	c.requireRuns("good first", "good first", 0)
	c.requireRuns("mixed", "bad good", 1)
	c.requireRuns("all", "first second bad good skipping", 1)
	c.requireRuns("first goood", "", 64)
	c.requireRuns("changed", "", 64)
}

func TestTheRunnerChoosesPartsByWhatHasChanged(t *testing.T) {
	c := newClone(t)
	c.requireRuns("changed base", "", 0)
	c.write("good/x_test.go", "")
	c.requireRuns("changed base", "", 0)
	c.write("good/deep/new.go", "")
	c.requireRuns("changed base", "good", 0)
	c.shell("git add . && git mv bad.txt moved && git commit -qm next")
	c.requireRuns("changed base", "bad good", 1)
	c.requireRuns("changed HEAD", "", 0)
	c.shell("echo >>.ci/slow/other/skipping")
	c.requireRuns("changed HEAD", "skipping", 0)
	c.shell("git commit -qam later && git branch ahead && git checkout -q HEAD^")
	c.requireRuns("changed ahead", "", 0)
	c.requireRuns("changed nowhere", "", 64)
}

func TestAChangeSelectsThePartsThatDependOnIt(t *testing.T) {
	c, tree := newClone(t), readTree(t)
	for _, part := range tree.parts() {
		c.write(part, tree.text(t, part))
	}
	c.shell("git add . && git commit -qm parts")
	selected := func(files string) []string {
		c.shell("git clean -qfd")
		for file := range strings.FieldsSeq(files) {
			c.write(file, tree.text(t, file))
		}
		listed, _ := c.run("--list changed HEAD | cut -d : -f 2")
		return strings.Fields(listed)
	}
	const fieldOfTheStatus = `raft/status.go server/call.go server/inspect.go daemon/view.go wire/view.go wire/draw_test.go
		wire/lockd/v1/lockd.proto wire/lockdv1/lockd.pb.go examples/nodejs/lockd.proto docs/reference/lockd.md
		internal/product/overview/warnings.go cmd/lockd/command_status.go cmd/lockd/command_status_test.go`
	require.Equal(t, strings.Fields("site webpage generated modules kubernetes pages clients released profiles"),
		selected(fieldOfTheStatus))
	c.shell("rm -r .ci/slow && git checkout -q .ci/slow/storage") // fewer parts are listed sooner
	for _, storage := range []string{"wal/os_direct_linux.go", "daemon/disk.go", "daemon/saver.go"} {
		require.Contains(t, selected(storage), "power", storage)
	}
}

func TestAStarvedTrialNeitherPassesNorFails(t *testing.T) {
	c := newClone(t)
	const trial = `. .ci/lib.sh; ln -s /bin/sh "$scratch/chaos"; chaos -c `
	c.write(".ci/gate/starved", trial+"'echo STARVED; exit 4'")
	c.write(".ci/gate/idle", trial+"'exit 4'")
	c.requireRuns("starved good", "good", 4)
	c.requireRuns("starved bad", "bad", 1)
	c.requireRuns("idle", "", 1)
}

func TestTheRunnerListsWhatItWouldRun(t *testing.T) {
	c := newClone(t)
	c.write("good/new.go", "")
	for arguments, listed := range map[string]string{
		"--list":              "gate: first second\nmixed: bad good\nother: skipping\n",
		"--list gate":         "gate: first second\n",
		"--list changed base": "mixed: good\n",
	} {
		output, code := c.run(arguments)
		require.Zero(t, code, output)
		require.Equal(t, listed, output)
	}
}

func TestASkippedCheckFailsOnlyOnGitHub(t *testing.T) {
	c := newClone(t)
	c.requireRuns("skipping", "skipping", 0)
	t.Setenv("GITHUB_ACTIONS", "true")
	c.requireRuns("skipping", "skipping", 1)
	c.requireRuns("good", "good", 0)
}

func TestTheBuildCacheIsEmptiedOnlyWhenTheDiskIsNearlyFull(t *testing.T) {
	c := newClone(t)
	for free, emptied := range map[string]bool{"300000": true, "30000000": false} {
		t.Setenv("FREE_KIB", free)
		output, code := c.run("first")
		require.Zero(t, code, output)
		require.Equal(t, emptied, strings.Contains(output, "go clean -cache"), output)
	}
}

// clone is a repository with the real .ci/run, and with parts that print their names. Its commit has the tag "base".
type clone struct {
	t         *testing.T
	directory string
}

func newClone(t *testing.T) clone {
	for _, program := range []string{"bash", "git"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Skip("the scripts of CI need bash and git")
		}
	}
	c := clone{t, t.TempDir()}
	const begin = ". .ci/lib.sh\necho ran ${0##*/}\n"
	for name, content := range map[string]string{
		".ci/run":                 tree{}.text(t, ".ci/run"),
		".ci/lib.sh":              tree{}.text(t, ".ci/lib.sh"),
		".ci/gate/first":          begin,
		".ci/gate/second":         begin,
		".ci/slow/mixed/bad":      "# paths: *.txt\n" + begin + "false\ntrue\n",
		".ci/slow/mixed/good":     "# paths: good\n# paths: :!*_test.go\n" + begin,
		".ci/slow/other/skipping": "# paths: other\n" + begin + "skip it needs a tool\n",
		"bad.txt":                 "text\n",
		"bin/df":                  "#!/bin/sh\necho; echo disk 0 0 ${FREE_KIB:-99999999}\n",
		"bin/go":                  "#!/bin/sh\necho go $*\n",
	} {
		c.write(name, content)
	}
	t.Setenv("PATH", filepath.Join(c.directory, "bin")+string(os.PathListSeparator)+os.Getenv("PATH"))
	t.Setenv("GITHUB_ACTIONS", "")
	t.Setenv("GIT_CONFIG_GLOBAL", os.DevNull)
	c.shell("git init -q && git config user.name a && git config user.email a@example.com")
	c.shell("git add . && git commit -qm first && git tag base")
	return c
}

func (c clone) write(name, content string) {
	require.NoError(c.t, os.MkdirAll(filepath.Join(c.directory, path.Dir(name)), 0o755))
	require.NoError(c.t, os.WriteFile(filepath.Join(c.directory, name), []byte(content), 0o755))
}

// bash returns the output and the exit code of a script. Inside a Git hook, GIT_DIR would lead to the real repository.
func (c clone) bash(script string) (output string, code int) {
	command := exec.Command("bash", "-c", "unset GIT_DIR GIT_INDEX_FILE GIT_WORK_TREE; "+script)
	command.Dir = c.directory
	printed, _ := command.CombinedOutput() // the exit code tells the error
	return string(printed), command.ProcessState.ExitCode()
}

func (c clone) shell(script string) {
	c.t.Helper()
	output, code := c.bash(script)
	require.Zero(c.t, code, output)
}

func (c clone) run(arguments string) (output string, code int) {
	return c.bash("bash .ci/run " + arguments)
}

var ranLine = regexp.MustCompile(`(?m)^ran (\w+)$`)

// requireRuns requires that .ci/run runs these parts in this order, and exits with the code.
func (c clone) requireRuns(arguments, parts string, code int) {
	c.t.Helper()
	output, exited := c.run(arguments)
	var ran []string
	for _, found := range ranLine.FindAllStringSubmatch(output, -1) {
		ran = append(ran, found[1])
	}
	require.Equal(c.t, parts, strings.Join(ran, " "), output)
	require.Equal(c.t, code, exited, output)
}
