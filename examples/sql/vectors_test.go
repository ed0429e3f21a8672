package main

import (
	"database/sql"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"lockd/fence"
	"lockd/fence/sqlfence"
	"lockd/internal/harness/marktest"
)

func TestVectors(t *testing.T) {
	eachGuard(t, func(t *testing.T, _ database, guard sqlfence.Guard) {
		for _, sequence := range marktest.Load(t).Sequences {
			_, err := guard.DB.Exec(fmt.Sprintf("INSERT INTO document (id, body) VALUES ('%s', '')", sequence.Name))
			require.NoError(t, err)
		}
		marktest.RunSequences(t, func(resource string, step marktest.Step) error {
			return guard.Tx(t.Context(), resource, step.Token, func(*sql.Tx) error { return nil })
		})
	})
}

// A worker that has only the statements of docs/marks.md takes turns with the guard.
func TestVectorsWithTheStatementsOfThePage(t *testing.T) {
	each(t, func(t *testing.T, d database) {
		guard := sqlfence.Guard{DB: d.open(t, ""), Dialect: d.dialect}
		for turn := range 2 {
			d.fill(t, guard.DB)
			marktest.RunSequences(t, func(resource string, step marktest.Step) error {
				if turn++; turn%2 == 0 {
					return guard.Tx(t.Context(), resource, step.Token, func(*sql.Tx) error { return nil })
				}
				return followPage(t, guard.DB, d.dialect, resource, step.Token)
			})
		}
	})
}

func followPage(t *testing.T, db *sql.DB, dialect sqlfence.Dialect, resource string, token fence.Token) error {
	page, err := os.ReadFile("../../docs/marks.md")
	require.NoError(t, err)
	statement := func(verb string) string {
		found := regexp.MustCompile(fmt.Sprintf(`(?m)^(%s .*);($| +--.*%s)`, verb, dialect)).FindSubmatch(page)
		require.NotNil(t, found, verb)
		return strings.NewReplacer("$name", "'"+resource+"'", "$token", fmt.Sprint(token)).Replace(string(found[1]))
	}
	_, err = db.Exec(statement("INSERT"))
	require.NoError(t, err)
	tx, err := db.Begin()
	require.NoError(t, err)
	defer tx.Rollback()
	_, err = tx.Exec(statement("UPDATE"))
	require.NoError(t, err)
	var mark fence.Token
	require.NoError(t, tx.QueryRow(statement("SELECT")).Scan(&mark))
	if mark != token {
		return &fence.StaleError{Resource: resource, Token: token, Highest: mark}
	}
	return tx.Commit()
}
