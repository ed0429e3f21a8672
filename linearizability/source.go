package linearizability

import (
	"fmt"
	"slices"
	"time"
)

// source is where an operation stands in its file. Of each pair, the first is of the call and the second of the return.
type source struct {
	file  *File
	lines [2]int   // zero: there is no return
	at    [2]int64 // as the file has them
}

func (s *source) String() string {
	if s.lines[1] == 0 {
		return fmt.Sprintf("%sline %d, from %s on", s.file.prefix(), s.lines[0], clock(s.at[0]))
	}
	return fmt.Sprintf("%slines %d and %d, %s to %s", s.file.prefix(), s.lines[0], s.lines[1], clock(s.at[0]), clock(s.at[1]))
}

// clock prints a time of a file. One that counts from 1970 is printed as the time of day in UTC, as logs have it.
func clock(nanoseconds int64) string {
	at := time.Duration(nanoseconds)
	if at <= maxTime {
		return at.String()
	}
	return fmt.Sprintf("%02d:%02d:%02d.%06dZ", at/time.Hour%24, at/time.Minute%60, at/time.Second%60, at%time.Second/time.Microsecond)
}

// file is the file that an operation was read from, or nil.
func (o *Operation) file() *File {
	if o.source == nil {
		return nil
	}
	return o.source.file
}

// clientKey identifies a client. Each file numbers its own.
type clientKey struct {
	file   *File
	number int32
}

func (o *Operation) clientKey() clientKey { return clientKey{o.file(), o.Client} }

// tear is the earliest position from which the clients of a torn file may have called anything, and the operation of
// the file's last whole line.
type tear struct {
	position  uint64
	operation int
}

// tears are those of the torn files of a merged history. After the tear of a single file nothing is left to judge.
type tears struct {
	of            map[*File]*tear
	earliest      int  // of their operations, the one that was called first
	mayHideShapes bool // a file has version 3, so the lost calls may have asked for seats or shared grants
}

func findTears(h *History) tears {
	t := tears{of: map[*File]*tear{}, earliest: -1}
	var moments []moment
	for i := range h.Operations {
		o := &h.Operations[i]
		if f := o.file(); f != nil && f.TornLine != 0 && f.merged && slices.Contains(o.source.lines[:], f.lastLine) {
			t.of[f] = &tear{operation: i}
			t.mayHideShapes = t.mayHideShapes || f.version >= 3
			// In a widened history a return is late by the error of the clocks, and a lost call early.
			moments = append(moments, moment{max(o.Called, o.Returned-2*h.clockError), &t.of[f].position})
			if t.earliest < 0 || o.Call < h.Operations[t.earliest].Call {
				t.earliest = i
			}
		}
	}
	place(h, moments)
	return t
}

// appendLostCalls appends operations that stand for the given number of calls whose lines are lost, if any file is
// torn.
func (t tears) appendLostCalls(calls []int, count int) []int {
	if t.earliest < 0 {
		return calls
	}
	return append(calls, slices.Repeat([]int{t.earliest}, count)...)
}

// Source returns the name of the file that Load has read the operation from, and the lines of its call and its return.
// The second line is zero if there is no return. If the operation was not read by Load, all results are zero.
func (o *Operation) Source() (file string, lines [2]int) {
	if o.source == nil || o.source.file == nil {
		return "", lines
	}
	return o.source.file.Name, o.source.lines
}
