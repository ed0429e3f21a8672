package supervise

import (
	"bufio"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

func openPipe(t *testing.T) (reading, writing *os.File) {
	reading, writing, err := os.Pipe()
	require.NoError(t, err)
	t.Cleanup(func() { _, _ = reading.Close(), writing.Close() })
	return reading, writing
}

// startIdle starts a process that does nothing, with the files of c, and returns its ID.
func startIdle(t *testing.T, daemon bool, c *exec.Cmd) int {
	c.Path, c.Args = shell, []string{shell, "-c", "exec tail -f /dev/null"}
	c.SysProcAttr = &syscall.SysProcAttr{Setsid: daemon}
	require.NoError(t, c.Start())
	t.Cleanup(func() { _, _ = c.Process.Kill(), c.Wait() })
	return c.Process.Pid
}

func TestOnlyDaemonsThatHaveInheritedAnOutputAreStoppedEarly(t *testing.T) {
	reading, writing := openPipe(t)
	logger := startIdle(t, false, &exec.Cmd{Stdin: reading})
	output, errors := startIdle(t, true, &exec.Cmd{Stdout: writing}), startIdle(t, true, &exec.Cmd{Stderr: writing})
	detached := startIdle(t, true, &exec.Cmd{})
	require.ElementsMatch(t, []int{output, errors}, pipeHolders([]int{detached, errors, output, logger}))
}

func TestADaemonAtTheHeadOfAPipelineIsNotStoppedEarly(t *testing.T) {
	reading, writing := openPipe(t)
	producer := startIdle(t, true, &exec.Cmd{Stdout: writing})
	consumer := startIdle(t, false, &exec.Cmd{Stdin: reading})
	producersChild := startIdle(t, true, &exec.Cmd{Stdout: writing})
	require.Empty(t, pipeHolders([]int{consumer, producersChild, producer}))
}

func TestADaemonThatHoldsTheLogOpenIsStoppedAndNamedWhenTheLastWorkerHasFinished(t *testing.T) {
	notices, stderr := openPipe(t)
	require.NoError(t, notices.SetReadDeadline(time.Now().Add(leftoverWaitTimeout)))
	defer func(own *os.File) { os.Stderr = own }(os.Stderr)
	os.Stderr = stderr
	work := filepath.Join(t.TempDir(), "work")
	require.NoError(t, unix.Mkfifo(work, 0o600))
	c, err := Prepare()
	require.NoError(t, err)
	defer c.Dismiss()
	second := make(chan string, 1)
	go func() {
		lines := bufio.NewScanner(notices)
		lines.Scan() // the wait has begun
		_ = os.WriteFile(work, nil, 0)
		lines.Scan()
		second <- lines.Text()
	}()
	const script = `exec > >(cat); exec 4>&1; read -r _ < <(setsid sh -c 'echo; exec tail -f /dev/null >&4'); cat "$0" &`
	lease := Lease{TTL: time.Minute, Left: func() time.Duration { return time.Minute }}
	_, err = c.Run(lease, Program{Path: "/bin/bash", Arguments: []string{"bash", "-c", script, work}, Environment: os.Environ()})
	require.NoError(t, err)
	require.Regexp(t, `output open: "tail" \(process \d+\)$`, <-second)
}

func TestUSR1AndUSR2EndOnlyTheWait(t *testing.T) {
	running, waiting := &supervisor{}, &supervisor{leftovers: leftovers{busy: true}}
	for _, number := range []syscall.Signal{unix.SIGUSR1, unix.SIGUSR2} {
		require.False(t, running.mayEnd(number), number)
		require.True(t, waiting.mayEnd(number), number)
	}
}
