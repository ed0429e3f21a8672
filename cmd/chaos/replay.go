package main

import (
	"bytes"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"lockd/internal/campaign"
	"lockd/internal/exitcode"
	"lockd/linearizability"
	"lockd/schedule"
	"lockd/sim"
)

// replayFlags is one `chaos replay`.
type replayFlags struct {
	target
	trace   bool
	until   uint64
	record  string
	history string
}

func replayCommand() *cobra.Command {
	var p replayFlags
	command := &cobra.Command{
		Use:   "replay [FILE]",
		Short: "Run one seed or schedule file again, and print what happens",
		Long: `Run one seed or schedule file again, and print what happens.

A schedule file (docs/schedules.md) has all faults of the run. If it names an oracle, the replay says whether that
oracle still fires. The exit code is that of the run.

` + exitCodesHelp,
		Args: cobra.MaximumNArgs(1),
		RunE: func(command *cobra.Command, files []string) error {
			world, err := p.world(command, files)
			if err != nil {
				return err
			}
			return p.replay(world, command.OutOrStdout())
		},
	}
	p.addFlags(command)
	flags := command.Flags()
	flags.BoolVar(&p.trace, "trace", false, "print a timeline: elections, grants with their tokens, and faults")
	flags.Uint64Var(&p.until, "until", 0, "stop after this many events, and print the state of all members and clients")
	flags.StringVar(&p.record, "record", "", "write the faults of the run to this schedule file, for replay")
	flags.StringVar(&p.history, "history", "", "write the clients' history to this file, for check")
	return command
}

func (p *replayFlags) replay(world sim.Config, out io.Writer) error {
	out = messagesBeside(out, p.record, p.history)
	world.Until, world.Record, world.History = p.until, p.record != "", p.history != ""
	if err := campaign.CheckWorld(world); err != nil {
		return err
	}
	if p.trace {
		world.Tell = func(at time.Duration, sentence string) { fmt.Fprintf(out, "%12.6f  %s\n", at.Seconds(), sentence) }
	}
	report := campaign.RunWorld(world)
	printRun(out, report)
	if err := p.write(world, report); err != nil {
		return harnessError{err}
	}
	if p.until > 0 && report.State != "" {
		fmt.Fprint(out, report.State)
	}
	if world.Schedule != nil && world.Schedule.Oracle != "" && p.until == 0 {
		fmt.Fprintln(out, judgeAgain(world.Schedule.Oracle, string(report.Oracle)))
	}
	if report.Verdict == sim.Pass {
		return nil
	}
	fmt.Fprintf(out, "%s: %s\n", report.Oracle, report.Message)
	return exit(exitcode.OfVerdict(report.Verdict))
}

// write writes the files that the flags name.
func (p *replayFlags) write(world sim.Config, r sim.Report) error {
	if p.record != "" {
		if err := writeSchedule(p.record, campaign.Recorded(world, r)); err != nil {
			return err
		}
	}
	if p.history == "" {
		return nil
	}
	var content bytes.Buffer
	if err := linearizability.Encode(&content, &r.History); err != nil {
		return err
	}
	return writeFile(p.history, content.Bytes())
}

// printRun prints a line about the run, and one for each kind of fault in it.
func printRun(out io.Writer, r sim.Report) {
	fmt.Fprintf(out, "seed %d: %v, hash %016x, %d events, %d grants, %v simulated\n", r.Seed, r.Verdict, r.Hash, r.Events, r.Grants, r.Simulated)
	for f, count := range r.Faults {
		if count.Injected > 0 {
			fmt.Fprintf(out, "    %v: injected %d, observed %d\n", schedule.Fault(f), count.Injected, count.Observed)
		}
	}
}

// judgeAgain says whether the judge fired that the schedule names.
func judgeAgain(named, fired string) string {
	switch fired {
	case named:
		return named + " fires again"
	case "":
		return named + " does not fire any more"
	}
	return fmt.Sprintf("%s does not fire: %s does", named, fired)
}
