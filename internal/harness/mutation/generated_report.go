package mutation

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"text/tabwriter"
)

// kills counts mutants by their results.
type kills struct{ all, simulator, tests, untested, unsearched int }

func (k *kills) add(f Finding) {
	k.all++
	switch f.Result {
	case killedBySimulator:
		k.simulator++
	case killedByTests:
		k.tests++
	case survivedSimulator:
		k.untested++
	case notSearched:
		k.unsearched++
	}
}

func (k kills) percent(killed int) float64 {
	return 100 * float64(killed) / float64(max(1, k.all))
}

func (k kills) String() string {
	if k.all == 0 {
		return "no mutant is left to count"
	}
	text := fmt.Sprintf("the simulator killed %d of %d, %.1f %%", k.simulator, k.all, k.percent(k.simulator))
	if k.unsearched > 0 {
		text += fmt.Sprintf("; %d were not searched", k.unsearched)
	}
	if k.untested > 0 {
		return fmt.Sprintf("%s; %d have not faced the tests", text, k.untested)
	}
	return fmt.Sprintf("%s; with the tests %d, %.1f %%", text, k.simulator+k.tests, k.percent(k.simulator+k.tests))
}

func (f *Findings) count(equivalent Equivalents) (k kills) {
	for _, m := range f.Mutants {
		if !equivalent.excuse(m) {
			k.add(m)
		}
	}
	return k
}

// Percent is the share of the mutants that are not equivalent which the simulator has killed.
func (f *Findings) Percent(equivalent Equivalents) float64 {
	k := f.count(equivalent)
	return k.percent(k.simulator)
}

// Summary says in one line how many of the mutants that are not equivalent were killed.
func (f *Findings) Summary(equivalent Equivalents) string { return f.count(equivalent).String() }

// CheckComplete returns the reason why Percent must not be compared with a minimum, or nil.
func (f *Findings) CheckComplete(equivalent Equivalents) error {
	switch k := f.count(equivalent); {
	case len(f.Missing) > 0:
		return fmt.Errorf("the checkout no longer has %d of the survivors", len(f.Missing))
	case k.unsearched > 0:
		return fmt.Errorf("%d of %d mutants were not searched", k.unsearched, k.all)
	case k.all == 0:
		return errors.New("no mutant is left to count")
	}
	return nil
}

// Print lists the mutants that the simulator has not killed, then tables, and last the rates. Equivalent may be nil.
func (f *Findings) Print(out io.Writer, equivalent Equivalents) {
	for _, m := range slices.SortedFunc(slices.Values(f.Mutants), inSourceOrder) {
		if m.Result != killedBySimulator {
			f.printSurvivor(out, m)
		}
		if equivalent[m.ID] != "" {
			printLabel(out, m, equivalent)
		}
	}
	f.printUnmatched(out, equivalent)
	f.printTable(out, "operator", func(m Finding) string { return m.Operator })
	f.printTable(out, "package", func(m Finding) string { return path.Dir(m.File) })
	f.printOracles(out)
	f.printSelection(out)
	f.printConditions(out)
	fmt.Fprintf(out, "all mutants: %v\n", f.count(nil))
	if equivalent != nil {
		rest := f.count(equivalent)
		fmt.Fprintf(out, "without %d equivalent ones: %v\n", len(f.Mutants)-rest.all, rest)
	}
}

// printLabel says what has become of the claim that a mutant is equivalent.
func printLabel(out io.Writer, m Finding, equivalent Equivalents) {
	switch {
	case m.Result == killedBySimulator || m.Result == killedByTests:
		fmt.Fprintf(out, "NOT EQUIVALENT: %s was %s\n", m.ID, m.outcome())
	case m.EarlierTest != "":
		fmt.Fprintf(out, "NOT EQUIVALENT: %s was killed earlier by the test %s\n", m.ID, m.EarlierTest)
	case m.Result == survivedSimulator:
		fmt.Fprintf(out, "    equivalent (unchecked, because the tests have not run): %s\n", equivalent[m.ID])
	case m.Result == survivedAll:
		fmt.Fprintf(out, "    equivalent: %s\n", equivalent[m.ID])
	}
}

