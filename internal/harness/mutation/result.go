package mutation

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"lockd/internal/harness/campaign"
)

// Detection is what came of the search for a mutant from one base seed.
type Detection struct {
	Caught bool // by a judge that the patch names
	Seeds  uint64
	CPU    float64 // seconds

	oracle  string // the judge that fired first, whether it was expected or not
	message string
	world   string // the flags of the world; empty when no single world is at fault
	replay  string // the command that repeats the failure
}

// Result is what came of the search for a mutant.
type Result struct {
	Mutant Mutant
	Err    error // the mutated binary could not be run

	Detections []Detection // by processor time, those in vain last
	shrunk     *campaign.Shrunk
}

// Median is the detection in the middle: a mutant that most base seeds miss is missed.
func (r Result) Median() Detection { return r.Detections[len(r.Detections)/2] }

// Caught tells whether the mutant was found from most base seeds.
func (r Result) Caught() bool { return r.Err == nil && r.Median().Caught }

// sort puts the cheapest detection first, and those in vain last.
func (r Result) sort() {
	cost := func(d Detection) float64 {
		if d.Caught {
			return d.CPU
		}
		return math.Inf(1)
	}
	slices.SortStableFunc(r.Detections, func(a, b Detection) int { return cmp.Compare(cost(a), cost(b)) })
}

// String is the result in one line.
func (r Result) String() string {
	if r.Err != nil {
		return fmt.Sprintf("%s: %v", r.Mutant.Name, r.Err)
	}
	if r.Mutant.correct {
		return r.verdict()
	}
	d := r.Median()
	line := fmt.Sprintf("%s: %s after %d seeds and %.2f CPU s", r.Mutant.Name, r.CaughtBy(), d.Seeds, d.CPU)
	if d.message == "" {
		return line
	}
	return line + ": " + d.message
}

// CaughtBy names the judge that caught the mutant, or says that none did. If a judge fired first that the patch does
// not name, it has found something else, or the patch does not do what it says.
func (r Result) CaughtBy() string {
	switch d := r.Median(); {
	case r.Caught():
		return d.oracle
	case d.oracle != "":
		return fmt.Sprintf("NOT CAUGHT (%s, expected %s)", d.oracle, strings.Join(r.Mutant.oracles, " or "))
	}
	return "NOT CAUGHT"
}

// FaultsLeft says how many faults the shrunken schedule has, and how many there were before.
func (r Result) FaultsLeft() string {
	if r.shrunk == nil {
		return "-"
	}
	return fmt.Sprintf("%d of %d", r.shrunk.After, r.shrunk.Before)
}
