package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"time"

	"lockd/internal/harness/testbed"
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
	testbed.Process
	number uint64
	input  io.Writer
	output *os.File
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
	c, command := &clientProcess{number: j.Client}, exec.CommandContext(ctx, program)
	command.Env = append(os.Environ(), clientVariable+"="+string(encoded))
	command.Stderr = os.Stderr
	if c.input, err = command.StdinPipe(); err != nil {
		return nil, err
	}
	c.output, err = c.StartReading(command)
	return c, err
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
	if state := c.Wait(); !state.Success() {
		return fmt.Errorf("client %d: %v", c.number, state)
	}
	return nil
}

func (c *clientProcess) kill() {
	c.Kill()
	_ = c.output.Close() // it was only read
}
