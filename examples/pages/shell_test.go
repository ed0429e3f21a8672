//go:build unix

package pages_test

import (
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"lockd/internal/harness/testbed"
)

// These pages start their own cluster, and run in a clone.
func TestFirstSteps(t *testing.T) {
	for _, page := range []string{"README.md", "docs/tutorial.md", "docs/chaos/replay.md"} {
		t.Run(filepath.Base(page), func(t *testing.T) {
			environment, _ := devEnvironment(t)
			installed := t.TempDir()
			environment = append(environment, "GOBIN="+installed, "PATH="+installed+":"+os.Getenv("PATH"))
			follow(t, readPage(t, page), copyOfTree(t), environment)
		})
	}
}

func copyOfTree(t *testing.T) string {
	clone := t.TempDir()
	command := exec.Command("sh", "-c", `git ls-files -z | tar -c --null -T - | tar -xC "$0"`, clone)
	command.Dir = tree
	require.NoError(t, command.Run())
	return clone
}

func TestShellRecipes(t *testing.T) {
	for _, page := range []string{"cron", "shell", "revoke", "watch"} {
		t.Run(page, func(t *testing.T) {
			onBothClusters(t, func(t *testing.T, c cluster) {
				if page == "revoke" {
					c.environment = append(c.environment, c.admin...)
				}
				follow(t, c.localize(readPage(t, "docs/use/"+page+".md")), withJobs(t), c.environment)
			})
		})
	}
}

func TestConnect(t *testing.T) {
	const nowhere = "LOCKD_CONFIG=/nonexistent" // the page itself must name the cluster
	follow(t, startFromSetup(t).localize(readPage(t, "docs/use/connect.md")), t.TempDir(), []string{nowhere})
}

// withJobs returns a directory with the programs that stand for the reader's own.
func withJobs(t *testing.T) string {
	directory := t.TempDir()
	for _, job := range []string{"backup.sh", "import.sh", "report"} {
		require.NoError(t, os.WriteFile(filepath.Join(directory, job), []byte("#!/bin/sh\necho the job runs\n"), 0o755))
	}
	return directory
}

// step is something that a reader types.
type step struct {
	command string
	prints  string // what the page shows after it
	shown   bool   // otherwise the command must succeed
}

var (
	shellBlock = regexp.MustCompile("(?ms)^```(sh|console|crontab)\n(.*?)^```")
	cronLine   = regexp.MustCompile(`(?m)^0 3 \* \* \* (.*)$`)
	// These run until they are interrupted, so the reader gives them a terminal of their own.
	devLine   = regexp.MustCompile(`(?m)^((?:go run \./cmd/)?lockd dev)( +#.*)?$`)
	watchLine = regexp.MustCompile(`(?m)^lockd watch .*$`)
)

func stepsOf(page string) (steps []step) {
	for _, block := range shellBlock.FindAllStringSubmatch(page, -1) {
		switch text := block[2]; block[1] {
		case "sh":
			text = strings.Replace(text, "go test ./...", ":", 1) // the gate runs that
			text = devLine.ReplaceAllString(text, "$1 >dev.log 2>&1 &\n"+bin+"/lockd status --await-spare 5m || { cat dev.log; false; }")
			text = watchLine.ReplaceAllString(text, "$0 | head -n 1 | grep .")
			steps = append(steps, step{command: "set -e\n" + text + "set +e"})
		case "crontab": // on two machines, whose cron has no other settings
			settings := regexp.MustCompile(`(?m)^LOCKD_.*$`).FindString(text)
			line := `env -i PATH="$PWD:$PATH" LOCKD_ENDPOINTS="$LOCKD_ENDPOINTS" ` + settings + " " + cronLine.FindStringSubmatch(text)[1]
			steps = append(steps, step{line + "; " + line, "the job runs\n", true})
		default:
			for _, typed := range strings.Split("\n"+text, "\n$ ")[1:] {
				command, prints, _ := strings.Cut(typed, "\n")
				steps = append(steps, step{command, prints, true})
			}
		}
	}
	return steps
}

const endOfStep = "-- end of step --"

// follow types the commands of a page into one shell, and compares what they print with the page.
func follow(t *testing.T, page, directory string, environment []string) {
	steps := stepsOf(page)
	require.NotEmpty(t, steps)
	var script strings.Builder
	for _, s := range steps {
		script.WriteString(s.command + "\nprintf '\\n%s\\n' '" + endOfStep + "'\n")
	}
	require.NotRegexp(t, othersServers, script.String())
	command := exec.Command("sh", "-c", script.String())
	command.Dir, command.Env, command.Stderr = directory, append(cleanEnvironment(), environment...), testbed.Stdout
	shell := testbed.Process{Group: true} // so that lockd dev ends with it
	pipe, err := shell.StartReading(command)
	require.NoError(t, err)
	defer pipe.Close()
	defer shell.Kill()
	require.NoError(t, pipe.SetReadDeadline(time.Now().Add(10*time.Minute)))
	output, err := io.ReadAll(pipe)
	require.NoError(t, err, "%s", output)
	printed := strings.Split(progress.ReplaceAllString(string(output), ""), endOfStep)
	for i, s := range steps {
		require.Less(t, i+1, len(printed), "this has failed:\n%s\n%s", s.command, printed[i])
		if s.shown {
			assert.Regexp(t, patternOf(s.prints), strings.TrimSpace(printed[i]), s.command)
		}
	}
}

var (
	progress = regexp.MustCompile(`(?m)^(chaos \w+ \[\w+\]|chaos:|exit status) .*\n`) // on standard error
	varying  = regexp.MustCompile(`\d{3}|\d[.:]\d|\ds\b`)
)

// patternOf returns what a command must print, given what a page shows. There, … stands for any text, and words with
// times or long numbers for any word.
func patternOf(shown string) string {
	var words []string
	for word := range strings.FieldsSeq(shown) {
		switch {
		case word == "…":
			words = append(words, `.*?`)
		case varying.MatchString(word):
			words = append(words, `\S+`)
		default:
			words = append(words, regexp.QuoteMeta(word))
		}
	}
	return `(?s)^` + strings.Join(words, `\s*`) + `$`
}
