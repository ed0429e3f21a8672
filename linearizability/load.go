package linearizability

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"time"
)

// File is a file with a history, or with the part of one that some clients wrote. docs/chaos/history.md has the
// format.
type File struct {
	Name    string // for messages about a history of several files
	Content io.Reader
	// TornLine is set by Load: the number of the last line if its writer did not finish it, and otherwise zero.
	TornLine int

	merged   bool // with other files
	version  int
	lastLine int // of an event
}

// prefix stands before a line's number in messages.
func (f *File) prefix() string {
	if f.merged {
		return f.Name + " "
	}
	return ""
}

// Decode reads a history in the format of docs/chaos/history.md, which Encode writes. An error names the line.
// Blank lines and a byte-order mark are ignored.
func Decode(in io.Reader) (*History, error) {
	h, err := Load(0, &File{Content: in})
	if err != nil {
		return nil, err
	}
	for i := range h.Operations {
		h.Operations[i].source = nil
	}
	return h, nil
}

// Load is Decode for a history in one file or several, which it merges by their times. The clock of each file is off
// by clockError at most. Verdicts on the history name the lines of the files.
func Load(clockError time.Duration, files ...*File) (*History, error) {
	if len(files) == 0 {
		return nil, errors.New("a history needs a file")
	}
	if clockError < 0 || clockError > 24*time.Hour {
		return nil, fmt.Errorf("an error of the clocks of %v is not from 0 to 24h", clockError)
	}
	r := reader{history: History{clockError: clockError}, opened: map[uint64]int{}}
	for _, f := range files {
		f.merged = len(files) > 1
		if err := r.read(f); err != nil {
			return nil, fmt.Errorf("%s%w", f.prefix(), err)
		}
	}
	h := &r.history
	if err := h.subtractOrigin(); err != nil {
		return nil, err
	}
	if len(files) > 1 {
		h.orderByTime(func(event) int { return 0 })
	}
	return h, nil
}

// subtractOrigin lets times since 1970 count from the first event, so that their sums don't overflow.
func (h *History) subtractOrigin() error {
	tooLate := func(o Operation) bool { return max(o.Called, o.Returned) > maxTime }
	if !slices.ContainsFunc(h.Operations, tooLate) {
		return nil
	}
	first := h.Operations[0]
	for _, o := range h.Operations {
		if o.Called < first.Called {
			first = o
		}
	}
	for i := range h.Operations {
		o := &h.Operations[i]
		o.Called, o.Returned = o.Called-first.Called, max(o.Returned-first.Called, 0)
		if tooLate(*o) {
			return fmt.Errorf("%v: that is decades after the first call (%v): take all times from one kind of clock", o.source, first.source)
		}
	}
	return nil
}

// merged reports whether the order of the events rests on several clocks, or on a wrong one.
func (h *History) merged() bool {
	return h.clockError > 0 || len(h.Operations) > 0 && h.Operations[0].source != nil && h.Operations[0].file().merged
}
