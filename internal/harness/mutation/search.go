package mutation

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"lockd/internal/harness/campaign"
	"lockd/sim"
	"lockd/sim/objectstore"
)

// baseSeedDistance lies between two base seeds: no search gets from one to the next.
const baseSeedDistance = 1_000_000_000

// Run is a search for each of several mutants.
type Run struct {
	From      uint64        // the first base seed
	BaseSeeds int           // for each mutant
	Jobs      int           // mutants at a time
	CPULimit  time.Duration // for each mutant and base seed
	TimeLimit time.Duration // begin no more searches after this time; zero: no limit
	Shrink    bool          // also shrink the schedule with which each mutant was found
	Published Table         // says after how many seeds a search is in vain

	Profiles string // for correct changes
	Seeds    uint64 // for each correct change

	Report   func(Result) // is called when the search for a mutant is over, from several goroutines
	Progress io.Writer    // is told how the mutants are built

	controls sync.Map // by package and test: a func() error that runs the test without a mutant, once
}

// Search looks for the mutants, a few at a time. It returns their results in the order of the mutants, of which the
// last may be left out for want of time.
func (r *Run) Search(mutants []Mutant) ([]Result, error) {
	root, err := moduleRoot()
	if err != nil {
		return nil, err
	}
	scratch, err := os.MkdirTemp("", "chaos-mutants-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(scratch)
	began := time.Now()
	shared := buildShared(root, filepath.Join(scratch, "shared"), mutants, r.Progress)
	results, next := make([]Result, len(mutants)), make(chan int)
	var workers sync.WaitGroup
	for range r.Jobs {
		workers.Go(func() {
			for i := range next {
				m := mutants[i]
				s := search{Run: r, mutant: m, root: root, scratch: filepath.Join(scratch, strconv.Itoa(i)), maxSeeds: r.Published.maxSeeds(m.Name)}
				results[i] = s.run(shared)
				r.Report(results[i])
			}
		})
	}
	started := 0
	for ; started < len(mutants) && (started == 0 || r.TimeLimit == 0 || time.Since(began) < r.TimeLimit); started++ {
		next <- started
	}
	close(next)
	workers.Wait()
	return results[:started], nil
}

// search looks for one mutant, from all base seeds.
type search struct {
	*Run
	mutant   Mutant
	root     string // of the module
	scratch  string // a folder for the mutated binary and its results
	maxSeeds uint64 // for each base seed
}

// run lets the mutated binary look for its own bug.
func (s search) run(shared map[string]program) Result {
	result := Result{Mutant: s.mutant}
	defer os.RemoveAll(s.scratch)
	mutated, err := s.prepare(shared)
	if err != nil {
		result.Err = err
		return result
	}
	if s.mutant.command == "test" {
		found, err := s.test(mutated)
		result.Err, result.Detections = err, []Detection{found}
		return result
	}
	if s.mutant.correct {
		found, err := s.try(mutated)
		result.Err, result.Detections = err, []Detection{found}
		return result
	}
	for base := range s.BaseSeeds {
		d, err := s.from(mutated, s.From+uint64(base)*baseSeedDistance)
		if err != nil {
			result.Err = err
			return result
		}
		result.Detections = append(result.Detections, d)
	}
	result.sort()
	if found := result.Median(); s.Shrink && found.Caught && found.world != "" {
		result.shrunk, result.Err = s.shrink(mutated, found)
	}
	return result
}

// prepare creates the scratch folder, and returns the mutant's program: the shared one, or else one built for it alone.
func (s search) prepare(shared map[string]program) (program, error) {
	if err := os.MkdirAll(s.scratch, 0o755); err != nil {
		return program{}, err
	}
	if mutated, is := shared[s.mutant.Name]; is {
		return mutated, nil
	}
	return buildAlone(s.root, s.scratch, s.mutant)
}

// from runs worlds, or the explorer, until one fails or the budget is spent. The flags that the patch names stand last,
// so they count.
func (s search) from(mutated program, seed uint64) (Detection, error) {
	result := filepath.Join(s.scratch, "result.json")
	arguments := []string{"run", "--stop", "--jobs", "1", "--seeds", fmt.Sprint(s.maxSeeds), "--profile", "swarm", "--from", fmt.Sprint(seed), "--cpu", s.CPULimit.String(), "--json", result}
	if s.mutant.breaksGuarantee() {
		arguments = append(arguments, "--oracle", string(sim.Guarantees))
	}
	if s.mutant.command == "explore" {
		arguments = []string{"explore", "--time-limit", s.CPULimit.String(), "--json", result} // from every seed the same
	}
	if err := s.runMutated(mutated, result, append(arguments, s.mutant.flags...)); err != nil {
		return Detection{}, err
	}
	content, err := os.ReadFile(result)
	if err != nil {
		return Detection{}, err
	}
	return s.mutant.Judge(content)
}

// breaksGuarantee reports whether a simulated cluster must show the bug by a broken guarantee. The oracles that notice
// most bugs earlier would then hide whether those of the guarantees work.
func (m Mutant) breaksGuarantee() bool {
	early := []sim.Oracle{sim.TimeBound, sim.Reason, sim.Status, sim.Encoding, sim.Protocol}
	return !slices.Contains(m.flags, objectstore.Profile.Name) &&
		!slices.ContainsFunc(m.oracles, func(name string) bool { return slices.Contains(early, sim.Oracle(name)) })
}

// hangFactor is how much longer than its processor time a mutated binary may take: a bug may also make a world stand
// still for ever.
const hangFactor = 10

// runMutated runs the mutated binary, which writes a result. A failure is what it is for, but the binary has to report
// it: the result of an earlier run is removed first.
func (s search) runMutated(mutated program, result string, arguments []string) error {
	if err := os.Remove(result); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), hangFactor*max(s.CPULimit, shrinkTime))
	defer cancel()
	output, err := mutated.command(ctx, arguments...).CombinedOutput()
	var ended *exec.ExitError
	if errors.As(err, &ended) && ended.ExitCode() != campaign.ExitUsage && ended.ExitCode() > 0 {
		return nil
	}
	if err != nil {
		return fmt.Errorf("chaos %s: %w\n%s", strings.Join(arguments, " "), err, output)
	}
	return nil
}

