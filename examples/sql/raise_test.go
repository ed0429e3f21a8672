package main

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"lockd/fence"
	"lockd/fence/sqlfence"
)

// A double can't tell these tokens apart.
const earlier, later fence.Token = 1<<62 + 1, 1<<62 + 2

func begin(t *testing.T, guard sqlfence.Guard, statements ...string) *sql.Tx {
	tx, err := guard.DB.BeginTx(context.Background(), &sql.TxOptions{Isolation: guard.Isolation})
	require.NoError(t, err)
	t.Cleanup(func() { _ = tx.Rollback() })
	for _, statement := range statements {
		_, err := tx.Exec(statement)
		require.NoError(t, err, statement)
	}
	return tx
}

func raiseAndCommit(ctx context.Context, guard sqlfence.Guard, tx *sql.Tx, token fence.Token) error {
	guard.DB = nil // RaiseMark must take no second connection
	if err := guard.RaiseMark(ctx, tx, "report", token); err != nil {
		return err // tx is rolled back
	}
	return tx.Commit()
}

// eachServer runs a test on new tables of each database that locks rows, at its default isolation level.
func eachServer(t *testing.T, test func(*testing.T, database, sqlfence.Guard)) {
	for _, d := range databases {
		if d.server != nil && d.options == "" {
			t.Run(d.name, func(t *testing.T) { test(t, d, d.newGuard(t)) })
		}
	}
}

func (d database) newGuard(t *testing.T) sqlfence.Guard {
	db := d.open(t, "")
	d.fill(t, db)
	return sqlfence.Guard{DB: db, Dialect: d.dialect}
}

const addEntry = "INSERT INTO journal VALUES (1, 1)"

// requireNoCommit goes on like a caller that has swallowed an error.
func requireNoCommit(t *testing.T, guard sqlfence.Guard, tx *sql.Tx) {
	for _, statement := range []string{"ROLLBACK TO SAVEPOINT mine", addEntry} {
		_, err := tx.Exec(statement)
		require.ErrorIs(t, err, sql.ErrTxDone)
	}
	require.ErrorIs(t, tx.Commit(), sql.ErrTxDone)
	var entries int
	require.NoError(t, guard.DB.QueryRow("SELECT count(*) FROM journal").Scan(&entries))
	require.Zero(t, entries)
}

func TestRaiseMarkIsCalledAsOnThePage(t *testing.T) {
	page, err := os.ReadFile("../../docs/use/sql.md")
	require.NoError(t, err)
	source, err := os.ReadFile("raise_test.go")
	require.NoError(t, err)
	_, section, _ := strings.Cut(string(page), "## In a transaction of your own")
	_, block, found := strings.Cut(section, "```go\n")
	require.True(t, found)
	block, _, _ = strings.Cut(block, "\n```")
	require.Contains(t, string(source), strings.ReplaceAll(block, "\n", "\n\t"))
}

func TestRaiseMarkIsRefusedOutsideATransaction(t *testing.T) {
	each(t, func(t *testing.T, d database) {
		guard := d.newGuard(t)
		for _, tx := range []*sql.Tx{nil, begin(t, guard, "COMMIT")} {
			require.ErrorContains(t, guard.RaiseMark(t.Context(), tx, "report", later), "outside a transaction")
		}
		tx := begin(t, guard)
		require.NoError(t, raiseAndCommit(t.Context(), guard, tx, earlier))
		require.ErrorIs(t, guard.RaiseMark(t.Context(), tx, "report", later), sql.ErrTxDone)
	})
}

func TestRaiseMarkLetsNoStaleHolderCommit(t *testing.T) {
	eachGuard(t, func(t *testing.T, _ database, guard sqlfence.Guard) {
		for _, token := range []fence.Token{earlier, later, later} {
			require.NoError(t, raiseAndCommit(t.Context(), guard, begin(t, guard), token))
		}
		tx := begin(t, guard, addEntry, "SAVEPOINT mine")
		err := guard.RaiseMark(t.Context(), tx, "report", earlier)
		require.Equal(t, &fence.StaleError{Resource: "report", Token: earlier, Highest: later}, err)
		requireNoCommit(t, guard, tx)
	})
}

func TestRaiseMarkLetsNothingCommitAfterBadArguments(t *testing.T) {
	each(t, func(t *testing.T, d database) {
		guard := d.newGuard(t)
		guard.Marks = documents
		for token, expected := range map[fence.Token]error{0: fence.ErrNoToken, later: sql.ErrNoRows} {
			tx := begin(t, guard, addEntry, "SAVEPOINT mine")
			require.ErrorIs(t, guard.RaiseMark(t.Context(), tx, "missing", token), expected)
			requireNoCommit(t, guard, tx)
		}
	})
}

func TestRaiseMarkWaitsForAStoppedHolder(t *testing.T) {
	impatient := map[sqlfence.Dialect]string{
		sqlfence.PostgreSQL: "SET LOCAL lock_timeout = 50",
		sqlfence.MySQL:      "SET innodb_lock_wait_timeout = 1",
		sqlfence.SQLite:     "PRAGMA busy_timeout = 50",
	}
	each(t, func(t *testing.T, d database) {
		guard := d.newGuard(t)
		require.NoError(t, write(t.Context(), guard, earlier, "an equal mark is locked too"))
		stopped, next := begin(t, guard), begin(t, guard, impatient[d.dialect], "SAVEPOINT mine")
		require.NoError(t, guard.RaiseMark(t.Context(), stopped, "report", earlier))
		require.Regexp(t, "timeout|locked", guard.RaiseMark(t.Context(), next, "report", later))
		requireNoCommit(t, guard, next)
		require.NoError(t, stopped.Rollback())
		require.NoError(t, raiseAndCommit(t.Context(), guard, begin(t, guard), later))
	})
}

