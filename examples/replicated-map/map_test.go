package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// TestMain runs the program itself if a test has started this process.
func TestMain(m *testing.M) {
	if os.Getenv("REPLICATED_MAP") != "" {
		main()
		return
	}
	os.Exit(m.Run())
}

// cluster is three processes of the program.
type cluster struct {
	t         *testing.T
	data      string
	addresses []string
	members   map[int]*exec.Cmd
}

func (c *cluster) command(arguments ...string) *exec.Cmd {
	command := exec.Command(os.Args[0], arguments...)
	command.Env = append(os.Environ(), "REPLICATED_MAP=1")
	command.Stderr = os.Stderr
	return command
}

func (c *cluster) start(ids ...int) {
	for _, id := range ids {
		c.members[id] = c.command(append([]string{c.data, fmt.Sprint(id)}, c.addresses...)...)
		if err := c.members[id].Start(); err != nil {
			c.t.Fatal(err)
		}
	}
}

// kill stops members like a loss of power, except that the system still writes what they have written.
func (c *cluster) kill(ids ...int) {
	for _, id := range ids {
		_ = c.members[id].Process.Kill()
		_ = c.members[id].Wait()
		delete(c.members, id)
	}
}

// ask tries one member after the other until the leader has answered.
func (c *cluster) ask(method, key, value string) string {
	c.t.Helper()
	failed := errors.New("nobody was asked")
	for end := time.Now().Add(time.Minute); time.Now().Before(end); <-time.After(10 * time.Millisecond) {
		for id := range c.members {
			request, err := http.NewRequest(method, "http://"+c.addresses[id-1]+"/"+key, strings.NewReader(value))
			if err != nil {
				c.t.Fatal(err)
			}
			response, err := http.DefaultClient.Do(request)
			if err != nil {
				failed = err
				continue
			}
			body, _ := io.ReadAll(response.Body)
			response.Body.Close()
			if response.StatusCode == http.StatusOK {
				return string(bytes.TrimSpace(body))
			}
			failed = errors.New(string(body))
		}
	}
	c.t.Fatal(failed)
	return ""
}

func newCluster(t *testing.T) *cluster {
	c := &cluster{t: t, data: t.TempDir(), members: map[int]*exec.Cmd{}}
	t.Cleanup(func() {
		for id := range c.members {
			c.kill(id)
		}
	})
	for id := 1; id <= 3; id++ {
		if err := os.Mkdir(filepath.Join(c.data, fmt.Sprint(id)), 0o700); err != nil {
			t.Fatal(err)
		}
		free, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer free.Close()
		c.addresses = append(c.addresses, free.Addr().String())
	}
	if err := c.command(c.data).Run(); err != nil {
		t.Fatal(err)
	}
	return c
}

// The map survives the loss of each process, and of all of them together.
func TestMapOutlivesItsProcesses(t *testing.T) {
	c := newCluster(t)
	c.start(1, 2, 3)
	c.ask(http.MethodPut, "sky", "blue")
	c.kill(3)
	for i := range 150 {
		c.ask(http.MethodPut, "sheep", fmt.Sprint(i+1))
	}
	c.start(3)
	c.kill(1) // now member 3 is needed
	if sheep := c.ask(http.MethodGet, "sheep", ""); sheep != "150" {
		t.Fatalf("%s sheep", sheep)
	}
	c.kill(2, 3)
	if saved, _ := filepath.Glob(filepath.Join(c.data, "2", "snapshot-*")); len(saved) < 2 {
		t.Fatalf("no snapshot was taken: %v", saved)
	}
	c.start(1, 2, 3)
	if sky, sheep := c.ask(http.MethodGet, "sky", ""), c.ask(http.MethodGet, "sheep", ""); sky != "blue" || sheep != "150" {
		t.Fatalf("a %s sky over %s sheep", sky, sheep)
	}
}
