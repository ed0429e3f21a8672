package report

import (
	"fmt"
	"math"
)

// Target is a bound for the median of one subject's figure in one case.
type Target struct {
	Subject string  `json:"subject"`
	Case    string  `json:"case"`
	Metric  string  `json:"metric"` // a key of the points' values, which need not be a column
	Bound   float64 `json:"bound"`
	Maximum bool    `json:"maximum,omitempty"` // false: the bound is a minimum
}

// Verdict returns a sentence that compares a target with its figure, and whether the target is missed. It is not if the
// figure was not measured.
func (w *Workload) Verdict(t Target) (sentence string, missed bool) {
	about := fmt.Sprintf("%s (%s: %s), %s", t.Subject, w.Case, label(t.Case), t.Metric)
	median := w.Spread(t.Subject, t.Case, t.Metric).Median
	if math.IsNaN(median) {
		return about + ": not measured", false
	}
	bound, missed := "at least", median < t.Bound
	if t.Maximum {
		bound, missed = "at most", median > t.Bound
	}
	verdict := "met"
	if missed {
		verdict = "MISSED"
	}
	return fmt.Sprintf("%s: %s; the target is %s %g: %s", about, format(median), bound, t.Bound, verdict), missed
}
