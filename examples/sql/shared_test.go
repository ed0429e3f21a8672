package main

import (
	"context"
	"database/sql"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"lockd/fence"
	"lockd/fence/sqlfence"
)

const readers = 20

// readShared has the holder of a shared lock call first in its transaction, and then read the document.
func readShared(ctx context.Context, guard sqlfence.Guard, token fence.Token, first func()) (body string, err error) {
	err = guard.ReadShared(ctx, "report", token, func(tx *sql.Tx) error {
		first()
		return tx.QueryRow("SELECT body FROM document WHERE id = 'report'").Scan(&body)
	})
	return body, err
}

func readAtOnce(ctx context.Context, t *testing.T, guard sqlfence.Guard, token fence.Token, first func()) {
	var group sync.WaitGroup
	for range readers {
		group.Go(func() {
			_, err := readShared(ctx, guard, token, first)
			assert.NoError(t, err)
		})
	}
	group.Wait()
}

// The guard's retries would hide a deadlock. So PostgreSQL is told not to resolve any, and MariaDB counts them.
func TestSharedReadersRaiseTheMarkWithoutADeadlock(t *testing.T) {
	eachGuard(t, func(t *testing.T, d database, guard sqlfence.Guard) {
		switch d.server {
		case postgres:
			guard.DB = d.open(t, "deadlock_timeout=1h")
		case mariadb:
			before := innoDBDeadlocks(t, guard.DB)
			defer func() { require.Equal(t, before, innoDBDeadlocks(t, guard.DB)) }()
		}
		guard.DB.SetMaxIdleConns(readers)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		for token := fence.Token(35); token < 40; token++ {
			readAtOnce(ctx, t, guard, token, func() {})
			require.ErrorIs(t, write(ctx, guard, token-1, "late"), fence.ErrStale)
		}
	})
}

func innoDBDeadlocks(t *testing.T, db *sql.DB) (count int) {
	require.NoError(t, db.QueryRow("SHOW GLOBAL STATUS LIKE 'Innodb_deadlocks'").Scan(new(string), &count))
	return count
}

// All readers are in their transactions at once, while the database refuses any update of a mark.
func TestSharedReadersRunTogetherAndWriteNothingAtAnEqualMark(t *testing.T) {
	eachGuard(t, func(t *testing.T, d database, guard sqlfence.Guard) {
		guard.DB.SetMaxIdleConns(readers)
		require.NoError(t, write(t.Context(), guard, 35, "text"))
		d.refuseUpdates(t, guard.DB, "fence")
		d.refuseUpdates(t, guard.DB, "document")
		_, err := read(t.Context(), guard, 35)
		require.ErrorContains(t, err, "frozen")

		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		meeting, end := context.WithCancel(ctx)
		defer end()
		var inside atomic.Int64
		readAtOnce(ctx, t, guard, 35, func() {
			if inside.Add(1) == readers {
				end()
			}
			<-meeting.Done()
		})
	})
}

func (d database) refuseUpdates(t *testing.T, db *sql.DB, table string) {
	trigger := "CREATE TRIGGER frozen_" + table + " BEFORE UPDATE ON " + table + " FOR EACH ROW "
	_, err := db.Exec(map[sqlfence.Dialect]string{
		sqlfence.PostgreSQL: "ALTER TABLE " + table + " ADD CONSTRAINT frozen CHECK (false) NOT VALID",
		sqlfence.MySQL:      trigger + "SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = 'frozen'",
		sqlfence.SQLite:     trigger + "BEGIN SELECT RAISE(ABORT, 'frozen'); END",
	}[d.dialect])
	require.NoError(t, err)
}

func TestASharedReadSeesTheLastWrite(t *testing.T) {
	eachGuard(t, func(t *testing.T, d database, guard sqlfence.Guard) {
		d.requireLastWriteSeen(t, guard, func() (string, error) { return readShared(t.Context(), guard, 35, func() {}) })
	})
}

func TestAWriterChangesNothingUnderASharedReadAndFencesTheNext(t *testing.T) {
	eachGuard(t, func(t *testing.T, d database, guard sqlfence.Guard) {
		var next sync.WaitGroup
		body, err := readShared(t.Context(), guard, 35, func() {
			next.Go(func() { assert.NoError(t, write(t.Context(), guard, 36, "next")) })
			d.awaitWaiting(t, guard.DB)
			if d.name == "SQLite,WAL" {
				next.Wait() // the writer does not wait here, and only the snapshot protects the reader
			}
		})
		next.Wait()
		require.NoError(t, err)
		require.Empty(t, body)
		_, err = readShared(t.Context(), guard, 35, t.Fail)
		require.Equal(t, &fence.StaleError{Resource: "report", Token: 35, Highest: 36}, err)
	})
}

func TestASharedReadCannotWrite(t *testing.T) {
	eachGuard(t, func(t *testing.T, _ database, guard sqlfence.Guard) {
		guard.DB.SetMaxOpenConns(1) // which must be able to write afterwards
		err := guard.ReadShared(t.Context(), "report", 35, func(tx *sql.Tx) error { return setBody(tx, "changed") })
		require.Regexp(t, "(?i)read.only", err)
		require.ErrorIs(t, write(t.Context(), guard, 34, "late"), fence.ErrStale)
		body, err := read(t.Context(), guard, 36)
		require.NoError(t, err)
		require.Empty(t, body)
	})
}

func TestASharedReadFailsIfItsTransactionHasEnded(t *testing.T) {
	each(t, func(t *testing.T, d database) {
		guard := sqlfence.Guard{DB: d.open(t, ""), Dialect: d.dialect}
		d.fill(t, guard.DB)
		assert.ErrorIs(t, guard.ReadShared(t.Context(), "report", 35, (*sql.Tx).Commit), sql.ErrTxDone)
		if d.server == nil {
			return
		}
		impatient := sqlfence.Guard{DB: d.open(t, ""), Dialect: d.dialect}
		err := impatient.ReadShared(t.Context(), "report", 35, func(tx *sql.Tx) error {
			if _, err := tx.Exec("SET " + d.server.timeout); err != nil {
				return err
			}
			return write(t.Context(), guard, 36, "next") // returns when the server has ended the idle reader
		})
		require.ErrorContains(t, err, "may have ended before the shared read")
	})
}

func TestASharedReadNeedsExactlyOneRow(t *testing.T) {
	each(t, func(t *testing.T, d database) {
		journal := sqlfence.Column{Table: "journal", Key: "number", Mark: "token"}
		guard := sqlfence.Guard{DB: d.open(t, ""), Dialect: d.dialect, Marks: journal}
		d.fill(t, guard.DB)
		require.ErrorIs(t, guard.ReadShared(t.Context(), 1, 35, nil), sql.ErrNoRows)
		_, err := guard.DB.Exec("INSERT INTO journal VALUES (1, 0), (1, 0)")
		require.NoError(t, err)
		require.ErrorContains(t, guard.ReadShared(t.Context(), 1, 35, nil), "2 rows")
	})
}
