package main

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/pflag"

	"lockd/internal/harness/campaign"
	"lockd/internal/harness/report"
	"lockd/internal/harness/trace"
	"lockd/sim"
	"lockd/sim/objectstore"
)

// maxReported is how many failures or histories one page shows.
const maxReported = 5

const htmlFlag = "html"

func addHTMLFlag(flags *pflag.FlagSet, name *string, what string) {
	flags.StringVar(name, htmlFlag, "", "write a report of "+what+" to this `file`, as one self-contained HTML page")
}

// writePage writes a report, unless its name is empty, and returns the exit code for that.
func writePage(name string, page func() *report.Page) int {
	return writeReport(name, func(out io.Writer) error {
		meter.Set("writing %s", name)
		return page().Write(out)
	})
}

// writeRun is writePage for one simulated run.
func writeRun(name, title string, world sim.Config, r sim.Report) int {
	return writePage(name, func() *report.Page {
		page := newPage(title)
		addRun(page, world, r)
		return page
	})
}

func newPage(title string) *report.Page {
	return &report.Page{Title: title, Footer: campaign.ThisBuild().String()}
}

// addRun adds a simulated run that has kept its trace.
func addRun(page *report.Page, world sim.Config, r sim.Report) {
	run := report.Run{Name: fmt.Sprint("seed ", r.Seed), Verdict: r.Verdict.String(), Log: r.Trace}
	run.Paragraphs = []string{fmt.Sprintf("Profile %s, %s; %s, %s.", world.Profile, describeSize(world, r), counted(r.Events, "event"), counted(r.Grants, "grant"))}
	if wasStopped(world, r) {
		run.Verdict = "stopped by --until"
	}
	if r.Trace == nil { // the run stands still, and could not be repeated up to there
		run.Log = trace.New(&trace.Options{}, nil)
	}
	if r.Verdict != sim.Pass && run.Log.Violation == nil {
		run.Paragraphs = append(run.Paragraphs, fmt.Sprintf("%s: %s", r.Oracle, r.Message))
	}
	run.Explanation = report.Explain(run.Log, explanationLines)
	if r.Oracle == sim.Linearizable || r.Oracle == sim.Sweep {
		run.Search = report.Search(&r.History)
	}
	page.Add(run)
}

// withTrace returns a run that keeps what a report needs.
func withTrace(world sim.Config) sim.Config {
	world.Record, world.History = true, world.Profile != objectstore.Profile.Name
	world.Trace = &trace.Options{Keep: true}
	return world
}

// failuresPage runs the first failures of a campaign again, and reports them. After a cancellation there may be no time
// for that, and a run that stalls would stall again: those get a sentence and their command.
func failuresPage(ctx context.Context, c *campaign.Campaign, r campaign.Result) *report.Page {
	page := newPage("chaos run")
	var failed []campaign.Failure
	for _, f := range r.Failures {
		if f.Campaign {
			page.Paragraphs = append(page.Paragraphs, fmt.Sprintf("The campaign: %s: %s", f.Oracle, f.Message))
		} else {
			failed = append(failed, f)
		}
	}
	page.Shares = min(len(failed), maxReported)
	for _, f := range failed[:page.Shares] {
		if ctx.Err() == nil && f.Oracle != string(campaign.Stalled) {
			world := withTrace(c.WorldOf(f.Seed))
			if again := c.Watch(ctx, runWithProgress, world); again.Oracle != sim.Cancelled {
				addRun(page, world, again)
				continue
			}
		}
		page.Paragraphs = append(page.Paragraphs, fmt.Sprintf("Seed %d: %s: %s. To repeat it: %s", f.Seed, f.Oracle, f.Message, f.Command))
	}
	page.Paragraphs = append(page.Paragraphs, fmt.Sprintf("%s. This page draws %d of %s.", describeResult(r), page.Count(), counted(len(failed), "failed run")))
	return page
}
