package mutation

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"lockd/internal/harness/source"
)

// packageTest is one test, with what it did without any mutant.
type packageTest struct {
	name      string // with its package, as in raft.TestElection
	binary    program
	flags     []string // that select it
	unmutated execution
	reached   map[int]bool // by the index of a mutant
}

// test runs the tests that reach a mutant until one fails: those of its own package, and then those of the packages
// that import it.
func (x *experiment) test(ctx context.Context, index int, found *Finding) error {
	own := path.Dir(found.File)
	for _, folder := range append([]string{own}, x.tree.Importers(own)...) {
		tests, err := x.tests[folder]()
		if err != nil {
			return fmt.Errorf("the tests of %s: %w", folder, err)
		}
		for _, t := range tests {
			if !t.reached[index] {
				continue
			}
			e, complaint, err := t.binary.with(index+1).test(ctx, t.unmutated.patience(), t.flags...)
			if err != nil {
				return err
			}
			if found.TestCPU += e.cpu.Seconds(); e.failed {
				found.Result, found.Oracle, found.Message = killedByTests, t.name, complaint
				return nil
			}
		}
	}
	return nil
}

// prepareTests builds the tests of a package, runs each in a process of its own without a mutant, and returns those
// that pass, the cheapest first. A test that counts allocations may fail even so, because the switch between mutants
// prevents inlining.
func (x *experiment) prepareTests(ctx context.Context, folder string) ([]packageTest, error) {
	x.say("building the tests of %s, and running them without a mutant", folder)
	tests, err := x.listTests(ctx, folder)
	if err != nil {
		return nil, err
	}
	err = inParallel(ctx, x.Jobs, len(tests), func(ctx context.Context, i int) (err error) {
		t := &tests[i]
		var complaint string
		t.unmutated, complaint, err = t.binary.with(x.markedVariant()).test(ctx, unmutatedLimit, t.flags...)
		if t.reached = source.Reached(t.unmutated.messages); t.unmutated.failed {
			x.skipTest(t.name, complaint)
		}
		return err
	})
	tests = slices.DeleteFunc(tests, func(t packageTest) bool { return t.unmutated.failed })
	slices.SortFunc(tests, func(a, b packageTest) int { return cmp.Compare(a.unmutated.cpu, b.unmutated.cpu) })
	return tests, err
}

func (x *experiment) listTests(ctx context.Context, folder string) (tests []packageTest, err error) {
	binary, err := x.builder.build(ctx, testsOf(folder))
	if err != nil {
		return nil, err
	}
	list, complaint, err := binary.test(ctx, unmutatedLimit, "-test.list", "^(Test|Fuzz|Example)")
	if list.failed {
		return nil, fmt.Errorf("they fail without any mutant: %s", complaint)
	}
	names := strings.Fields(list.output)
	for i, name := range names {
		// Selecting the test with -test.run would turn on the long sweeps, which go test leaves out.
		others := strings.Join(slices.Concat(names[:i], names[i+1:]), "|")
		tests = append(tests, packageTest{name: folder + "." + name, binary: binary, flags: []string{"-test.skip", "^(" + others + ")$"}})
	}
	return tests, err
}

func (x *experiment) skipTest(name, complaint string) {
	x.say("%s fails without any mutant, and is skipped: %s", name, complaint)
	x.mutex.Lock()
	defer x.mutex.Unlock()
	x.findings.TestsSkipped = append(x.findings.TestsSkipped, name)
}
