package sqlfence

import (
	"database/sql"
	"errors"
	"fmt"

	"lockd/fence"
)

// ErrUnknownOutcome means that the connection was lost, or the context was canceled, during the commit. The transaction
// may or may not have been committed.
//
// To find out, call Tx again with the same token and look for the change. That transaction waits until the lost one has
// ended, so what it reads is final.
var ErrUnknownOutcome = errors.New("sqlfence: the transaction may have been committed or not")

var (
	errNoMark    = errors.New("sqlfence: the resource has no mark")
	errRepeat    = errors.New("sqlfence: the mark was created or raised in the meantime")
	errLowerMark = errors.New("sqlfence: the mark is below the token")
)

func (t transaction) stale(highest fence.Token) error {
	return &fence.StaleError{Resource: fmt.Sprint(t.resource), Token: t.token, Highest: highest}
}

func (t transaction) missing() error {
	return fmt.Errorf("sqlfence: no row of %s has the key %v: %w", t.Marks.Table, t.resource, sql.ErrNoRows)
}

func (t transaction) ambiguous(rows int64) error {
	return fmt.Errorf("sqlfence: %d rows of %s have the key %v: which one is the resource?",
		rows, t.Marks.Table, t.resource)
}

// commit returns ErrUnknownOutcome unless the database has answered.
func (d Dialect) commit(tx *sql.Tx) error {
	err := tx.Commit()
	if err == nil || errors.Is(err, sql.ErrTxDone) || d.answer(err).refusesCommit() {
		return err
	}
	return fmt.Errorf("%w: %w", ErrUnknownOutcome, err)
}

// mayRepeat reports whether a transaction has failed only because of others that ran at the same time.
func (d Dialect) mayRepeat(err error) bool {
	return errors.Is(err, errRepeat) || d.answer(err).isContention()
}
