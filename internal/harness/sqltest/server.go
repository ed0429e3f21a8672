// Package sqltest runs database servers for tests, on 127.0.0.1. The test imports the driver.
package sqltest

import (
	"context"
	"database/sql"
	_ "embed"
	"fmt"
	"net"
	"os"
	"os/exec"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"lockd/internal/harness/testbed/freeport"
	"lockd/internal/harness/testbed/process"
)

//go:embed serve.sh
var serve string

// Server is a database server. It is started when a test first needs it, and runs until Stop or the end of the process.
type Server struct {
	Driver string // for sql.Open

	name    string // for serve.sh
	program string // without which the tests are skipped
	install string // the command that installs it
	source  string // the data source, where %s stands for the address

	start   sync.Once
	address string
	err     error
	end     func()
}

// The servers.
var (
	PostgreSQL = &Server{
		name: "postgres", program: "initdb", install: "apt-get install --no-install-recommends postgresql",
		Driver: "pgx", source: "postgres://postgres@%s/postgres?sslmode=disable",
	}
	MariaDB = &Server{
		name: "mariadb", program: "mariadbd", install: "apt-get install --no-install-recommends mariadb-server",
		Driver: "mysql", source: "root@tcp(%s)/test",
	}
)

// Stop stops the servers that were started, and removes their files. It is for TestMain.
func Stop() {
	for _, s := range []*Server{PostgreSQL, MariaDB} {
		if s.end != nil {
			s.end()
		}
	}
}

// Source is the data source for sql.Open that reaches the server at this address: its own, or that of a proxy.
func (s *Server) Source(address string) string { return fmt.Sprintf(s.source, address) }

// Address returns the address of the server, or skips the test if it is not installed.
func (s *Server) Address(t testing.TB) string {
	const find = `for bin in /usr/lib/postgresql/*/bin /usr/sbin; do PATH=$PATH:$bin; done; command -v "$0"`
	if exec.Command("sh", "-c", find, s.program).Run() != nil {
		reason := fmt.Sprintf("%s is not installed: %s", s.name, s.install)
		s.start.Do(func() { fmt.Fprintln(os.Stderr, "SKIPPED:", reason) }) // what Skip says is shown only with -v
		t.Skip(reason)
	}
	s.start.Do(func() { s.err = s.run() })
	require.NoError(t, s.err)
	return s.address
}

func (s *Server) run() error {
	directory, err := os.MkdirTemp("", s.name)
	if err != nil {
		return err
	}
	addresses, err := freeport.Addresses(1)
	if err != nil {
		return err
	}
	s.address = addresses[0]
	_, port, _ := net.SplitHostPort(s.address)
	command := exec.Command("sh", "-c", serve, "serve.sh", s.name, directory, port)
	command.SysProcAttr = &syscall.SysProcAttr{} // the script must outlive a killed test, to stop the server
	input, err := command.StdinPipe()
	if err != nil {
		return err
	}
	script := &process.Process{Log: directory + ".log"}
	if err := script.Start(command); err != nil {
		return err
	}
	s.end = func() {
		input.Close()
		script.Wait()
		os.RemoveAll(directory)
		os.Remove(script.Log)
	}
	return s.await(script)
}

// await waits until the server answers.
func (s *Server) await(script *process.Process) error {
	db, err := sql.Open(s.Driver, s.Source(s.address))
	if err != nil {
		return err
	}
	defer db.Close()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if err := script.Await(ctx, db.PingContext); err != nil {
		return fmt.Errorf("%s: %w", s.name, err)
	}
	return nil
}
