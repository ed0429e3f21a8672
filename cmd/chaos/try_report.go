package main

import (
	"fmt"
	"slices"

	"lockd/internal/harness/report"
	"lockd/internal/harness/tryout"
)

// describeAnswers returns the remarks with their evidence, and then a table of all answers.
func describeAnswers(result tryout.Result) (lines []report.Line) {
	say := func(format string, arguments ...any) {
		lines = append(lines, report.Line{Text: fmt.Sprintf(format, arguments...)})
	}
	var shown []report.Line
	for _, a := range result.Answers {
		if a.Remark == "" {
			continue
		}
		say("%s: %s", a.Name, describeAnswer(a))
		if !slices.Equal(shown, a.Evidence) {
			lines, shown = append(lines, a.Evidence...), a.Evidence
		}
		for _, line := range wrap(a.Remark, 90) {
			say("  %s", line)
		}
		say("")
	}
	for _, a := range result.Answers {
		say("%-12s %-58s %s", a.Name, a.Text, a.Word())
	}
	if result.Discarded > 0 {
		say("chaos itself stood still in %s, which did not count", counted(result.Discarded, "situation"))
	}
	return lines
}

func describeAnswer(a tryout.Answer) string {
	if len(a.Evidence) == 0 {
		return a.Word()
	}
	return fmt.Sprintf("no, in %d of %s", a.No, counted(a.No+a.Yes, "case"))
}
