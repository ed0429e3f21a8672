// Package exitcode has the exit codes of chaos, on which scripts rely.
package exitcode

import (
	"slices"

	"lockd/sim"
)

const (
	Pass             = 0
	Unsafe           = 1
	Stuck            = 2
	Nondeterministic = 3
	Unknown          = 4
	Usage            = 64
	Harness          = 70
)

// bySeverity are the codes of failures, the one that matters most first. What one world has shown stays true when the
// simulator fails in another one.
var bySeverity = []int{Unsafe, Nondeterministic, Stuck, Harness, Unknown}

// Worst is the most severe of some codes, and Pass if there is none.
func Worst(codes []int) int {
	for _, code := range bySeverity {
		if slices.Contains(codes, code) {
			return code
		}
	}
	return Pass
}

// OfVerdict is the exit code of a run with this verdict. An unknown verdict is never a pass.
func OfVerdict(v sim.Verdict) int {
	switch v {
	case sim.Pass:
		return Pass
	case sim.Unsafe:
		return Unsafe
	case sim.Stuck:
		return Stuck
	case sim.Vacuous, sim.Unknown:
		return Unknown
	}
	return Harness
}
