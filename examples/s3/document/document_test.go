package main

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"lockd/examples/s3/internal/fleet"
	"lockd/fence/s3fence/s3test"
)

func TestMain(m *testing.M) { fleet.Main(m, main) }

func TestEveryAcknowledgedLineIsThereOnce(t *testing.T) {
	report, lost := runForAMinute(t)
	require.Zero(t, lost)
	require.Positive(t, report.Refused, "no write came too late, so the guard was not tested")
}

func TestLinesAreLostWithoutTheGuard(t *testing.T) {
	_, lost := runForAMinute(t, "-unguarded")
	require.Positive(t, lost)
}

// runForAMinute runs 100 copies under faults, and counts the acknowledged lines that the document lacks in the end.
func runForAMinute(t *testing.T, arguments ...string) (report fleet.Report, lost int) {
	t.Parallel()
	s3 := s3test.Versity(t)
	bucket := s3.Bucket(t, "example")
	began := sync.OnceValue(time.Now)
	report = fleet.Run(t, fleet.Config{
		Workers: 100, S3: s3, Interval: 200,
		Arguments: func(func(string) string) []string { return arguments },
		Done:      func(faults fleet.Faults) bool { return time.Since(began()) >= time.Minute && faults.Complete() },
	})
	document, _, err := bucket.Get(t.Context(), key)
	require.NoError(t, err)
	present := map[string]bool{}
	for line := range strings.Lines(string(document)) {
		require.False(t, present[line], "the line %q is there twice", line)
		present[line] = true
	}
	require.NotEmpty(t, report.Lines)
	for _, line := range report.Lines {
		if !present[line+"\n"] {
			lost++
		}
	}
	fmt.Printf("%s: %d lines acknowledged, %d lost; %v; %d late writes refused\n",
		t.Name(), len(report.Lines), lost, report.Faults, report.Refused)
	return report, lost
}
