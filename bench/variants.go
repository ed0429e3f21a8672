package main

import (
	"context"
	"errors"
	"slices"
	"strconv"

	"lockd/bench/report"
	"lockd/bench/service"
)

// comparison is a command that measures variants of lockd against a baseline. All of them are in variants_table.go.
type comparison struct {
	name, title string
	choices     choices              // the subjects are the variants, unless they are given
	check       func(*options) error // may be nil
	variants    []variant            // those of this tree come first
	contests    []contest
}

// variant is one way to run the servers.
type variant struct {
	name   string
	other  bool // it has the servers of --against, and is left out without them
	always bool // it is measured whatever --only says

	// settings and configure say how its servers differ from the defaults. The report lists all variants of this tree
	// that have no settings as one subject.
	settings  string
	configure func(*bench, *service.System) (*service.System, error)
	explained bool // the report has the choices that were made for lockd
}

// contest is a workload of a comparison.
type contest struct {
	name, about string
	counts      string // what a case counts
	sizes       []int  // nil: --clients
	metrics     []report.Metric
	quotients   []quotient
	targets     []target
	measure     method
}

// method is how a contest is measured. The points that it has added before an error are reported.
type method func(context.Context, *bench, *measurement) error

// measurement is one run of a contest.
type measurement struct {
	contest contest
	systems []*service.System
	sizes   []int
	tables  []*report.Workload
}

// target bounds a quotient of one subject, with each size.
type target struct {
	subject  string
	quotient quotient
	bound    float64
}

// run is the command.
func (c comparison) run(ctx context.Context, arguments []string) error {
	o, err := parse(c.name, c.offered(), arguments)
	if err == nil && c.check != nil {
		err = c.check(o)
	}
	if err != nil {
		return err
	}
	return runBenchmark(ctx, o, c.name, c.title, func(ctx context.Context, b *bench) error {
		systems, err := b.buildVariants(ctx, c.variants)
		if err != nil {
			return err
		}
		for _, t := range c.contests {
			if b.workloads.has(t.name) {
				err = errors.Join(err, b.runContest(ctx, t, systems))
			}
		}
		return errors.Join(err, b.complete())
	})
}

// offered completes the choices from the variants and the contests.
func (c comparison) offered() choices {
	offered := c.choices
	offered.compares = true
	for _, v := range c.variants {
		if c.choices.subjects == nil && !(v.other && v.always) {
			offered.subjects = append(offered.subjects, v.name)
		}
	}
	for _, t := range c.contests {
		offered.targets = offered.targets || len(t.targets) > 0
		if len(c.contests) > 1 {
			offered.workloads = append(offered.workloads, t.name)
		}
	}
	return offered
}

// buildVariants returns a system for each chosen variant, and lists them in the report.
func (b *bench) buildVariants(ctx context.Context, variants []variant) (systems []*service.System, _ error) {
	logf("building lockd")
	lockd, err := service.Lockd(ctx, b.folder)
	if err != nil {
		return nil, err
	}
	var others []string
	for _, v := range variants {
		switch {
		case !v.always && !b.subjects.has(v.name):
		case v.other:
			others = append(others, v.name)
		default:
			s, err := v.system(b, lockd)
			if err != nil {
				return nil, err
			}
			systems = append(systems, s)
			b.list(v.subject(lockd))
		}
	}
	theirs, err := b.otherServers(ctx, others...)
	return append(systems, theirs...), err
}

func (v variant) system(b *bench, lockd *service.System) (*service.System, error) {
	s := *lockd
	s.Name = v.name
	if v.configure == nil {
		return &s, nil
	}
	return v.configure(b, &s)
}

func (v variant) subject(lockd *service.System) report.Subject {
	s := report.Subject{Name: lockd.Name, Version: lockd.Version, Settings: lockd.Settings}
	if v.settings != "" {
		s.Name, s.Settings = v.name, v.settings
	}
	if v.explained {
		s.Choices = lockd.Choices
	}
	return s
}

func (b *bench) list(s report.Subject) {
	if !slices.ContainsFunc(b.report.Subjects, func(listed report.Subject) bool { return listed.Name == s.Name }) {
		b.report.Subjects = append(b.report.Subjects, s)
	}
}

// runContest adds a contest's figures and their quotients to the report.
func (b *bench) runContest(ctx context.Context, t contest, systems []*service.System) error {
	m := &measurement{contest: t, systems: systems, sizes: t.sizes}
	if m.sizes == nil {
		m.sizes = []int{b.clients}
	}
	err := t.measure(ctx, b, m)
	for _, w := range m.tables {
		for _, q := range t.quotients {
			q.addTo(w)
		}
		b.report.Workloads = append(b.report.Workloads, *w)
	}
	return err
}

// addTable returns a new table of the report, with the columns and targets of the contest.
func (m *measurement) addTable() *report.Workload {
	t := m.contest
	w := &report.Workload{Name: t.name, About: t.about, Case: t.counts, Metrics: slices.Clone(t.metrics)}
	for _, q := range t.quotients {
		if !q.hidden {
			w.Metrics = append(w.Metrics, report.Metric{Name: q.name, Lower: q.metric.Lower})
		}
	}
	for _, size := range m.sizes {
		for _, target := range t.targets {
			w.Targets = append(w.Targets, report.Target{
				Subject: target.subject, Case: strconv.Itoa(size),
				Metric: target.quotient.name, Bound: target.bound, Maximum: target.quotient.metric.Lower,
			})
		}
	}
	m.tables = append(m.tables, w)
	return w
}
