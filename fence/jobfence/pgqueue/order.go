package pgqueue

import (
	"database/sql"
	"sync"
	"time"
)

// search says among which due jobs the oldest is to be taken. The zero value allows all.
type search struct {
	onlyNew bool         // only jobs that were never delivered
	dueBy   sql.NullTime // only jobs that were due by then
}

// order decides which job is next. Jobs that were delivered before go first, so that the job of a dead worker does not
// wait behind all that were added since. But they take turns with new jobs, so that those which keep failing starve
// nobody. Nor do they starve each other: each round delivers the retries that were due when it began.
type order struct {
	mutex     sync.Mutex
	newIsNext bool
	round     sql.NullTime // when it began, by the database's clock
}

// next returns the searches to try, one after the other.
func (o *order) next() (searches []search) {
	o.mutex.Lock()
	defer o.mutex.Unlock()
	if o.newIsNext {
		searches = append(searches, search{onlyNew: true})
	}
	if o.round.Valid {
		searches = append(searches, search{dueBy: o.round})
	}
	o.newIsNext = false
	return append(searches, search{})
}

// found notes the result of the last search that was tried. attempt is zero if no job is due.
func (o *order) found(s search, attempt int, now time.Time) {
	o.mutex.Lock()
	defer o.mutex.Unlock()
	isRetry := attempt > 1
	o.newIsNext = o.newIsNext || isRetry
	if !s.onlyNew && !(isRetry && s.dueBy.Valid) {
		o.round = sql.NullTime{Time: now, Valid: isRetry}
	}
}
