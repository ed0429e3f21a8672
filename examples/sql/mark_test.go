package main

import (
	"database/sql"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"lockd/fence"
	"lockd/fence/sqlfence"
)

// execute has a holder run statements in one transaction.
func execute(t *testing.T, guard sqlfence.Guard, token fence.Token, statements ...string) error {
	return guard.Tx(t.Context(), "report", token, func(tx *sql.Tx) error {
		for _, statement := range statements {
			if _, err := tx.Exec(statement); err != nil {
				return err
			}
		}
		return nil
	})
}

func TestAReplacedRowKeepsItsMark(t *testing.T) {
	eachGuard(t, func(t *testing.T, d database, guard sqlfence.Guard) {
		const row = " INTO document (id, body) VALUES ('report', 'replaced')"
		ways := [][]string{{"DELETE FROM document", "INSERT" + row}, {"UPDATE document SET body = 'replaced', fence = 1"}}
		if d.dialect != sqlfence.PostgreSQL {
			ways = append(ways, []string{"REPLACE" + row})
		}
		for i, statements := range ways {
			token := fence.Token(35 + i)
			require.NoError(t, execute(t, guard, token, statements...))
			require.ErrorIs(t, write(t.Context(), guard, token-1, "late"), fence.ErrStale, statements)
			body, err := read(t.Context(), guard, token)
			require.NoError(t, err)
			require.Equal(t, "replaced", body)
		}
	})
}

func TestAnOperationThatLosesTheMarkIsRolledBack(t *testing.T) {
	eachGuard(t, func(t *testing.T, _ database, guard sqlfence.Guard) {
		if guard.Marks != documents {
			t.Skip("the operation has no business in the table of marks")
		}
		faults := map[string]string{"DELETE FROM document": "deleted", "UPDATE document SET fence = 99": "from 35 to 99"}
		require.NoError(t, write(t.Context(), guard, 35, "kept"))
		for statement, cause := range faults {
			require.ErrorContains(t, execute(t, guard, 35, "UPDATE document SET body = 'lost'", statement), cause)
			require.ErrorIs(t, write(t.Context(), guard, 34, "late"), fence.ErrStale)
			body, err := read(t.Context(), guard, 35)
			require.NoError(t, err)
			require.Equal(t, "kept", body)
		}
	})
}

// The messages of a violated constraint quote the data or the constraint.
func TestAnErrorThatQuotesAnotherIsNotRepeated(t *testing.T) {
	each(t, func(t *testing.T, d database) {
		guard := sqlfence.Guard{DB: d.open(t, ""), Dialect: d.dialect}
		d.fill(t, guard.DB)
		const text = "Error 1020 (40001): database is locked (5)"
		failing := map[sqlfence.Dialect]string{
			sqlfence.PostgreSQL: "SELECT '%s'::integer",
			sqlfence.MySQL:      "INSERT INTO document (id, body) VALUES ('%[1]s', ''), ('%[1]s', '')",
			sqlfence.SQLite:     `SELECT * FROM "%s"`,
		}
		runs := 0
		err := guard.Tx(t.Context(), "report", 34, func(tx *sql.Tx) error {
			runs++
			require.Equal(t, 1, runs)
			_, err := tx.Exec(fmt.Sprintf(failing[d.dialect], text))
			return err
		})
		require.ErrorContains(t, err, text)
	})
}

func TestACommitThatAConstraintRefusesHasAKnownOutcome(t *testing.T) {
	each(t, func(t *testing.T, d database) {
		if d.dialect == sqlfence.MySQL {
			t.Skip("it defers no constraints")
		}
		options := map[sqlfence.Dialect]string{sqlfence.SQLite: "_pragma=foreign_keys(on)"}
		guard := sqlfence.Guard{DB: d.open(t, options[d.dialect]), Dialect: d.dialect}
		d.fill(t, guard.DB)
		_, err := guard.DB.Exec("CREATE TABLE note (id VARCHAR(100) REFERENCES document DEFERRABLE INITIALLY DEFERRED)")
		require.NoError(t, err)
		err = execute(t, guard, 34, "INSERT INTO note VALUES ('missing')")
		require.Error(t, err)
		require.NotErrorIs(t, err, sqlfence.ErrUnknownOutcome)
		require.NoError(t, execute(t, guard, 34, "DROP TABLE note"))
	})
}

func TestNoMarkIsCreatedInAnEngineWithoutTransactions(t *testing.T) {
	each(t, func(t *testing.T, d database) {
		if d.dialect != sqlfence.MySQL {
			t.Skip("all tables have transactions")
		}
		guard := sqlfence.Guard{DB: d.open(t, ""), Dialect: d.dialect}
		d.fill(t, guard.DB)
		for _, engine := range []string{"MyISAM", "Aria", "MEMORY"} {
			if engine == "Aria" && d.server != mariadb {
				continue
			}
			_, err := guard.DB.Exec("ALTER TABLE fence ENGINE=" + engine)
			require.NoError(t, err)
			require.ErrorContains(t, execute(t, guard, 35), "has the engine "+engine)
		}
	})
}
