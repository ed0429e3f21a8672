package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"lockd/internal/harness/exitcode"
)

// suggested returns the arguments of the first command of chaos that an output suggests after a prefix.
func suggested(t *testing.T, output, prefix string) []string {
	match := regexp.MustCompile(prefix + ` +go run \./cmd/chaos (.*)`).FindStringSubmatch(output)
	require.NotNil(t, match, output)
	return strings.Fields(match[1])
}

// In the profile beyond-leases some runs break a lease.
func TestFromAFailingCampaignToTheExplanationAndTheTimeline(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("TMPDIR", t.TempDir())
	code, found := executeAndCapture(t, strings.Fields("run --profile beyond-leases --duration 3s --seeds 2000 --stop --jobs 1 --html run.html")...)
	require.Equal(t, exitcode.Unsafe, code)
	page, err := os.ReadFile("run.html")
	require.NoError(t, err)
	require.Contains(t, string(page), "This page shows 1 of 1 failed run.")

	code, explained := executeAndCapture(t, append(suggested(t, found, "--trace\n"), "--max-runs", "10")...)
	require.Equal(t, exitcode.Unsafe, code)
	explained = regexp.MustCompile(`(?m)^chaos explain \[.*\n`).ReplaceAllString(explained, "") // the progress
	require.LessOrEqual(t, strings.Count(explained, "\n"), 30)
	require.Regexp(t, `^seed \d+ fails with .*\nexpected: .+\nactual: .+`, explained)
	numbers := regexp.MustCompile(`(?m)^ +[\d.]+  (#\d+) `).FindAllStringSubmatch(explained, -1)
	require.Greater(t, len(numbers), 3)

	code, timeline := executeAndCapture(t, suggested(t, explained, "more:")...)
	require.Equal(t, exitcode.Unsafe, code)
	require.Contains(t, timeline, " fires again")
	require.Contains(t, timeline, numbers[len(numbers)-1][1]+" ")
	require.FileExists(t, "report.html")
}

func TestARunThatPassesHasNothingToExplain(t *testing.T) {
	code, out := executeAndCapture(t, strings.Fields("explain 0x11 --profile calm --nodes 1 --clients 1 --duration 1s")...)
	require.Equal(t, exitcode.Pass, code)
	require.Equal(t, "seed 17 passes: there is nothing to explain\nverdict: pass\n", out)
}

func TestWrongCallsOfExplanationsAndTracesNameTheMistake(t *testing.T) {
	history := filepath.Join(t.TempDir(), "h.jsonl")
	require.NoError(t, os.WriteFile(history, nil, 0o600))
	for line, want := range map[string]string{
		"explain":                                       "needs a seed, or a schedule file",
		"explain 1 --seed 1":                            "give the seed once",
		"explain 99999999999999999999":                  "is no seed: value out of range",
		"explain no-such-file":                          "no-such-file",
		"explain 1 --cpu -1s":                           "must not be negative",
		"replay --seed 1 --trace-server 6":              "--trace-server is 1 to 5",
		"replay --seed 1 --trace-client 0":              "--trace-client is 1 to 8",
		"replay --seed 1 --trace-from 2s --trace-to 1s": "must not be before the first",
		"check " + history + " --html " + history:       "would replace",
	} {
		code, out := executeAndCapture(t, strings.Fields(line)...)
		require.Equal(t, exitcode.Usage, code, line)
		require.Contains(t, out, want, line)
	}
}

func TestFlagsChooseTheEventsOfATimeline(t *testing.T) {
	timeline := func(flags string) []string {
		code, out := executeAndCapture(t, strings.Fields("replay --seed 1 --profile calm --nodes 3 --clients 2 --duration 1s "+flags)...)
		require.Equal(t, exitcode.Pass, code)
		lines := regexp.MustCompile(`(?m)^ +[\d.]+  #\d+ .*`).FindAllString(out, -1)
		require.NotEmpty(t, lines, flags)
		return lines
	}
	require.Less(t, 10*len(timeline("--trace")), len(timeline("--trace-details")))
	require.Less(t, len(timeline("--trace-details")), len(timeline("--trace-heartbeats")))
	for _, line := range timeline("--trace-client 2 --trace-lock probe --trace-from 1s --trace-to 2s") {
		require.Regexp(t, `^ +1\.\d+ .*client 2\b`, line)
		require.Regexp(t, `(lock |Name:)probe`, line)
	}
}
