// Package pgqueue is a jobfence.Queue in a table of PostgreSQL:
//
//	CREATE TABLE job (
//	  id       TEXT PRIMARY KEY,
//	  data     BYTEA,
//	  place    BIGINT GENERATED ALWAYS AS IDENTITY UNIQUE,
//	  due      TIMESTAMPTZ NOT NULL DEFAULT now(),
//	  attempts INTEGER NOT NULL DEFAULT 0
//	);
//	CREATE INDEX job_due ON job (due);
//
// To add a job, insert its id and data. A delivery moves the row's due time into the future, by the database's clock.
// No transaction stays open during the work, so a paused worker holds neither a row lock nor a connection.
package pgqueue

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"time"

	"lockd/fence/jobfence"
)

// pollInterval is how often Next looks at a table without a due job.
const pollInterval = 250 * time.Millisecond

// In these statements, %[1]s is the table. The number of attempts identifies a delivery.
const (
	take = `UPDATE %[1]s SET due = now() + make_interval(secs => $1), attempts = attempts + 1
		WHERE id = (SELECT id FROM %[1]s WHERE due <= now() AND due <= COALESCE($2::timestamptz, 'infinity')
			AND (attempts = 0 OR NOT $3) ORDER BY place LIMIT 1 FOR UPDATE SKIP LOCKED)
		RETURNING id, data, attempts, now()`
	postpone = `UPDATE %[1]s SET due = now() + make_interval(secs => $1) WHERE id = $2 AND attempts = $3`
	remove   = `DELETE FROM %[1]s WHERE id = $1`
	check    = `SELECT id, data, due, place, attempts FROM %[1]s LIMIT 0`
)

// Queue is a jobfence.Queue.
type Queue struct {
	db      *sql.DB
	table   string
	timeout time.Duration
	order   order
}

// Open returns the queue that is stored in table. It fails if the table or one of its columns is missing. table is
// inserted into SQL statements verbatim, so never take it from untrusted input. A job is redelivered when its worker
// has been silent for timeout.
func Open(ctx context.Context, db *sql.DB, table string, timeout time.Duration) (*Queue, error) {
	if timeout < time.Millisecond {
		return nil, fmt.Errorf("pgqueue: the timeout is %v, and must be at least 1ms", timeout)
	}
	q := &Queue{db: db, table: table, timeout: timeout}
	if err := q.execute(ctx, check); err != nil {
		return nil, fmt.Errorf("pgqueue: open the table %s: %w", table, err)
	}
	return q, nil
}

// Next implements jobfence.Queue. New jobs are delivered in the order in which they were added. They alternate with
// jobs that are due for redelivery.
func (q *Queue) Next(ctx context.Context) (jobfence.Delivery, error) {
	for {
		d, err := q.take(ctx)
		if err == nil {
			return d, nil
		}
		if isSerializationFailure(err) {
			continue // another worker has taken the job
		}
		if !errors.Is(err, sql.ErrNoRows) {
			return jobfence.Delivery{}, fmt.Errorf("pgqueue: take a job from %s: %w", q.table, err)
		}
		select {
		case <-time.After(pollInterval):
		case <-ctx.Done():
			return jobfence.Delivery{}, ctx.Err()
		}
	}
}

// take takes the next job that is due. If there is none, the error is sql.ErrNoRows.
func (q *Queue) take(ctx context.Context) (jobfence.Delivery, error) {
	d := jobfence.Delivery{Timeout: q.timeout}
	for _, s := range q.order.next() {
		var now time.Time
		row := q.db.QueryRowContext(ctx, fmt.Sprintf(take, q.table), q.timeout.Seconds(), s.dueBy, s.onlyNew)
		if err := row.Scan(&d.Job.ID, &d.Job.Data, &d.Attempt, &now); errors.Is(err, sql.ErrNoRows) {
			continue
		} else if err != nil {
			return jobfence.Delivery{}, err
		}
		q.order.found(s, d.Attempt, now)
		d.Receipt = receipt{q, d.Job.ID, d.Attempt}
		return d, nil
	}
	q.order.found(search{}, 0, time.Time{})
	return jobfence.Delivery{}, sql.ErrNoRows
}

// isSerializationFailure recognises an error that occurs if the database's default isolation level is above READ
// COMMITTED.
func isSerializationFailure(err error) bool {
	var answer interface{ SQLState() string }
	return errors.As(err, &answer) && answer.SQLState() == "40001"
}

func (q *Queue) execute(ctx context.Context, statement string, arguments ...any) error {
	_, err := q.db.ExecContext(ctx, fmt.Sprintf(statement, q.table), arguments...)
	return err
}

type receipt struct {
	queue   *Queue
	id      string
	attempt int
}

func (r receipt) Extend(ctx context.Context) error { return r.Retry(ctx, r.queue.timeout) }

// Ack counts also after a later delivery, because the result is stored.
func (r receipt) Ack(ctx context.Context) error { return r.queue.execute(ctx, remove, r.id) }

func (r receipt) Retry(ctx context.Context, delay time.Duration) error {
	return r.queue.execute(ctx, postpone, delay.Seconds(), r.id, r.attempt)
}
