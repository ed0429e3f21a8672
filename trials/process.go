package trials

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"
)

// childCommand is a command whose process is killed when ctx is done or this process exits.
func childCommand(ctx context.Context, name string, arguments ...string) *exec.Cmd {
	command := exec.CommandContext(ctx, name, arguments...)
	command.SysProcAttr = childAttributes()
	return command
}

// managedProcess is a process of a trial, which can be started again after it has exited. Only processes that were
// started here are ever signalled.
type managedProcess struct {
	wholeGroup bool // signals reach its children too, and they are killed with it

	mutex    sync.Mutex // guards what follows
	process  *exec.Cmd
	ended    chan struct{}
	expected bool     // the process was told to exit, or may exit by itself
	deaths   []string // how processes exited that were not expected to
}

// launch starts the process. If it exits by itself, the end of its log is kept.
func (c *managedProcess) launch(process *exec.Cmd, logTail func() string) error {
	// In a group of its own, so that Ctrl-C reaches the trial alone, which terminates the process itself.
	process.SysProcAttr = childAttributes()
	process.SysProcAttr.Setpgid = true
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if err := process.Start(); err != nil {
		return err
	}
	c.process, c.ended, c.expected = process, make(chan struct{}), false
	go c.await(process, c.ended, logTail)
	return nil
}

// await notes the exit of a process, and whether it was expected.
func (c *managedProcess) await(process *exec.Cmd, ended chan struct{}, logTail func() string) {
	_ = process.Wait() // the process's state says how it exited
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if c.wholeGroup {
		_ = syscall.Kill(-process.Process.Pid, syscall.SIGKILL) // there may be no child
	}
	if !c.expected {
		c.deaths = append(c.deaths, fmt.Sprintf("%v; the end of its log: %s", process.ProcessState, logTail()))
	}
	close(ended)
}

// Deaths tell of each process that exited by itself.
func (c *managedProcess) Deaths() []string {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	return slices.Clone(c.deaths)
}

// Running tells whether the process runs.
func (c *managedProcess) Running() bool { return !isClosed(c.Ended()) }

func isClosed(channel <-chan struct{}) bool {
	select {
	case <-channel:
		return true
	default:
		return false
	}
}

// Ended is closed when the process is gone.
func (c *managedProcess) Ended() <-chan struct{} {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	return c.ended
}

// Kill is kill -9. It returns when the process is gone. A process that was never started is left alone.
func (c *managedProcess) Kill() {
	if c.signal(syscall.SIGKILL, true) {
		<-c.Ended()
	}
}

// Terminate is SIGTERM, and does not wait.
func (c *managedProcess) Terminate() { c.signal(syscall.SIGTERM, true) }

// stopTimeout is how long the kernel may take to stop a process that was sent SIGSTOP.
const stopTimeout = time.Second

// Suspend is SIGSTOP. It tells whether the process was seen to be stopped.
func (c *managedProcess) Suspend() bool {
	if !c.signal(syscall.SIGSTOP, false) {
		return false
	}
	for end := time.Now().Add(stopTimeout); time.Now().Before(end); time.Sleep(time.Millisecond) {
		if isStopped(c.pid()) {
			return true
		}
	}
	return false
}

// Resume is SIGCONT.
func (c *managedProcess) Resume() { c.signal(syscall.SIGCONT, false) }

// signal is false when there is no process.
func (c *managedProcess) signal(signal syscall.Signal, ends bool) bool {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if c.process == nil {
		return false
	}
	c.expected = c.expected || ends
	if c.wholeGroup {
		return !isClosed(c.ended) && syscall.Kill(-c.process.Process.Pid, signal) == nil
	}
	return c.process.Process.Signal(signal) == nil
}

// expect says that the process may exit by itself from now on.
func (c *managedProcess) expect() {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	c.expected = true
}

func (c *managedProcess) pid() int {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	return c.process.Process.Pid
}

// logTail is the end of a log. If a Go program has panicked, it begins with the reason.
func logTail(file string) string {
	const enough = 2000
	text, _ := os.ReadFile(file)
	for _, why := range []string{"panic: ", "fatal error: "} {
		if at := strings.LastIndex(string(text), why); at >= 0 {
			return string(text[at:min(len(text), at+enough)])
		}
	}
	return string(text[max(0, len(text)-enough):])
}