func TestRaiseMarkOrdersFirstHolders(t *testing.T) {
	each(t, func(t *testing.T, d database) {
		if d.name == "SQLite" {
			d.options += "&_pragma=busy_timeout(5000)" // RaiseMark does not retry
		}
		for _, tokens := range [][2]fence.Token{{earlier, later}, {later, earlier}} {
			guard := d.newGuard(t)
			first, second, result := begin(t, guard), begin(t, guard), make(chan error, 1)
			require.NoError(t, guard.RaiseMark(t.Context(), first, "report", tokens[0]))
			go func() { result <- raiseAndCommit(t.Context(), guard, second, tokens[1]) }()
			d.awaitWaiting(t, guard.DB)
			require.NoError(t, first.Commit())
			if tokens[1] == later {
				require.NoError(t, <-result)
			} else {
				require.ErrorIs(t, <-result, fence.ErrStale)
			}
		}
	})
}

func TestRaiseMarkOfFirstHoldersIsNoDeadlock(t *testing.T) {
	eachServer(t, func(t *testing.T, _ database, guard sqlfence.Guard) {
		for resource := range 50 {
			results := make(chan error, 2)
			for _, tx := range []*sql.Tx{begin(t, guard), begin(t, guard)} {
				go func() {
					results <- errors.Join(guard.RaiseMark(t.Context(), tx, fmt.Sprint(resource), later), tx.Commit())
				}()
			}
			require.NoError(t, errors.Join(<-results, <-results))
		}
	})
}

func TestRaiseMarkAfterARead(t *testing.T) {
	const query = "SELECT body FROM document"
	eachServer(t, func(t *testing.T, d database, guard sqlfence.Guard) {
		tx, stale := begin(t, guard, query), begin(t, guard, query)
		require.NoError(t, write(t.Context(), guard, earlier, "new"))
		require.ErrorIs(t, guard.RaiseMark(t.Context(), stale, "report", earlier-1), fence.ErrStale)
		require.NoError(t, guard.RaiseMark(t.Context(), tx, "report", later))
		var plain, locked string
		require.NoError(t, tx.QueryRow(query).Scan(&plain))
		require.NoError(t, tx.QueryRow(query+" FOR UPDATE").Scan(&locked))
		require.Equal(t, d.dialect == sqlfence.MySQL, plain == "", "only MySQL keeps the old snapshot")
		require.Equal(t, "new", locked)
	})
	t.Run("SQLite refuses an old snapshot", func(t *testing.T) {
		guard := database{dialect: sqlfence.SQLite, options: "_pragma=journal_mode(WAL)"}.newGuard(t)
		tx := begin(t, guard, query)
		require.NoError(t, write(t.Context(), guard, earlier, "new"))
		require.ErrorContains(t, guard.RaiseMark(t.Context(), tx, "report", later), "locked")
	})
}

// In MySQL a plain read would begin the snapshot, which would then lack the writes of the holder that was waited for.
func TestRaiseMarkBeginsNoSnapshotBeforeItWaits(t *testing.T) {
	eachServer(t, func(t *testing.T, d database, guard sqlfence.Guard) {
		first, second, result := begin(t, guard, addEntry), begin(t, guard), make(chan error, 1)
		require.NoError(t, guard.RaiseMark(t.Context(), first, "report", earlier))
		go func() { result <- guard.RaiseMark(t.Context(), second, "report", later) }()
		d.awaitWaiting(t, guard.DB)
		require.NoError(t, errors.Join(first.Commit(), <-result))
		var entries int
		require.NoError(t, second.QueryRow("SELECT count(*) FROM journal").Scan(&entries))
		require.Equal(t, 1, entries)
	})
}

// This is why a read after the call needs no FOR UPDATE in PostgreSQL, even if the transaction keeps one snapshot.
func TestRaiseMarkRefusesAnOldSnapshotOfPostgreSQL(t *testing.T) {
	guard := database{dialect: sqlfence.PostgreSQL, server: postgres}.newGuard(t)
	guard.Isolation = sql.LevelRepeatableRead
	for _, mark := range []string{"new", "equal"} {
		tx := begin(t, guard, "SELECT body FROM document", "SAVEPOINT mine")
		require.NoError(t, raiseAndCommit(t.Context(), guard, begin(t, guard), earlier))
		require.ErrorContains(t, guard.RaiseMark(t.Context(), tx, "report", later), "40001", "the mark was %s", mark)
		requireNoCommit(t, guard, tx)
	}
}

func TestRaiseMarkIsUndoneWithItsSavepoint(t *testing.T) {
	each(t, func(t *testing.T, d database) {
		guard := d.newGuard(t)
		tx := begin(t, guard, "SAVEPOINT mine")
		require.NoError(t, guard.RaiseMark(t.Context(), tx, "report", later))
		_, err := tx.Exec("ROLLBACK TO SAVEPOINT mine")
		require.NoError(t, errors.Join(err, tx.Commit()))
		require.NoError(t, write(t.Context(), guard, earlier, "accepted"))
	})
}

func TestRaiseMarkKeepsRefusingMyISAM(t *testing.T) {
	guard := database{dialect: sqlfence.MySQL, server: mariadb}.newGuard(t)
	_, err := guard.DB.Exec("ALTER TABLE fence ENGINE=MyISAM")
	require.NoError(t, err)
	for range 2 {
		require.ErrorContains(t, guard.RaiseMark(t.Context(), begin(t, guard), "report", later), "ENGINE=InnoDB")
		require.ErrorContains(t, write(t.Context(), guard, later, "unguarded"), "ENGINE=InnoDB")
	}
}
