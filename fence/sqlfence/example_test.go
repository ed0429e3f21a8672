package sqlfence_test

import (
	"context"
	"database/sql"
	"errors"
	"log"

	"lockd/client"
	"lockd/fence"
	"lockd/fence/sqlfence"
)

var (
	ctx  = context.Background()
	c    *client.Client
	db   *sql.DB
	body string
)

func ExampleGuard_Tx() {
	guard := sqlfence.Guard{DB: db, Dialect: sqlfence.PostgreSQL} // or MySQL, also for MariaDB, or SQLite

	err := c.Do(ctx, "report", func(ctx context.Context) error {
		return guard.Tx(ctx, "report", fence.Token(client.Token(ctx)), func(tx *sql.Tx) error {
			_, err := tx.ExecContext(ctx, "UPDATE document SET body = $1 WHERE id = 'report'", body)
			return err
		})
	})
	if err != nil && !errors.Is(err, client.ErrLostAfterWork) { // then it was committed
		log.Print(err) // fence.ErrStale: a later holder was here
	}
}

// The mark of a document is in its column fence.
func ExampleColumn() {
	documents := sqlfence.Column{Table: "document", Key: "id", Mark: "fence"} // fence BIGINT NOT NULL DEFAULT 0
	guard := sqlfence.Guard{DB: db, Dialect: sqlfence.PostgreSQL, Marks: documents}

	err := guard.Tx(ctx, "report", 34, func(tx *sql.Tx) error {
		return tx.QueryRowContext(ctx, "SELECT body FROM document WHERE id = 'report'").Scan(&body)
	})
	if err != nil {
		log.Print(err)
	}
}
