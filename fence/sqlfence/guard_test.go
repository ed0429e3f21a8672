package sqlfence

import (
	"cmp"
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"io"
	"math"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"lockd/fence"
)

// database accepts every statement. Its commits fail with the errors that it is given, one after the other.
type database struct {
	commits   []error
	rollbacks int
}

func (d *database) guard(t *testing.T) Guard {
	db := sql.OpenDB(d)
	t.Cleanup(func() { db.Close() })
	return Guard{DB: db, Dialect: PostgreSQL}
}

func (d *database) Connect(context.Context) (driver.Conn, error) { return d, nil }
func (d *database) Driver() driver.Driver                        { return nil }
func (d *database) Prepare(string) (driver.Stmt, error)          { return nil, errors.ErrUnsupported }
func (d *database) Close() error                                 { return nil }
func (d *database) Begin() (driver.Tx, error)                    { return d, nil }

func (d *database) ExecContext(context.Context, string, []driver.NamedValue) (driver.Result, error) {
	return driver.RowsAffected(1), nil
}

func (d *database) Commit() error {
	if len(d.commits) == 0 {
		return nil
	}
	err := d.commits[0]
	d.commits = d.commits[1:]
	return err
}

func (d *database) Rollback() error {
	d.rollbacks++
	return nil
}

// state is an error of PostgreSQL's drivers.
type state string

func (a state) Error() string    { return "SQLSTATE " + string(a) }
func (a state) SQLState() string { return string(a) }

func TestCommits(t *testing.T) {
	lost := errors.New("Error 1180 (HY000): Got error 5 during COMMIT")
	failedInPq := errors.New("pq: could not complete operation in a failed transaction")
	failed := errors.New("commit unexpectedly resulted in rollback")
	for _, test := range []struct {
		name    string
		dialect Dialect
		commits []error
		runs    int
		err     error
		unknown bool
	}{
		{name: "done", runs: 1},
		{name: "serialization failure", commits: []error{state("40001")}, runs: 2},
		{name: "deadlocks", dialect: MySQL, commits: []error{state("40P01"), errors.New("Error 1213 (40001): Deadlock found")}, runs: 3},
		{name: "snapshot", dialect: MySQL, commits: []error{errors.New("Error 1020 (HY000): Record has changed since last read")}, runs: 2},
		{name: "SQLite is busy", dialect: SQLite, commits: []error{errors.New("database is locked (5) (SQLITE_BUSY)")}, runs: 2},
		{name: "constraint", commits: []error{state("23505")}, runs: 1, err: state("23505")},
		{name: "an earlier statement had failed", commits: []error{failed}, runs: 1, err: failed},
		{name: "the same with lib/pq", commits: []error{failedInPq}, runs: 1, err: failedInPq},
		{name: "lost connection", commits: []error{io.ErrUnexpectedEOF}, runs: 1, err: io.ErrUnexpectedEOF, unknown: true},
		{name: "lost after a failure", commits: []error{state("40001"), io.EOF}, runs: 2, err: io.EOF, unknown: true},
		{name: "shutdown", commits: []error{state("57P01")}, runs: 1, err: state("57P01"), unknown: true},
		{name: "completion unknown", commits: []error{state("40003")}, runs: 1, err: state("40003"), unknown: true},
		{name: "error while committing", dialect: MySQL, commits: []error{lost}, runs: 1, err: lost, unknown: true},
	} {
		t.Run(test.name, func(t *testing.T) {
			var runs int
			guard := (&database{commits: test.commits}).guard(t)
			guard.Dialect = cmp.Or(test.dialect, PostgreSQL)
			err := guard.Tx(t.Context(), "report", 34, func(*sql.Tx) error {
				runs++
				return nil
			})
			require.ErrorIs(t, err, test.err)
			require.Equal(t, test.unknown, errors.Is(err, ErrUnknownOutcome))
			require.Equal(t, test.runs, runs)
		})
	}
}

func TestAFailedOperationIsRolledBack(t *testing.T) {
	d := &database{}
	guard := d.guard(t)
	failure := errors.New("no")
	require.Equal(t, failure, guard.Tx(t.Context(), "report", 34, func(*sql.Tx) error { return failure }))
	require.Equal(t, 1, d.rollbacks)
	require.Panics(t, func() { _ = guard.Tx(t.Context(), "report", 34, func(*sql.Tx) error { panic("no") }) })
	require.Equal(t, 2, d.rollbacks)
}

func TestOnlyTheWordsOfTheDialectsDriverStandForACode(t *testing.T) {
	for text, repeatedIn := range map[string]Dialect{
		"the database is locked for the audit":             "",
		"Error 1020 of the warehouse":                      "",
		"debit: Error 1213 (40001): Deadlock found":        MySQL,
		"debit: database is locked (5) (SQLITE_BUSY)":      SQLite,
		"debit: ERROR: deadlock detected (SQLSTATE 40P01)": PostgreSQL,
		"debit: database is locked":                        SQLite,
	} {
		for _, dialect := range []Dialect{PostgreSQL, MySQL, SQLite} {
			require.Equal(t, dialect == repeatedIn, dialect.mayRepeat(errors.New(text)), "%s in %s", text, dialect)
			require.False(t, dialect.mayRepeat(fmt.Errorf("%w: %s", state("23505"), text)), "the code counts")
		}
	}
}

func TestACanceledStatementReportsTheEndOfTheContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	require.ErrorIs(t, (&database{}).guard(t).Tx(ctx, "report", 34, func(*sql.Tx) error {
		cancel()
		return state(postgresCanceled)
	}), context.Canceled)
}

func TestRepetitionsEndWithTheContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		d := &database{}
		guard := d.guard(t)
		runs := 0
		err := guard.Tx(ctx, "report", 34, func(*sql.Tx) error {
			runs++
			return fmt.Errorf("query: %w", state("40001"))
		})
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.ErrorIs(t, err, state("40001"))
		require.Less(t, runs, 3000)
		require.NoError(t, guard.DB.Close())
	})
}

func TestNothingRunsWithoutATokenOrADialect(t *testing.T) {
	guard := (&database{}).guard(t)
	operation := func(*sql.Tx) error { panic("it ran") }
	require.ErrorIs(t, guard.Tx(t.Context(), "report", 0, operation), fence.ErrNoToken)
	require.ErrorContains(t, guard.Tx(t.Context(), "report", math.MaxInt64+1, operation), "BIGINT")
	guard.Dialect = "Oracle"
	require.ErrorContains(t, guard.Tx(t.Context(), "report", 34, operation), `"Oracle"`)
}
