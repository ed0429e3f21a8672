// Package evidence is what a simulated run tells a campaign beside its verdict: how much each oracle has checked, and
// where in the code the run failed.
package evidence

import "lockd/internal/harness/trace"

// Run is the evidence of one run.
type Run struct {
	Location string  // of the check or assertion that fired, as "function (file:line)"; empty if there is none
	Checks   []Check // of the oracles that were selected
}

// Check says how often an oracle has checked its promise. Most oracles check several kinds of subject, and only the
// main one is counted, so Count is a lower bound.
type Check struct {
	Oracle  string `json:"oracle"`
	Promise string `json:"promise"`
	Subject string `json:"subject"` // what was counted, in the plural
	Count   uint64 `json:"count"`
}

// Locate returns the location of the check in a printed stack: the innermost function that does more than pass the
// failure on. If the stack has a panic, the search begins there.
func Locate(stack string) string {
	if functions := trace.Functions(stack); len(functions) > 0 {
		return functions[0]
	}
	return ""
}
