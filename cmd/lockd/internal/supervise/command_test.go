//go:build unix

package supervise

import (
	"os"
	"os/exec"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

// During a wait of days the watchdog may exit, and the system may give its number to another process.
func TestAWatchdogThatHasEndedIsNotKilled(t *testing.T) {
	other := exec.Command("sleep", "60")
	require.NoError(t, other.Start())
	reading, writing, err := os.Pipe()
	require.NoError(t, err)
	defer reading.Close() //nolint:errcheck // nothing depends on it
	c := &Command{watchdog: other.Process.Pid, watchdogEnded: make(chan struct{}), connection: writing}
	close(c.watchdogEnded)
	c.Dismiss()
	require.NoError(t, other.Process.Signal(unix.SIGTERM))
	require.ErrorContains(t, other.Wait(), "terminated", "and not killed")
}
