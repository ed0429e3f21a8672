//go:build unix

package python_test

import (
	"bufio"
	"context"
	"crypto/rand"
	"database/sql"
	"errors"
	"fmt"
	"log"
	"os"
	"time"

	"lockd/client"
	"lockd/fence"
	"lockd/fence/objectfence"
	"lockd/fence/s3fence"
	"lockd/fence/s3fence/s3test"
	"lockd/fence/sqlfence"
)

const (
	workerVariable = "TRIAL_WORKER" // makes the test binary a worker
	key            = "shared"       // of the object, and of the row's mark
	lease          = time.Second
)

// adder reads a document, and writes it with one more line.
type adder func(ctx context.Context, token fence.Token, line string) error

// runWorker adds lines to the resource "object" or "row", each under its lock, and never returns. It does not look at
// its lease, so only the guard can refuse it. Like worker.py, it prints these messages:
//
//	token TOKEN    it was granted the lock
//	at MOMENT      it waits for a line on its standard input
//	OUTCOME LINE   the update is acknowledged, stale, unknown or failed
func runWorker(resource string) {
	c := must(client.New([]string{os.Getenv("LOCKD_ENDPOINTS")}))
	add := map[string]func() adder{"object": objectAdder, "row": rowAdder}[resource]()
	locks := c.Locks(client.TTL(lease))
	for {
		_ = locks.Do(context.Background(), resource, func(ctx context.Context) error { // the lock may be lost
			attempt(add, fence.Token(client.Token(ctx)))
			return nil
		})
	}
}

func attempt(add adder, token fence.Token) {
	line := rand.Text()[:12]
	fmt.Println("token", uint64(token))
	reach("locked")
	switch err := add(context.Background(), token, line+"\n"); {
	case err == nil:
		fmt.Println("acknowledged", line)
	case errors.Is(err, objectfence.ErrUnknownOutcome), errors.Is(err, sqlfence.ErrUnknownOutcome):
		fmt.Println("unknown", line)
	case errors.Is(err, fence.ErrStale):
		fmt.Println("stale", line)
	default:
		fmt.Println("failed", line)
	}
	reach("end")
}

var input = bufio.NewReader(os.Stdin)

func reach(moment string) {
	fmt.Println("at", moment)
	must(input.ReadString('\n'))
}

func objectAdder() adder {
	server := s3test.Server{
		URL: os.Getenv("AWS_ENDPOINT_URL"),
		Key: os.Getenv("AWS_ACCESS_KEY_ID"), Secret: os.Getenv("AWS_SECRET_ACCESS_KEY"),
	}
	guard := must(objectfence.Open(context.Background(), s3fence.Bucket{Client: server.Client(), Name: bucketName}))
	return func(ctx context.Context, token fence.Token, line string) error {
		return guard.Update(ctx, key, token, func(old []byte) ([]byte, error) {
			reach("read")
			return append(old, line...), nil
		})
	}
}

// rowAdder reads and writes in two transactions, so that the database alone does not prevent a lost update.
func rowAdder() adder {
	guard := sqlfence.Guard{DB: must(sql.Open("pgx", os.Getenv("DATABASE_URL"))), Dialect: sqlfence.PostgreSQL}
	return func(ctx context.Context, token fence.Token, line string) error {
		var old string
		read := func(tx *sql.Tx) error { return tx.QueryRow("SELECT body FROM shared").Scan(&old) }
		if err := guard.Tx(ctx, key, token, read); err != nil {
			return err
		}
		reach("read")
		return guard.Tx(ctx, key, token, func(tx *sql.Tx) error {
			_, err := tx.Exec("UPDATE shared SET body = $1", old+line)
			reach("uncommitted")
			return err
		})
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
