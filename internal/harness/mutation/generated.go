package mutation

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"time"

	"lockd/internal/harness/mutagen"
	"lockd/internal/harness/scope"
)

// Experiment draws a sample of generated mutants, and lets first the simulator and then the package tests kill them.
type Experiment struct {
	Count     int
	Seed      string
	Only      []string // IDs or patterns to draw from; nil: all mutants
	Profiles  string   // a comma-separated list of those to run; empty: all
	From      uint64   // the first seed, counted from the start of each profile's range
	CPULimit  time.Duration
	Jobs      int
	SkipTests bool

	// Earlier are findings whose survivors are searched for again, in place of a sample. EarlierFile is their name.
	Earlier     *Findings
	EarlierFile string

	Progress io.Writer
	Save     func(*Findings) error // is called whenever something new is known
}

// experiment is an Experiment that is under way.
type experiment struct {
	*Experiment
	tree             *scope.Tree
	mutants          []mutagen.Mutant
	scratch, overlay string

	mutex    sync.Mutex // guards what follows, and Progress
	findings *Findings
}

// Run experiments with the checkout that contains folder. After an error the findings so far have been saved.
func (e *Experiment) Run(ctx context.Context, folder string) (_ *Findings, err error) {
	x := &experiment{Experiment: e}
	if x.tree, err = scope.Load(ctx, folder); err != nil {
		return nil, err
	}
	if err := x.draw(); err != nil {
		return nil, err
	}
	x.findings.Commit = commitOf(ctx, x.tree.Root)
	if err := x.Save(x.findings); err != nil || len(x.mutants) == 0 {
		return x.findings, err
	}
	if x.scratch, err = os.MkdirTemp("", "chaos-mutants-"); err != nil {
		return nil, err
	}
	defer os.RemoveAll(x.scratch)
	if err := x.combine(); err != nil {
		return nil, err
	}
	if err := x.simulateAll(ctx); err != nil {
		return nil, err
	}
	if !x.SkipTests {
		err = x.testSurvivors(ctx)
	}
	return x.findings, err
}

// combine writes an overlay in which mutant i is variant i+1. One more variant is the unchanged code with markers.
func (x *experiment) combine() (err error) {
	variants, originals := make([]variant, len(x.mutants)+1), map[string]string{}
	for i, m := range x.mutants {
		original, mutated := m.Sources()
		f, err := compareFiles(m.File, original, mutated)
		if err != nil {
			return fmt.Errorf("%s: %w", m.ID, err)
		}
		variants[i], originals[m.File] = variant{number: i + 1, files: map[string]fileVariant{m.File: f}}, original
	}
	markers := variant{number: x.markedVariant(), files: map[string]fileVariant{}}
	for name, marked := range mutagen.Marked(x.tree, x.mutants) {
		if markers.files[name], err = compareFiles(name, originals[name], marked); err != nil {
			return fmt.Errorf("the markers of %s: %w", name, err)
		}
	}
	variants[len(x.mutants)] = markers
	sources := combine(variants)
	sources[selectorPackage+"/helpers.go"] = mutagen.HelperSource(len(x.mutants))
	sources[selectorPackage+"/guard.go"] = guardSource
	x.overlay, err = writeOverlay(x.tree.Root, x.scratch, sources)
	return err
}

func (x *experiment) markedVariant() int { return len(x.mutants) + 1 }

// search calls find for the mutants with these indexes, Jobs at a time, and records what it returns.
func (x *experiment) search(ctx context.Context, phase string, indexes []int, find func(context.Context, int) (Finding, error)) error {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	next, done := make(chan int, len(indexes)), 0
	for _, i := range indexes {
		next <- i
	}
	close(next)
	var workers sync.WaitGroup
	for range x.Jobs {
		workers.Go(func() {
			for i := range next {
				found, err := find(ctx, i)
				if err == nil {
					err = x.record(phase, i, found, &done, len(indexes))
				}
				if err != nil {
					stop(fmt.Errorf("%s: %w", x.mutants[i].ID, err))
					return
				}
			}
		})
	}
	workers.Wait()
	return context.Cause(ctx)
}

func (x *experiment) record(phase string, index int, found Finding, done *int, all int) error {
	x.mutex.Lock()
	defer x.mutex.Unlock()
	*done++
	x.findings.Mutants[index] = found
	fmt.Fprintf(x.Progress, "[%s %d/%d] %s: %s\n", phase, *done, all, found.ID, found.outcome())
	return x.Save(x.findings)
}

func (x *experiment) say(format string, arguments ...any) {
	x.mutex.Lock()
	defer x.mutex.Unlock()
	fmt.Fprintf(x.Progress, format+"\n", arguments...)
}

func firstLine(text string) string {
	line, _, _ := strings.Cut(strings.TrimSpace(text), "\n")
	return line
}
