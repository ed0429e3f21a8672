// Package processtest lets a test follow the output of a child process.
package processtest

import (
	"bufio"
	"bytes"
	"io"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"lockd/internal/harness/testbed/process"
)

// Child is a process of a test. Its methods fail the test, with the standard error of the process, if it does not do
// what they wait for.
type Child struct {
	process.Process
	Output *os.File      // its standard output
	Lines  *bufio.Reader // reads Output
	Errors Buffer        // its standard error, unless the command directs that elsewhere

	t        testing.TB
	deadline time.Time
}

// Start starts command, and kills it at the end of the test. timeout bounds all waits for the process together.
func Start(t testing.TB, command *exec.Cmd, timeout time.Duration) *Child {
	t.Helper()
	c := &Child{t: t, deadline: time.Now().Add(timeout)}
	if command.Stderr == nil {
		command.Stderr = &c.Errors
	}
	command.WaitDelay = time.Second // a grandchild that survives by mistake may keep the pipes open
	var err error
	c.Output, err = c.StartReading(command)
	require.NoError(t, err)
	t.Cleanup(func() {
		c.Kill()
		_ = c.Output.Close() // the test may have closed it
	})
	require.NoError(t, c.Output.SetReadDeadline(c.deadline))
	c.Lines = bufio.NewReader(c.Output)
	return c
}

// Line returns the next line of output, without its line break.
func (c *Child) Line() string {
	c.t.Helper()
	text, err := c.Lines.ReadString('\n')
	require.NoError(c.t, err, "standard error: %s", &c.Errors)
	return strings.TrimSuffix(text, "\n")
}

// After skips the output up to the next line that contains text, and returns the rest of that line.
func (c *Child) After(text string) string {
	c.t.Helper()
	for {
		line, err := c.Lines.ReadString('\n')
		require.NoError(c.t, err, "waiting for %q; standard error: %s", text, &c.Errors)
		if _, rest, found := strings.Cut(line, text); found {
			return strings.TrimSpace(rest)
		}
	}
}

// Send sends a signal to the process, which must be running.
func (c *Child) Send(signal syscall.Signal) {
	c.t.Helper()
	require.NoError(c.t, c.Signal(signal), "standard error: %s", &c.Errors)
}

// Finish reads the rest of the output, and then returns ExitCode.
func (c *Child) Finish() (code int, rest string) {
	c.t.Helper()
	text, err := io.ReadAll(c.Lines)
	require.NoError(c.t, err, "standard error: %s", &c.Errors)
	return c.ExitCode(), string(text)
}

// ExitCode waits for the process to exit. If a signal has killed it, the result is the negative number of the signal.
func (c *Child) ExitCode() int {
	c.t.Helper()
	select {
	case <-c.Ended():
	case <-time.After(max(time.Until(c.deadline), time.Second)):
		c.t.Fatalf("the process does not exit; standard error: %s", &c.Errors)
	}
	if status := c.Wait().Sys().(syscall.WaitStatus); status.Signaled() {
		return -int(status.Signal())
	}
	return c.Wait().ExitCode()
}

// Buffer collects text that a test may read while it is being written.
type Buffer struct {
	mutex sync.Mutex
	text  bytes.Buffer
}

func (b *Buffer) Write(p []byte) (int, error) {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	return b.text.Write(p)
}

func (b *Buffer) String() string {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	return b.text.String()
}
