package mutation

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"time"
)

// testTimeout is how long a test may run with a mutant in it. A slow machine may need longer without any.
const testTimeout = 30 * time.Second

// test runs the Go test that the patch names, with the mutant in it. The mutant is caught if the test fails, provided
// that it passes without the mutant. Many mutants name the same test, which has to pass only once.
func (s search) test(tests program) (Detection, error) {
	key := s.mutant.Package() + "." + s.mutant.oracles[0]
	control, _ := s.controls.LoadOrStore(key, sync.OnceValue(func() error { return s.control(tests) }))
	if err := control.(func() error)(); err != nil {
		return Detection{}, err
	}
	return s.runTest(tests)
}

func (s search) control(tests program) error {
	unmutated := program{path: tests.path}
	if tests.variant == 0 {
		unmutated.path = filepath.Join(s.scratch, "unmutated")
		if err := s.mutant.target().build(context.Background(), s.root, "", unmutated.path); err != nil {
			return err
		}
	}
	d, err := s.runTest(unmutated)
	if d.Caught {
		return fmt.Errorf("%s fails without the mutant, too: %s", d.oracle, d.message)
	}
	return err
}

func (s search) runTest(tests program) (Detection, error) {
	run := tests.command(context.Background(), "-test.run", "^"+regexp.QuoteMeta(s.mutant.oracles[0])+"$", "-test.failfast", "-test.timeout", testTimeout.String())
	run.Dir = filepath.Join(s.root, s.mutant.Package())
	output, err := run.CombinedOutput()
	var failed *exec.ExitError
	if err != nil && !errors.As(err, &failed) {
		return Detection{}, err
	}
	d, err := s.mutant.judgeTest(string(output), failed != nil)
	d.CPU = (run.ProcessState.UserTime() + run.ProcessState.SystemTime()).Seconds()
	return d, err
}

// judgeTest reads the output of a test. One that does not end has found nothing: a test bounds its own waits.
func (m Mutant) judgeTest(output string, failed bool) (Detection, error) {
	name := m.oracles[0]
	switch {
	case strings.Contains(output, "no tests to run"):
		return Detection{}, fmt.Errorf("there is no test %s", name)
	case strings.Contains(output, "panic: test timed out after"):
		return Detection{}, fmt.Errorf("%s took longer than %v, which says nothing about the bug", name, testTimeout)
	case failed:
		return Detection{Caught: true, oracle: name, message: failure(output)}, nil
	}
	return Detection{}, nil
}

var firstFailure = regexp.MustCompile(`(?m)^\s*(?:Error:\s+|Messages:\s+|panic: |\w+_test\.go:\d+: )(\S.*)$`)

// failure is the first line of a test's output that says what is wrong.
func failure(output string) string {
	if found := firstFailure.FindStringSubmatch(output); found != nil {
		return found[1]
	}
	return "it failed"
}
