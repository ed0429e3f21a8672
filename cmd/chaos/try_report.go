package main

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"lockd/internal/harness/report"
	"lockd/internal/harness/tryout"
)

// printAnswers prints the remarks with their evidence, and then a table of all answers.
func printAnswers(out io.Writer, result tryout.Result) {
	for _, a := range result.Answers {
		if a.Remark == "" {
			continue
		}
		for _, line := range evidenceOf(a) {
			fmt.Fprintln(out, line.Text)
		}
		fmt.Fprintf(out, "  %s\n\n", strings.Join(wrap(a.Remark, 90), "\n  "))
	}
	for _, a := range result.Answers {
		fmt.Fprintf(out, "%-12s %-58s %s\n", a.Name, a.Text, a.Word())
	}
	if result.Discarded > 0 {
		fmt.Fprintf(out, "chaos itself stood still in %s, which did not count\n", counted(result.Discarded, "situation"))
	}
}

// evidenceOf returns a heading, and the lines that show the first no.
func evidenceOf(a tryout.Answer) []report.Line {
	heading := a.Name + ": " + a.Word()
	if a.No > 0 && a.Yes > 0 {
		heading += fmt.Sprintf(", in %d of %d cases", a.No, a.No+a.Yes)
	}
	return slices.Concat([]report.Line{{Text: heading}}, a.Evidence)
}

// writeAnswers writes the page of --html, and returns the exit code for that.
func (t *lockTrial) writeAnswers(result tryout.Result) int {
	run := report.Run{Name: fmt.Sprint("seed ", t.Seed), Log: result.Log, Story: true}
	for _, a := range result.Answers {
		run.Paragraphs = append(run.Paragraphs, fmt.Sprintf("%s %s. %s", a.Text, strings.ToUpper(a.Word()), a.Remark))
		if len(a.Evidence) > 0 {
			run.Explanation = append(run.Explanation, evidenceOf(a)...)
		}
	}
	return writePage(t.html, func() *report.Page {
		page := newPage("chaos try -- " + strings.Join(t.driver, " "))
		page.Add(run)
		return page
	})
}