// Judge reads the JSON of chaos run or chaos explore with the mutant in it. The mutant is caught if the first failure
// is of a judge that its patch names.
func (m Mutant) Judge(content []byte) (Detection, error) {
	var found campaign.Summary
	if err := json.Unmarshal(content, &found); err != nil {
		return Detection{}, err
	}
	d := Detection{Seeds: found.Seeds, CPU: found.CPU}
	if len(found.Failed) > 0 {
		first := found.Failed[0]
		d.Caught = slices.Contains(m.oracles, first.Oracle)
		d.oracle, d.message, d.world = first.Oracle, strings.SplitN(first.Message, "\n", 2)[0], first.World
	}
	return d, nil
}

// shrinkCalls and shrinkTime bound the shrinking of a mutant's schedule, which gives a figure in a table and nothing
// else.
const (
	shrinkCalls = 2000
	shrinkTime  = 8 * time.Second
)

// shrink lets the mutated binary shrink the schedule with which it was found. No result is no error: two runs may
// differ.
func (s search) shrink(mutated program, found Detection) (*campaign.Shrunk, error) {
	result := filepath.Join(s.scratch, "shrunk.json")
	arguments := append([]string{"shrink"}, strings.Fields(found.world)...)
	arguments = append(arguments, "--max-runs", fmt.Sprint(shrinkCalls), "--cpu", shrinkTime.String(), "--json", result,
		"--save-schedule", filepath.Join(s.scratch, "schedule.json"))
	if err := s.runMutated(mutated, result, arguments); err != nil {
		return nil, err
	}
	content, err := os.ReadFile(result)
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	shrunk := new(campaign.Shrunk)
	return shrunk, json.Unmarshal(content, shrunk)
}