// printUnmatched lists the earlier survivors and the labels that belong to none of the mutants.
func (f *Findings) printUnmatched(out io.Writer, equivalent Equivalents) {
	for _, id := range f.Missing {
		fmt.Fprintf(out, "MISSING: the checkout no longer has the survivor %s\n", id)
	}
	for _, id := range slices.Sorted(maps.Keys(equivalent)) {
		if f.index(id) < 0 {
			fmt.Fprintf(out, "unused label of --equivalent: %s is none of these mutants\n", id)
		}
	}
}

func inSourceOrder(a, b Finding) int {
	if a.File != b.File {
		return strings.Compare(a.File, b.File)
	}
	return a.Line - b.Line
}

func (f *Findings) printSurvivor(out io.Writer, m Finding) {
	fmt.Fprintf(out, "%s:%d: %s: %s: %s\n    - %s\n    + %s\n", m.File, m.Line, m.Function, m.Operator, m.outcome(), m.Before, m.After)
	if m.Result == notSearched {
		fmt.Fprintf(out, "    %s\n", m.ID)
		return
	}
	if m.OutOfTime {
		fmt.Fprintf(out, "    its search ended early, because it took %.1f CPU seconds\n", m.OwnCPU)
	}
	fmt.Fprintf(out, "    %d of %d blocks reached it, and it changed %d; %s\n", m.BlocksReached, len(f.Plan), m.BlocksChanged, m.ID)
}

func (f *Findings) printTable(out io.Writer, heading string, rowOf func(Finding) string) {
	rows := map[string]kills{}
	for _, m := range f.Mutants {
		k := rows[rowOf(m)]
		k.add(m)
		rows[rowOf(m)] = k
	}
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintf(table, "\n%s\tmutants\tsimulator\ttests\tnot killed\tnot searched\tsimulator %%\t\n", heading)
	for _, name := range slices.Sorted(maps.Keys(rows)) {
		k := rows[name]
		fmt.Fprintf(table, "%s\t%d\t%d\t%d\t%d\t%d\t%.1f\t\n", name, k.all, k.simulator, k.tests,
			k.all-k.simulator-k.tests-k.unsearched, k.unsearched, k.percent(k.simulator))
	}
	table.Flush()
}

// drillPrefix begins the message of a failure in a drill. A drill tests one package alone and not in a cluster, so its
// kills have their own row.
var drillPrefix = regexp.MustCompile("^in a drill of (the log|the lock machine|the encodings|a session|watches|histories)")

func (f *Findings) printOracles(out io.Writer) {
	rows := map[string]int{}
	for _, m := range f.Mutants {
		switch {
		case m.Result != killedBySimulator:
		case drillPrefix.MatchString(m.Message):
			rows[m.Oracle+", "+drillPrefix.FindString(m.Message)]++
		default:
			rows[m.Oracle]++
		}
	}
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprint(table, "\noracle\tkills\t\n")
	for _, name := range slices.Sorted(maps.Keys(rows)) {
		fmt.Fprintf(table, "%s\t%d\t\n", name, rows[name])
	}
	table.Flush()
}

func (f *Findings) printSelection(out io.Writer) {
	fmt.Fprintf(out, "\nmeasured: commit %s\n", cmp.Or(f.Commit, unknownCommit))
	if f.SurvivorsOf != "" {
		fmt.Fprintf(out, "not a fresh sample: only the survivors of %s, of which %d are missing\n", f.SurvivorsOf, len(f.Missing))
	}
	if f.Profiles != "" {
		fmt.Fprintf(out, "not the whole simulator: --profile %s\n", f.Profiles)
	}
	if len(f.Only) > 0 {
		fmt.Fprintf(out, "not a sample of all mutants: --only %s\n", strings.Join(f.Only, ","))
	}
}

func (f *Findings) printConditions(out io.Writer) {
	fmt.Fprintf(out, "%d of %d mutants, drawn with the seed %q; %d blocks of seeds within %v CPU seconds\n",
		len(f.Mutants), f.Candidates, f.Sample, len(f.Plan), f.CPULimit)
	fmt.Fprintln(out, "not mutated: assertions, text, functions that no server or client can reach, and wal/os*.go")
	if len(f.ProfilesLeftOut) > 0 {
		fmt.Fprintf(out, "--cpu left no time for the profiles %s\n", strings.Join(f.ProfilesLeftOut, ", "))
	}
	if len(f.TestsSkipped) > 0 {
		fmt.Fprintf(out, "skipped, because they fail without a mutant: %s\n", strings.Join(f.TestsSkipped, ", "))
	}
}
