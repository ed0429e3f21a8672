//go:build unix

package recipes_test

import (
	"database/sql"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	_ "github.com/go-sql-driver/mysql"
	_ "github.com/jackc/pgx/v5/stdlib"
	"github.com/stretchr/testify/require"

	"lockd/internal/harness/fixture"
)

const patience = 10 * time.Minute

type server struct {
	*fixture.Database
	scheme, user string
	source       string // of Go's driver, with the address and the name of a database
	blocked      string // counts the statements that wait for a row
}

var (
	postgres = &server{
		Database: fixture.PostgreSQL, scheme: "postgresql", user: "postgres", source: "postgres://postgres@%s/%s",
		blocked: "SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock'",
	}
	mysql = &server{
		Database: fixture.MySQL, scheme: "mysql", user: "root", source: "root@tcp(%s)/%s",
		blocked: "SELECT count(*) FROM performance_schema.data_locks " +
			"WHERE object_schema = DATABASE() AND lock_status = 'WAITING'",
	}
)

// execute runs statements in a database, and leaves it open until the test ends.
func (s *server) execute(t *testing.T, source string, statements ...string) *sql.DB {
	database, err := sql.Open(s.Driver, source)
	require.NoError(t, err)
	t.Cleanup(func() { database.Close() })
	for _, statement := range statements {
		_, err := database.Exec(statement)
		require.NoError(t, err)
	}
	return database
}

// A depositor runs its recipe once for each line of input, and answers "deposited", "stale" or "rolled back". If the
// line names a moment, it prints "reached" there, and waits for another line.
type depositor struct {
	*fixture.Child
	input io.Writer
}

// A bank is a database with one account, and the processes that pay into it.
type bank struct {
	t          *testing.T
	server     *server
	database   *sql.DB
	depositors []depositor
	deposited  int
}

var accounts atomic.Int32 // the banks share a cluster, so their locks need different names

func openBank(t *testing.T, r recipe, arguments []string, lockd string) *bank {
	s, account := r.server, fmt.Sprint(accounts.Add(1))
	address, name := s.Address(t), "bank"+account
	s.execute(t, s.Source(address), "CREATE DATABASE "+name)
	b := &bank{t: t, server: s}
	b.database = s.execute(t, fmt.Sprintf(s.source, address, name),
		"CREATE TABLE fence (name VARCHAR(255) PRIMARY KEY, token BIGINT NOT NULL)",
		"CREATE TABLE account (id INT PRIMARY KEY, balance BIGINT NOT NULL)",
		"INSERT INTO account VALUES ("+account+", 0)")
	url := fmt.Sprintf("%s://%s@%s/%s", strings.TrimSuffix(s.scheme+"+"+r.driver, "+"), s.user, address, name)
	for range 3 {
		command := exec.Command(arguments[0], append(arguments[1:], account)...)
		command.Env = environment("LOCKD_URLS="+lockd, "DATABASE_URL="+url)
		input, err := command.StdinPipe()
		require.NoError(t, err)
		b.depositors = append(b.depositors, depositor{fixture.StartChild(t, command, patience), input})
	}
	return b
}

func environment(variables ...string) []string {
	return append(variables, "PATH="+os.Getenv("PATH"), "PYTHONPATH=../../../clients/python", "PYTHONDONTWRITEBYTECODE=1")
}

// depositUpTo lets the depositors compete until they have reported that many deposits.
func (b *bank) depositUpTo(total int) {
	for b.deposited < total {
		active := b.depositors[:min(len(b.depositors), total-b.deposited)]
		for _, d := range active {
			b.tell(d, "")
		}
		for _, d := range active {
			b.outcome(d)
		}
	}
}

// stopHolder stops a holder at a moment until its successor has committed or waits for a row. Either shows that the
// lock has passed on. It returns the outcome of the holder.
func (b *bank) stopHolder(moment string) string {
	holder, successor := b.depositors[0], b.depositors[1]
	b.tell(holder, moment)
	require.Equal(b.t, "reached", holder.Line())
	holder.Send(syscall.SIGSTOP)
	before := b.balance()
	b.tell(successor, "")
	for tick, deadline := time.Tick(200*time.Millisecond), time.Now().Add(time.Minute); ; {
		require.True(b.t, (<-tick).Before(deadline), "the successor is stuck: %s", &successor.Errors)
		if b.balance() != before || b.number(b.server.blocked) > 0 {
			break
		}
	}
	holder.Send(syscall.SIGCONT)
	b.tell(holder, "")
	b.outcome(successor)
	return b.outcome(holder)
}

func (b *bank) tell(d depositor, line string) {
	_, err := fmt.Fprintln(d.input, line)
	require.NoError(b.t, err, "%s", &d.Errors)
}

func (b *bank) outcome(d depositor) string {
	outcome := d.Line()
	if outcome == "deposited" {
		b.deposited++
	}
	return outcome
}

func (b *bank) balance() int { return b.number("SELECT balance FROM account") }

func (b *bank) number(query string) (n int) {
	require.NoError(b.t, b.database.QueryRow(query).Scan(&n))
	return n
}
