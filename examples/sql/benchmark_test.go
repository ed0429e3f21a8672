package main

import (
	"crypto/rand"
	"database/sql"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"lockd/fence/sqlfence"
)

// BenchmarkWrite compares transactions that change a document: without a guard, with the mark in a column of the
// document, and with the mark in a table. They take turns, so that other load on the machine meets all. It reports
// medians in microseconds, without the time spent in fsync.
func BenchmarkWrite(b *testing.B) {
	for _, d := range databases {
		b.Run(d.name, func(b *testing.B) {
			db := d.open(b, "")
			d.fill(b, db)
			change := func(tx *sql.Tx) error { return setBody(tx, rand.Text()) }
			guarded := func(marks sqlfence.Column) func() error {
				guard := sqlfence.Guard{DB: db, Dialect: d.dialect, Marks: marks}
				return func() error { return guard.Tx(b.Context(), "report", 34, change) }
			}
			kinds := []string{"plain-µs", "column-µs", "table-µs"}
			writes := []func() error{func() error { return unguarded(db, change) }, guarded(documents), guarded(sqlfence.Column{})}
			took := make([][]time.Duration, len(writes))
			for b.Loop() {
				for i, write := range writes {
					start := time.Now()
					require.NoError(b, write())
					took[i] = append(took[i], time.Since(start))
				}
			}
			for i, times := range took {
				slices.Sort(times)
				b.ReportMetric(float64(times[len(times)/2].Microseconds()), kinds[i])
			}
			b.ReportMetric(0, "ns/op") // says nothing here
		})
	}
}

func unguarded(db *sql.DB, change func(*sql.Tx) error) error {
	tx, err := db.Begin()
	if err != nil {
		return err
	}
	defer tx.Rollback()
	if err := change(tx); err != nil {
		return err
	}
	return tx.Commit()
}
