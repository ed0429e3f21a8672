package jobfence

import (
	"context"
	"database/sql"

	"lockd/client"
	"lockd/fence"
	"lockd/fence/objectfence"
	"lockd/fence/sqlfence"
)

// Handler creates the result of a job unless the result already exists. It returns nil only if it has stored or seen
// the result. ctx is the context of the job's lock: it carries the token, and is canceled when the lock is lost.
type Handler func(ctx context.Context, job Job) error

// Objects returns a handler that stores the result of work as a document whose key is the job's ID. It calls work only
// if there is no such document. Read a result with the guard's Peek.
func Objects(guard *objectfence.Guard, work func(context.Context, Job) ([]byte, error)) Handler {
	return func(ctx context.Context, job Job) error {
		// A result never changes, so seeing it needs no token. Read would upload it again to raise its mark.
		if result, err := guard.Peek(ctx, job.ID); err != nil || result != nil {
			return err
		}
		object, err := guard.Read(ctx, job.ID, token(ctx))
		if err != nil || object.Document() != nil {
			return err
		}
		result, err := work(ctx, job)
		if err != nil {
			return err
		}
		return object.Write(ctx, result)
	}
}

// Rows stores results in a SQL database. The job's ID is the name of its mark. All fields are required.
type Rows[Result any] struct {
	Guard sqlfence.Guard

	// Exists reports whether the result of the job is stored.
	Exists func(context.Context, *sql.Tx, Job) (bool, error)
	// Work computes the result. No transaction is open meanwhile.
	Work func(context.Context, Job) (Result, error)
	// Store writes the result, so that Exists finds it. It may be called several times, but is committed once.
	Store func(context.Context, *sql.Tx, Job, Result) error
}

// Handle is the Handler that computes the result of job and stores it, unless it already exists.
func (r Rows[Result]) Handle(ctx context.Context, job Job) error {
	exists := false
	err := r.Guard.Tx(ctx, job.ID, token(ctx), func(tx *sql.Tx) (err error) {
		exists, err = r.Exists(ctx, tx, job)
		return err
	})
	if err != nil || exists {
		return err
	}
	result, err := r.Work(ctx, job)
	if err != nil {
		return err
	}
	// The result is still absent, or the guard refuses: an earlier holder can't write, and a later one raises the mark.
	return r.Guard.Tx(ctx, job.ID, token(ctx), func(tx *sql.Tx) error { return r.Store(ctx, tx, job, result) })
}

func token(ctx context.Context) fence.Token { return fence.Token(client.Token(ctx)) }
