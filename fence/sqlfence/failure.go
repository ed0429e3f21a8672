package sqlfence

import (
	"database/sql"
	"errors"
	"fmt"
)

// ErrUnknownOutcome means that the connection was lost, or the context was canceled, during the commit. The transaction
// may or may not have been committed.
//
// To find out, call Tx again with the same token and look for the change. That transaction waits until the lost one has
// ended, so what it reads is final.
var ErrUnknownOutcome = errors.New("sqlfence: the transaction may have been committed or not")

var (
	errNoMark = errors.New("sqlfence: the resource has no mark")
	errRepeat = errors.New("sqlfence: the mark was created in the meantime")
)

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
