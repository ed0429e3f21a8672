package tryout

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"lockd/internal/harness/driver"
	"lockd/internal/harness/testbed"
)

// System runs the user's commands. Tests have one in virtual time.
type System interface {
	startDriver() (process, error)
	runFault(command string) error
}

// process is a *driver.Process.
type process interface {
	Send(driver.Request)
	Receive(context.Context, driver.Request, time.Duration) (driver.Answer, error)
	Failure(problem string, arguments ...any) error
	Suspend() bool
	Resume()
	Kill()
}

// Processes is the System of real processes.
type Processes struct {
	Driver    []string // a program and its arguments, or one shell command
	Directory string   // for their logs
	started   int
}

// faultTimeout ends a fault command that runs a server in the foreground.
const faultTimeout = 5 * time.Minute

func (p *Processes) newLog() string {
	p.started++
	return filepath.Join(p.Directory, fmt.Sprint(p.started, ".log"))
}

func (p *Processes) startDriver() (process, error) {
	command := exec.Command(p.Driver[0], p.Driver[1:]...)
	if _, err := exec.LookPath(p.Driver[0]); err != nil && len(p.Driver) == 1 {
		command = exec.Command("sh", "-c", p.Driver[0])
	}
	return driver.Start(strings.Join(p.Driver, " "), command, driver.AnyLock, p.newLog())
}

// runFault can't be cancelled, because that would leave the servers broken. Those that the command starts outlive it.
func (p *Processes) runFault(command string) error {
	shell := testbed.Process{Log: p.newLog()}
	if err := shell.Start(exec.Command("sh", "-c", command)); err != nil {
		return err
	}
	timeout := time.AfterFunc(faultTimeout, func() { _ = syscall.Kill(-shell.PID(), syscall.SIGKILL) })
	switch state := shell.Wait(); {
	case !timeout.Stop():
		return fmt.Errorf("--fault %q has not returned within %v; it must start servers in the background, and ask for no password", command, faultTimeout)
	case !state.Success():
		return fmt.Errorf("--fault %q has failed: %s", command, strings.TrimSpace(state.String()+"\n"+shell.LogTail()))
	}
	return nil
}
