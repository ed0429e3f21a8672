package main

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"lockd/internal/harness/campaign"
	"lockd/sim"
)

func runCommand() *cobra.Command {
	c := campaign.Campaign{RunWorld: campaign.RunWorld, Calibrate: campaign.Calibrate}
	var files resultFiles
	command := &cobra.Command{
		Use:   "run",
		Short: "Run many seeds, and check each run",
		Long: `Run many seeds, and check each run.

First the oracles are tested on histories that are known to be right or wrong. Each failure is printed with the oracle
that fired, the reason, and the command that replays the run.

One seed in twenty is run twice, on another thread, and must give the same hash. If a profile has fifty runs or more, a
fault that was injected twenty times and never made a difference is a failure too.

` + exitCodesHelp,
		Args: cobra.NoArgs,
		RunE: func(command *cobra.Command, _ []string) error {
			if err := c.Check(); err != nil {
				return err
			}
			if c.Jobs < 1 || c.CPULimit < 0 || c.TimeLimit < 0 || c.StallLimit < 0 {
				return fmt.Errorf("--jobs must be at least 1, and limits must not be negative")
			}
			c.Jobs = limitResources(c.Jobs)
			return cancellable(command.OutOrStdout(), func(ctx context.Context, out io.Writer) error {
				return runCampaign(ctx, &c, files, out)
			})
		},
	}
	flags := command.Flags()
	addSeedPlanFlags(flags, &c.SeedPlan)
	addJobsFlag(flags, &c.Jobs, "maximum number of parallel runs; reduced if processors or memory are short")
	flags.BoolVar(&c.Twice, "twice", false, "run every seed twice and compare the hashes, instead of one seed in twenty")
	flags.BoolVar(&c.StopAtFailure, "stop", false, "start no more runs after the first failure")
	flags.DurationVar(&c.CPULimit, "cpu", 0, "start no more runs after this much CPU time; 0 means no limit")
	flags.DurationVar(&c.TimeLimit, "time-limit", 0, "start no more runs after this much wall-clock time; 0 means no limit")
	addWatchdogFlag(flags, &c.Watchdog)
	files.addFlags(flags)
	return command
}

func addSeedPlanFlags(flags *pflag.FlagSet, p *campaign.SeedPlan) {
	// These are not list flags: a flag that is given twice replaces the list, and does not add to it.
	flags.StringVar(&p.Profiles, "profile", sim.Profiles()[0].Name, "profile of the runs; the seeds rotate through a comma-separated list")
	flags.StringVar(&p.NodeCounts, "nodes", "", "number of members, 1 to 9; the seeds rotate through a comma-separated list (default: the profile's)")
	addSizeFlags(flags, &p.WorldOptions)
	flags.Uint64Var(&p.Seeds, "seeds", 100, "total number of seeds, over all shards")
	flags.Uint64Var(&p.From, "from", 1, "the first seed; 0x... is hexadecimal")
	flags.StringVar(&p.Shard, "shard", "1/1", "run only part `I/N` of the seeds, as in 2/4; the N parts cover each seed once")
}

// runCampaign runs the seeds, shows its progress, and writes the results.
func runCampaign(ctx context.Context, c *campaign.Campaign, files resultFiles, out io.Writer) error {
	checkReports(files.json, files.junit)
	line, out := newProgress(c), messagesBeside(out, files.json, files.junit)
	result := c.Run(ctx, func(t *campaign.Tally, failed *campaign.Failure) {
		if failed != nil {
			line.clear()
			printFailure(out, *failed)
		}
		line.show(t)
	})
	line.clear()
	code := files.write(result)
	for _, f := range result.Failures {
		if f.Campaign { // the others were printed when they happened
			printFailure(out, f)
		}
	}
	printResult(out, result)
	return exitWith(code)
}

// printFailure prints what broke, and the command that shows it again.
func printFailure(out io.Writer, f campaign.Failure) {
	subject := fmt.Sprintf("seed %d", f.Seed)
	if f.Campaign {
		subject = "the campaign"
	}
	fmt.Fprintf(out, "%s: %s: %s\n    %s\n    with %v\n", subject, f.Oracle, f.Message, f.Command, campaign.ThisBuild())
}
