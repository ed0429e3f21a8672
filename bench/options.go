package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"lockd/bench/report"
	"lockd/bench/service"
)

// options are the command-line options of a benchmark.
type options struct {
	rounds    int
	duration  time.Duration
	limit     time.Duration
	subjects  names
	workloads names
	most      int
	clients   int
	locks     int
	json      string
	scratch   string
	against   string // another binary or source tree of lockd
	lenient   bool   // a missed target is not an error
	command   string // the command with the options that affect the figures
}

// choices are what the user of a benchmark can choose from. Without subjects there is only one, and --only chooses
// workloads.
type choices struct {
	subjects, workloads []string
	duration            time.Duration // how long a load is measured by default; zero: 3 s
	clients             int           // how many clients there are by default; zero: can't be chosen
	locks               int           // how many idle locks there are by default; zero: can't be chosen
	compares            bool          // --against is offered
	targets             bool          // --lenient is offered
}

// names are the chosen names. None means all.
type names []string

func (n *names) String() string { return strings.Join(*n, ",") }

func (n *names) Set(list string) error {
	*n = strings.Split(list, ",")
	return nil
}

func (n names) has(name string) bool {
	return len(n) == 0 || slices.ContainsFunc(n, func(one string) bool { return strings.EqualFold(one, name) })
}

// check returns an error if a name is not among the choices.
func (n names) check(choices []string) error {
	for _, one := range n {
		if !names(choices).has(one) {
			return fmt.Errorf("there is no %q: there are %s", one, strings.Join(choices, ", "))
		}
	}
	return nil
}

func parse(name string, choices choices, arguments []string) (*options, error) {
	o := new(options)
	flags := flag.NewFlagSet("bench "+name, flag.ContinueOnError)
	flags.IntVar(&o.rounds, "rounds", 3, "how many times everything is measured")
	flags.DurationVar(&o.duration, "time", cmp.Or(choices.duration, 3*time.Second), "how long a load is measured, in one round")
	flags.DurationVar(&o.limit, "limit", 90*time.Minute, "what is not measured by then is left out")
	flags.StringVar(&o.json, "json", "", "write all figures to this `file`")
	flags.StringVar(&o.scratch, "scratch", os.TempDir(), "`directory` on a real disk for data, which is removed at the end")
	if choices.clients > 0 {
		flags.IntVar(&o.clients, "clients", choices.clients, "how many clients there are")
	}
	if choices.locks > 0 {
		flags.IntVar(&o.locks, "locks", choices.locks, "how many idle locks are held")
	}
	if choices.compares {
		flags.StringVar(&o.against, "against", "", "also measure the servers of the lockd binary or source tree at this `path`")
	}
	if choices.targets {
		flags.BoolVar(&o.lenient, "lenient", false, "report a missed target, but don't fail: for a noisy machine")
	}
	if len(choices.subjects) > 0 {
		flags.Var(&o.subjects, "only", "measure only these, `names` with commas, of "+strings.Join(choices.subjects, ", "))
		if len(choices.workloads) > 0 {
			flags.Var(&o.workloads, "workloads", "run only these, `names` with commas, of "+strings.Join(choices.workloads, ", "))
		}
	} else {
		flags.Var(&o.workloads, "only", "run only these, `names` with commas, of "+strings.Join(choices.workloads, ", "))
		flags.IntVar(&o.most, "most", 10_000_000, "leave out greater cases than this `number`")
	}
	if err := flags.Parse(arguments); err != nil {
		return nil, err
	}
	o.command = "go run . " + name
	flags.Visit(func(f *flag.Flag) {
		if f.Name != "json" && f.Name != "scratch" && f.Name != "lenient" {
			o.command += fmt.Sprintf(" --%s %s", f.Name, f.Value)
		}
	})
	return o, errors.Join(o.check(choices), checkNoArguments(flags))
}

func (o *options) check(choices choices) error {
	switch {
	case o.rounds < 1:
		return fmt.Errorf("--rounds %d: nothing would be measured", o.rounds)
	case o.duration <= 0:
		return fmt.Errorf("--time %v: nothing would be measured", o.duration)
	case o.clients < 1 && choices.clients > 0:
		return fmt.Errorf("--clients %d: nothing would be measured", o.clients)
	case o.locks < 1 && choices.locks > 0:
		return fmt.Errorf("--locks %d: nothing would be measured", o.locks)
	}
	return errors.Join(o.subjects.check(choices.subjects), o.workloads.check(choices.workloads))
}

func checkNoArguments(flags *flag.FlagSet) error {
	if flags.NArg() > 0 {
		return fmt.Errorf("nothing is known about %q: names are given with --only", flags.Args())
	}
	return nil
}

// folder creates a directory for data. Call remove at the end.
func (o *options) folder() (path string, remove func(), err error) {
	const tmpfs = 0x01021994
	var system syscall.Statfs_t
	if err := syscall.Statfs(o.scratch, &system); err != nil {
		return "", nil, fmt.Errorf("%s: %w", o.scratch, err)
	}
	if system.Type == tmpfs {
		return "", nil, fmt.Errorf("%s is in memory, where an fsync costs nothing: name a directory on a disk with --scratch", o.scratch)
	}
	path, err = os.MkdirTemp(o.scratch, "lockd-bench-")
	return path, func() { _ = os.RemoveAll(path) }, err
}

// newReport returns an empty report of this run.
func (o *options) newReport(ctx context.Context, name, title string) (*report.Report, error) {
	module, err := service.FindModule(ctx, "lockd")
	if err != nil {
		return nil, err
	}
	return &report.Report{
		Name: name, Title: title, Command: o.command,
		Began: time.Now().UTC().Truncate(time.Second), Machine: report.ThisMachine(), Commit: report.CommitOf(module.Directory),
	}, nil
}
