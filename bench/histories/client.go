package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"syscall"
	"time"
)

// clientVariable is the environment variable that makes this program a client. Its value is a job in JSON.
const clientVariable = "HISTORIES_CLIENT"

// job tells a client which lock it acquires, and where it records that.
type job struct {
	Target    string
	Endpoints []string
	Client    uint64
	File      string
	Lock      string
	TTL       time.Duration
}

// recipe opens a session and waits for the job's lock. Unlock releases the lock and ends the session; its failures are
// part of the history. The process exits afterwards, and also after an error.
type recipe func(ctx context.Context, r *recorder, j job) (unlock func(), err error)

// runClient locks when a line comes on standard input, prints a line when it holds the lock, and unlocks at the next
// line.
func runClient(ctx context.Context) error {
	var j job
	if err := json.Unmarshal([]byte(os.Getenv(clientVariable)), &j); err != nil {
		return fmt.Errorf("%s: %w", clientVariable, err)
	}
	t, err := findTarget(j.Target)
	if err != nil {
		return err
	}
	r, err := newRecorder(j.File, j.Client, t.header)
	if err != nil {
		return err
	}
	if _, err := fmt.Scanln(); err != nil {
		return err
	}
	unlock, err := t.lock(ctx, r, j)
	if err != nil {
		return err
	}
	fmt.Println()
	if _, err := fmt.Scanln(); err != nil {
		return err
	}
	unlock()
	return r.close()
}

// clientProcess is a process that executes runClient. It is killed when its context ends.
type clientProcess struct {
	number  uint64
	command *exec.Cmd
	input   io.Writer
	output  io.Reader
}

func startClient(ctx context.Context, j job) (*clientProcess, error) {
	program, err := os.Executable()
	if err != nil {
		return nil, err
	}
	encoded, err := json.Marshal(j)
	if err != nil {
		return nil, err
	}
	c := &clientProcess{number: j.Client, command: exec.CommandContext(ctx, program)}
	c.command.Env = append(os.Environ(), clientVariable+"="+string(encoded))
	c.command.Stderr = os.Stderr
	c.command.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	if c.input, err = c.command.StdinPipe(); err != nil {
		return nil, err
	}
	if c.output, err = c.command.StdoutPipe(); err != nil {
		return nil, err
	}
	return c, c.command.Start()
}

// lock lets the client ask for its lock. The channel receives nil when that is granted.
func (c *clientProcess) lock() <-chan error {
	granted := make(chan error, 1)
	go func() {
		fmt.Fprintln(c.input) // if the process has exited, the read fails too
		_, err := c.output.Read(make([]byte, 1))
		if err != nil {
			err = fmt.Errorf("client %d failed, or was not granted its lock within %v", c.number, timeout)
		}
		granted <- err
	}()
	return granted
}

// unlock returns when the client has tried to release its lock, and has ended.
func (c *clientProcess) unlock() error {
	fmt.Fprintln(c.input) // if the process has exited, Wait says why
	if err := c.command.Wait(); err != nil {
		return fmt.Errorf("client %d: %w", c.number, err)
	}
	return nil
}

func (c *clientProcess) signal(s syscall.Signal) error { return c.command.Process.Signal(s) }

func (c *clientProcess) kill() {
	if c.signal(syscall.SIGKILL) == nil {
		_ = c.command.Wait() // it reports the signal
	}
}
