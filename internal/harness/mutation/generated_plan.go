package mutation

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"lockd/internal/harness/campaign"
	"lockd/internal/harness/mutagen"
	"lockd/internal/harness/seedblock"
	"lockd/sim"
)

const (
	// blockSeeds is small so that a mutant can skip many blocks, and large enough to make up for starting a process.
	blockSeeds = 3
	// partBlockSeeds is the same for the cheap runs of one part of the product.
	partBlockSeeds = 40
	// stallLimit is the CPU time without progress after which a run counts as hanging.
	stallLimit = "5s"
)

// step is a block of the plan, with what it did without any mutant.
type step struct {
	block     seedblock.Block
	unmutated execution
	hash      string
	reached   map[int]bool  // by the index of a mutant
	elapsed   time.Duration // CPU time of the plan up to the end of this block
}

// share is what a profile has had of the plan.
type share struct {
	profile seedblock.Profile
	seeds   uint64
	cpu     time.Duration
}

// nextShare returns the profile that has had the least CPU time for its weight, so that an expensive one comes seldom.
// Each is charged a little in advance, which lets a heavy one be served often from the start.
func nextShare(shares []*share) *share {
	const advance = 200 * time.Millisecond
	load := func(s *share) time.Duration { return (s.cpu + advance) / time.Duration(s.profile.Weight) }
	return slices.MinFunc(shares, func(a, b *share) int { return cmp.Compare(load(a), load(b)) })
}

func (s *share) nextBlock(from uint64) seedblock.Block {
	switch {
	case s.profile.Crowd:
		return s.profile.Block(from+s.seeds, 1)
	case s.profile.Part:
		return s.profile.Block(from+s.seeds, partBlockSeeds)
	}
	return s.profile.Block(from+s.seeds, blockSeeds)
}

func (x *experiment) simulateAll(ctx context.Context) error {
	x.say("building chaos with all mutants in it")
	binary := filepath.Join(x.scratch, "chaos.exe") // Windows needs the suffix, and the other systems ignore it
	if err := (target{folder: "cmd/chaos"}).build(ctx, x.tree.Root, x.overlay, binary); err != nil {
		return err
	}
	plan, err := x.plan(ctx, program{binary, x.markedVariant()})
	if err != nil {
		return err
	}
	all := make([]int, len(x.mutants))
	for i := range all {
		all[i] = i
	}
	return x.search(ctx, "simulator", all, func(ctx context.Context, i int) (Finding, error) { return x.simulate(ctx, binary, plan, i) })
}

// plan runs blocks without a mutant until the budget is spent. The block that exceeds it is left out, unless it is the
// first.
func (x *experiment) plan(ctx context.Context, marked program) (plan []step, err error) {
	profiles, err := seedblock.Profiles(ctx, marked.path, x.Profiles)
	if err != nil {
		return nil, err
	}
	var shares []*share
	for _, p := range profiles {
		shares = append(shares, &share{profile: p})
	}
	for elapsed := time.Duration(0); ; {
		turn := nextShare(shares)
		s, err := x.runUnmutated(ctx, marked, turn.nextBlock(x.From))
		if err != nil {
			return nil, err
		}
		if elapsed += s.unmutated.cpu; elapsed > x.CPULimit && len(plan) > 0 {
			break
		}
		s.elapsed, turn.seeds, turn.cpu = elapsed, turn.seeds+s.block.Seeds, turn.cpu+s.unmutated.cpu
		plan, x.findings.Plan = append(plan, s), append(x.findings.Plan, s.block.String())
		x.say("without a mutant, %.1f of %.1f CPU seconds: chaos %v", elapsed.Seconds(), x.CPULimit.Seconds(), s.block)
	}
	for _, s := range shares {
		if s.seeds == 0 {
			x.findings.ProfilesLeftOut = append(x.findings.ProfilesLeftOut, s.profile.Name)
		}
	}
	return plan, x.Save(x.findings)
}

func (x *experiment) runUnmutated(ctx context.Context, marked program, block seedblock.Block) (step, error) {
	run, err := x.runBlock(ctx, marked, block, unmutatedTimeout)
	if err != nil {
		return step{}, err
	}
	if run.oracle != "" {
		return step{}, fmt.Errorf("chaos %v fails without any mutant: %s: %s", block, run.oracle, run.message)
	}
	return step{block: block, unmutated: run.execution, hash: run.hash, reached: mutagen.Reached(run.messages)}, nil
}

// blockRun is a block that has ended. The oracle is empty if it has passed.
type blockRun struct {
	execution
	hash, oracle, message string
}

func (x *experiment) runBlock(ctx context.Context, p program, block seedblock.Block, timeout time.Duration) (blockRun, error) {
	e, err := p.execute(ctx, x.tree.Root, timeout, append(block.Arguments(1), "--stop", "--stall-limit", stallLimit)...)
	if err != nil {
		return blockRun{}, err
	}
	outcome, err := seedblock.Read([]byte(e.output))
	run := blockRun{execution: e, hash: outcome.Hash}
	switch {
	case err != nil && !e.failed:
		return run, err
	case err != nil:
		run.oracle, run.message = e.death()
	case outcome.Cancelled:
		return run, context.Canceled
	case outcome.Failure != nil:
		run.oracle, run.message = outcome.Failure.Oracle, outcome.Failure.Message
	}
	return run, nil
}

// simulate runs the blocks that reach a mutant until one fails. The others would pass, because runs are deterministic.
func (x *experiment) simulate(ctx context.Context, binary string, plan []step, index int) (Finding, error) {
	steps := slices.DeleteFunc(slices.Clone(plan), func(s step) bool { return !s.reached[index] })
	found := x.findings.Mutants[index]
	found.Result, found.BlocksReached = survivedSimulator, len(steps)
	for _, s := range steps {
		run, err := x.runBlock(ctx, program{binary, index + 1}, s.block, s.unmutated.patience())
		if err != nil {
			return found, err
		}
		if found.addBlock(s, run, x.CPULimit) {
			break
		}
	}
	return found, nil
}

// addBlock records what a block did with the mutant, and reports whether the search is over. The limit does not apply
// to a first block that exceeds it even without a mutant, nor to a hang, whose time is only that of our patience.
func (f *Finding) addBlock(s step, run blockRun, limit time.Duration) (over bool) {
	f.OwnCPU += run.cpu.Seconds()
	hangs := run.timedOut || run.oracle == string(campaign.Stalled)
	switch {
	case f.OwnCPU > limit.Seconds() && s.elapsed <= limit && !hangs:
		f.OutOfTime = true
		return true
	case run.oracle != "" && run.oracle != string(sim.Undecided):
		f.Result, f.Oracle, f.Message = killedBySimulator, run.oracle, run.message
		f.Block, f.CPU = s.block.String(), s.elapsed.Seconds()
		return true
	case run.hash != s.hash:
		f.BlocksChanged++
	}
	return false
}
