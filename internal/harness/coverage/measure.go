// Package coverage finds the statements of the product that simulated runs never reach. It is what chaos coverage does.
//
// It builds chaos with Go's coverage counters and runs seeds (measure.go), sorts each block of statements into a class
// by the rules of package scope (blocks.go), and prints the result (report.go).
package coverage

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"lockd/internal/harness/scope"
	"lockd/internal/harness/seedblock"
	"lockd/internal/harness/testbed"
)

// crowdDivisor is how many times fewer seeds a profile with very many clients gets.
const crowdDivisor = 10

// Run is one measurement.
type Run struct {
	Profiles    string // comma-separated; empty: all that simulate a cluster
	From, Seeds uint64 // Seeds is for a profile of weight 1
	Jobs        int
	Progress    io.Writer
}

// Result is the outcome of a Run.
type Result struct {
	Blocks []Block
	Failed []string // the commands that replay the first failed seed of each profile
}

// Measure measures the checkout that contains folder.
func (r Run) Measure(ctx context.Context, folder string) (Result, error) {
	tree, err := scope.Load(ctx, folder)
	if err != nil {
		return Result{}, err
	}
	scratch, err := os.MkdirTemp("", "chaos-coverage-")
	if err != nil {
		return Result{}, err
	}
	defer os.RemoveAll(scratch)
	fmt.Fprintln(r.Progress, "building chaos with coverage counters")
	binary := filepath.Join(scratch, "chaos.exe") // Windows needs the suffix, and the other systems ignore it
	packages := "./cmd/chaos,./" + strings.Join(scope.Folders, ",./")
	if _, err := scope.Go(ctx, tree.Root, "build", "-cover", "-covermode=set", "-coverpkg", packages, "-ldflags", "-s -w",
		"-o", binary, "./cmd/chaos"); err != nil {
		return Result{}, err
	}
	var result Result
	if result.Failed, err = r.runProfiles(ctx, binary, scratch); err != nil {
		return Result{}, err
	}
	result.Blocks, err = readCounters(ctx, tree, scratch)
	return result, err
}

func (r Run) runProfiles(ctx context.Context, binary, counters string) (failed []string, err error) {
	profiles, err := seedblock.Profiles(ctx, binary, r.Profiles)
	if err != nil {
		return nil, err
	}
	for i, p := range profiles {
		block := p.Block(r.From, r.Seeds*uint64(p.Weight))
		if p.Crowd {
			block.Seeds = max(1, block.Seeds/crowdDivisor)
		}
		fmt.Fprintf(r.Progress, "[%d/%d] chaos %v\n", i+1, len(profiles), block)
		outcome, err := r.runBlock(ctx, binary, counters, block)
		if err != nil {
			return nil, err
		}
		if f := outcome.Failure; f != nil {
			fmt.Fprintf(r.Progress, "seed %d: %s: %s\n", f.Seed, f.Oracle, f.Message)
			failed = append(failed, f.Command)
		}
	}
	return failed, nil
}

func (r Run) runBlock(ctx context.Context, binary, counters string, block seedblock.Block) (seedblock.Outcome, error) {
	var messages bytes.Buffer
	command := testbed.Command(ctx, binary, block.Arguments(r.Jobs)...)
	command.Env, command.Stderr = append(os.Environ(), "GOCOVERDIR="+counters), &messages
	output, exit := command.Output() // the summary says more than the exit code
	outcome, err := seedblock.Read(output)
	if ctx.Err() != nil || outcome.Cancelled {
		return outcome, context.Canceled
	}
	if err != nil {
		return outcome, fmt.Errorf("%w (%v)\n%s", err, exit, &messages)
	}
	return outcome, nil
}

func readCounters(ctx context.Context, tree *scope.Tree, counters string) ([]Block, error) {
	const file = "profile.txt"
	// The flag -i takes a list, and would split a path that has a comma.
	if _, err := scope.Go(ctx, counters, "tool", "covdata", "textfmt", "-i", ".", "-o", file); err != nil {
		return nil, err
	}
	profile, err := os.ReadFile(filepath.Join(counters, file))
	if err != nil {
		return nil, err
	}
	return readBlocks(tree, string(profile))
}
