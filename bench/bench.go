package main

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"os"
	"strconv"
	"time"

	"lockd/bench/report"
	"lockd/bench/service"
	"lockd/bench/workload"
)

// bench is one run of a benchmark.
type bench struct {
	*options
	folder string
	report *report.Report
	failed int // how many measurements have failed
}

// runBenchmark runs a benchmark from its options to its report. The report is printed even after an error, so that the
// figures of an hour are not lost because the last one failed. A broken promise is an error, too.
func runBenchmark(ctx context.Context, o *options, name, title string, work func(context.Context, *bench) error) error {
	ctx, cancel := context.WithTimeout(ctx, o.limit)
	defer cancel()
	folder, remove, err := o.folder()
	if err != nil {
		return err
	}
	defer remove()
	r, err := o.newReport(ctx, name, title)
	if err != nil {
		return err
	}
	b := &bench{options: o, folder: folder, report: r}
	err = work(ctx, b)
	if err == nil && ctx.Err() != nil {
		err = fmt.Errorf("the run was interrupted, and its last round is incomplete: %w", ctx.Err())
	}
	if err != nil {
		b.note("%v", err)
	}
	return errors.Join(err, b.finish(), broken(r.Workloads), b.missed())
}

// finish prints the tables, and writes the JSON if a file was given.
func (b *bench) finish() error {
	r := b.report
	fmt.Printf("\n%s\ncommit %s\n", r.Machine, r.Commit)
	for _, s := range r.Subjects {
		fmt.Printf("%s %s: %s\n", s.Name, s.Version, s.Settings)
	}
	for i := range r.Workloads {
		w := &r.Workloads[i]
		fmt.Printf("\n%s: %s\n\n%s", w.Name, w.About, w.Table())
		for _, remark := range r.Remarks(w) {
			fmt.Printf("- %s\n", remark)
		}
	}
	for _, note := range r.Notes {
		fmt.Println("NOTE:", note)
	}
	if b.json == "" {
		return nil
	}
	return r.Write(b.json)
}

// broken returns an error that lists the broken promises.
func broken(workloads []report.Workload) error {
	var errs []error
	for i := range workloads {
		for _, finding := range workloads[i].Findings() {
			if finding.Broken() {
				errs = append(errs, fmt.Errorf("%s: %s", workloads[i].Name, finding))
			}
		}
	}
	return errors.Join(errs...)
}

// missed returns an error that lists the missed targets, unless --lenient is given.
func (b *bench) missed() error {
	var errs []error
	for _, w := range b.report.Workloads {
		for _, target := range w.Targets {
			if verdict, missed := w.Verdict(target); missed && !b.lenient {
				errs = append(errs, fmt.Errorf("%s: %s", w.Name, verdict))
			}
		}
	}
	return errors.Join(errs...)
}

// complete returns an error if a measurement has failed. A target must not be met by the rounds that were left.
func (b *bench) complete() error {
	if b.failed > 0 {
		return fmt.Errorf("%d of the measurements failed", b.failed)
	}
	return nil
}

// startOne starts a cluster with a directory of its own.
func (b *bench) startOne(ctx context.Context, s *service.System, timing service.Timing) (*service.Cluster, error) {
	folder, err := os.MkdirTemp(b.folder, "data-"+s.Name+"-")
	if err != nil {
		return nil, err
	}
	return s.Start(ctx, folder, timing)
}

type load func(context.Context, *service.Cluster, int, time.Duration) (workload.Figures, error)

// interleave measures all systems in each round, with each number of clients.
func (b *bench) interleave(ctx context.Context, w *report.Workload, clusters []*service.Cluster, sizes []int, run load) {
	for round := range b.rounds {
		b.round(ctx, w, clusters, sizes, run, round)
	}
}

func (b *bench) round(ctx context.Context, w *report.Workload, clusters []*service.Cluster, sizes []int, run load, round int) {
	for _, clients := range sizes {
		for _, c := range inTurn(clusters, round) {
			b.measure(ctx, w, c.System.Name, strconv.Itoa(clients), round, func() (workload.Figures, error) {
				return run(ctx, c, clients, b.duration)
			})
		}
	}
}

// inTurn yields the subjects with their indexes. Each round begins with another one, because going first, right after
// another size, can bias a result.
func inTurn[T any](subjects []T, round int) iter.Seq2[int, T] {
	return func(yield func(int, T) bool) {
		for turn := range subjects {
			if i := (turn + round) % len(subjects); !yield(i, subjects[i]) {
				return
			}
		}
	}
}

// measure adds a point to a workload. A failed measurement is noted, and the others go on. Once the time limit has
// passed, nothing more is measured.
func (b *bench) measure(ctx context.Context, w *report.Workload, system, c string, round int, run func() (workload.Figures, error)) {
	if ctx.Err() != nil {
		return
	}
	figures, err := run()
	if err != nil {
		b.failed++
		b.note("round %d, %s, %s %s: %v", round+1, w.Name, c, w.Case, err)
		return
	}
	w.Add(system, c, round, figures)
	first := w.Metrics[0].Name
	logf("round %d, %s, %s %s, %s: %.1f %s", round+1, w.Name, c, w.Case, system, figures[first], first)
}

// note logs what went wrong, and keeps it for the report.
func (b *bench) note(text string, values ...any) {
	note := fmt.Sprintf(text, values...)
	logf("%s", note)
	b.report.Notes = append(b.report.Notes, note)
}

func logf(text string, values ...any) { fmt.Fprintf(os.Stderr, text+"\n", values...) }
