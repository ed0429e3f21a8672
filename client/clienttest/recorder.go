package clienttest

import (
	"context"
	"fmt"
	"io"
	"path"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"
)

// recorder is a testing.TB whose failure does not fail the test, because shrinking runs a failure many times.
type recorder struct {
	testing.TB
	story   story
	ctx     context.Context // ends at the first failure, or before the cleanups
	cancel  context.CancelFunc
	helpers sync.Map // the names of the functions that have called Helper
	exited  sync.Map // the labels of the copies that have crashed or exited

	recording sync.Mutex // guards the fields below
	failure   failure
	lateLogs  []string // after the failure
	cleanups  []func()
}

type failure struct {
	check string // tells failures of different kinds apart; empty: there is none
	text  string
	at    time.Duration
}

// skipped is the check of a run that Skip has ended.
const skipped = "skipped"

func (r *recorder) begin(t testing.TB) {
	r.TB = t
	r.ctx, r.cancel = context.WithCancel(context.Background())
	r.story.restart()
}

// fail keeps only the first failure. Later ones follow from it, or from stopping the run.
func (r *recorder) fail(check, text string) {
	if r.isDead() {
		return // a dead process reports nothing
	}
	r.recording.Lock()
	defer r.recording.Unlock()
	if r.failure.check == "" {
		r.failure = failure{check, text, r.story.end()}
		r.cancel()
	}
}

func (r *recorder) failureText() string { return r.firstFailure().text }

func (r *recorder) firstFailure() failure {
	r.recording.Lock()
	defer r.recording.Unlock()
	return r.failure
}

// Failed implements testing.TB.
func (r *recorder) Failed() bool { return r.firstFailure().check != "" && !r.Skipped() }

// Errorf implements testing.TB.
func (r *recorder) Errorf(format string, arguments ...any) {
	callers := r.callers()
	r.fail(strings.Join(callers, " "), callers[0]+": "+strings.TrimSuffix(fmt.Sprintf(format, arguments...), "\n"))
}

// Error implements testing.TB.
func (r *recorder) Error(arguments ...any) { r.Errorf("%s", fmt.Sprintln(arguments...)) }

// Fail implements testing.TB.
func (r *recorder) Fail() { r.Error("failed") }

// Fatalf implements testing.TB.
func (r *recorder) Fatalf(format string, arguments ...any) {
	r.Errorf(format, arguments...)
	runtime.Goexit()
}

// Fatal implements testing.TB.
func (r *recorder) Fatal(arguments ...any) { r.Fatalf("%s", fmt.Sprintln(arguments...)) }

// FailNow implements testing.TB.
func (r *recorder) FailNow() { r.Fatal("failed") }

// Logf implements testing.TB.
func (r *recorder) Logf(format string, arguments ...any) {
	text := strings.TrimSuffix(fmt.Sprintf(format, arguments...), "\n")
	r.story.detail("%s", text)
	r.recording.Lock()
	defer r.recording.Unlock()
	if r.failure.check != "" && len(r.lateLogs) < storyLines {
		r.lateLogs = append(r.lateLogs, text)
	}
}

// Log implements testing.TB.
func (r *recorder) Log(arguments ...any) { r.Logf("%s", fmt.Sprintln(arguments...)) }

// Output implements testing.TB.
func (r *recorder) Output() io.Writer { return logWriter{r} }

type logWriter struct{ to *recorder }

func (w logWriter) Write(text []byte) (int, error) {
	w.to.Logf("%s", text)
	return len(text), nil
}

// Skipf implements testing.TB. It skips the whole test.
func (r *recorder) Skipf(format string, arguments ...any) {
	r.fail(skipped, fmt.Sprintf(format, arguments...))
	runtime.Goexit()
}

// Skip implements testing.TB.
func (r *recorder) Skip(arguments ...any) { r.Skipf("%s", fmt.Sprintln(arguments...)) }

// SkipNow implements testing.TB.
func (r *recorder) SkipNow() { r.Skip() }

// Skipped implements testing.TB.
func (r *recorder) Skipped() bool { return r.firstFailure().check == skipped }

// Context implements testing.TB. It also ends at the first failure.
func (r *recorder) Context() context.Context { return r.ctx }

// Cleanup implements testing.TB. The function runs at the end of this run.
func (r *recorder) Cleanup(cleanup func()) {
	r.recording.Lock()
	defer r.recording.Unlock()
	r.cleanups = append(r.cleanups, cleanup)
}

func (r *recorder) nextCleanup() (cleanup func()) {
	r.recording.Lock()
	defer r.recording.Unlock()
	if last := len(r.cleanups) - 1; last >= 0 {
		cleanup, r.cleanups = r.cleanups[last], r.cleanups[:last]
	}
	return cleanup
}

// Helper implements testing.TB. It also counts for Copy.Call.
func (r *recorder) Helper() {
	caller, _ := stack().Next()
	r.helpers.Store(caller.Function, nil)
}

// callers returns the files and lines of the callers that are neither helpers nor in this package, the nearest first.
// There is at least one.
func (r *recorder) callers() (sites []string) {
	for frames := stack(); ; {
		frame, more := frames.Next()
		if _, helps := r.helpers.Load(frame.Function); !more || !helps && !strings.Contains(frame.Function, "/clienttest.(") {
			sites = append(sites, fmt.Sprintf("%s:%d", path.Base(frame.File), frame.Line))
		}
		if !more {
			return sites
		}
	}
}

// stack begins with the caller of its caller.
func stack() *runtime.Frames {
	counters := make([]uintptr, 16)
	return runtime.CallersFrames(counters[:runtime.Callers(3, counters)])
}
