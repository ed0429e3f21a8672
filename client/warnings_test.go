package client

import (
	"bytes"
	"context"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestADurationWithoutItsUnitIsWarnedOfOnce(t *testing.T) {
	var log bytes.Buffer
	c := newCluster(t, 1).client(WithLogger(slog.New(slog.NewTextHandler(&log, nil))))
	require.NoError(t, c.TryDo(within(t), "hourly", nothing, AtLeast(time.Second)))
	require.Empty(t, log.String())
	for _, name := range []string{"a", "b"} {
		require.NoError(t, c.TryDo(within(t), name, nothing, AtLeast(30)))
	}
	require.Equal(t, 1, strings.Count(log.String(), "argument=AtLeast duration=30ns"))
	require.NoError(t, open(t, c).Mutex("c").LockWithin(within(t), 5))
	require.NotContains(t, log.String(), "5ns", "a wait may be what is left until a deadline")
}

// logFunc passes each line of a log to a function.
type logFunc func(line string)

func (f logFunc) Write(line []byte) (int, error) {
	f(string(line))
	return len(line), nil
}

// The logger does not return before the test ends, so the caller gives up at the earliest moment at which anybody can
// have read the line.
func TestARefusedWaitIsLoggedAndItsErrorSaysTheSame(t *testing.T) {
	c, lines := newCluster(t, 1), make(chan string, 1)
	log := logFunc(func(line string) {
		lines <- line
		<-t.Context().Done()
	})
	s := open(t, c.client(WithLogger(slog.New(slog.NewTextHandler(log, nil)))))
	c.mutex.Lock()
	c.full = "too many calls wait"
	c.mutex.Unlock()
	ctx, cancel := context.WithCancel(within(t))
	outcome := make(chan error, 1)
	go func() { outcome <- s.Mutex("film").Lock(ctx) }()
	select {
	case line := <-lines:
		require.Contains(t, line, "too many calls wait")
	case err := <-outcome:
		t.Fatalf("nothing was logged: %v", err)
	}
	cancel()
	err := <-outcome
	require.ErrorIs(t, err, context.Canceled)
	require.ErrorContains(t, err, "too many calls wait")
}
