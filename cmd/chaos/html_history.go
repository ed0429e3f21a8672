package main

import (
	"cmp"
	"fmt"
	"slices"

	"lockd/internal/harness/exitcode"
	"lockd/internal/harness/report"
	"lockd/internal/harness/trace"
	"lockd/linearizability"
	"lockd/schedule"
	"lockd/trials"
)

// checkedHistory is a history that `chaos check` reports.
type checkedHistory struct {
	title   string
	history *linearizability.History
	judged  linearizability.Verdict
	code    int
}

// keepReported adds a history to those that are reported, and keeps the worst ones.
func keepReported(kept []checkedHistory, next checkedHistory) []checkedHistory {
	order := []int{exitcode.Unsafe, exitcode.Unknown, exitcode.Pass}
	kept = append(kept, next)
	slices.SortStableFunc(kept, func(a, b checkedHistory) int {
		return cmp.Compare(slices.Index(order, a.code), slices.Index(order, b.code))
	})
	return slices.Delete(kept, min(len(kept), maxReported), len(kept))
}

func historiesPage(histories []checkedHistory, files int) *report.Page {
	page := newPage("chaos check")
	page.Shares = len(histories)
	for _, h := range histories {
		run := report.OfHistory(h.history, h.judged.Violation)
		run.Name, run.Verdict = h.title, verdictNames[h.code]
		run.Paragraphs = []string{fmt.Sprintf("%s, %s.", counted(len(h.history.Operations), "operation"), counted(h.history.Grants(), "grant"))}
		page.Add(run)
	}
	if len(histories) == 0 {
		page.Paragraphs = []string{"No history could be read from " + counted(files, "file") + "."}
	}
	return page
}

// writeTrial writes the report of a trial of real processes.
func writeTrial(name string, s schedule.Schedule, r *trials.Report) int {
	return writePage(name, func() *report.Page {
		run := report.OfHistory(&r.History, r.Judged.Violation)
		run.Name, run.Verdict = fmt.Sprint("seed ", s.Seed), verdictNames[reportCode(r)]
		run.Paragraphs = []string{fmt.Sprintf("%s and %s for %v: %s.", counted(s.Nodes, "member"), counted(s.Clients, "client"), s.Duration, describeReport(r))}
		for _, v := range r.Violations[:min(len(r.Violations), maxReported)] {
			run.Paragraphs = append(run.Paragraphs, v.Oracle+": "+v.Message)
		}
		run.Paragraphs = append(run.Paragraphs, r.Inconclusive()...)
		for _, fault := range r.Injections {
			run.Log.AddSpan(trace.Span{Kind: trace.FaultSpan, Label: describeTarget(fault.Strike), From: fault.From, To: fault.To})
		}
		page := newPage("chaos cluster")
		page.Add(run)
		return page
	})
}

func describeTarget(s schedule.Strike) string {
	switch {
	case s.Server != 0:
		return fmt.Sprintf("%v s%d", s.Fault, s.Server)
	case s.Client != 0:
		return fmt.Sprintf("%v c%d", s.Fault, s.Client)
	}
	return s.Fault.String()
}
