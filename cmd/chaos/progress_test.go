package main

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// elapse lets time pass on the fake clock of synctest, and waits for what is due then.
func elapse(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

func TestALogGetsLinesAtGrowingIntervals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var m progressMeter
		var log strings.Builder
		stop := m.Start(&log, "chaos run", 0)
		elapse(3 * time.Second)
		fmt.Fprint(&m, "\r1 of 2\x1bruns  ")
		fmt.Fprintln(&m)
		elapse(102 * time.Second)
		stop()
		elapse(time.Hour)
		want := "chaos run [3s] running\n"
		for _, at := range []string{"9s", "21s", "45s", "1m15s", "1m45s"} {
			want += "chaos run [" + at + "] 1 of 2 runs\n"
		}
		require.Equal(t, want, log.String())
	})
}

func TestATerminalHasOneLineThatGivesWayToOtherOutput(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var m progressMeter
		var screen strings.Builder
		stop := m.Start(&screen, "run", 15)
		m.Set("%d of many seeds", 1)
		elapse(terminalInterval)
		fmt.Fprint(m.Beside(&screen), "half a ")
		elapse(terminalInterval)
		fmt.Fprintln(m.Beside(&screen), "line")
		elapse(terminalInterval)
		stop()
		require.Equal(t, "<run [1s] 1 of <half a line\n<run [2s] 1 of <", strings.ReplaceAll(screen.String(), eraseLine, "<"))
	})
}
