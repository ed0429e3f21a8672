package main

import (
	"cmp"
	"fmt"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"lockd/bench/clients/programs"
)

// row is a row of the table: a question, and the answer for each service that was tried.
type row struct {
	question string
	answer   func(*finding) string
}

var rows = []row{
	{"two copies work at the same time", func(f *finding) string {
		if longest := slices.Max(f.each(func(o outcome) time.Duration { return o.both })); longest > 0 {
			return "for " + seconds(longest) + " s"
		}
		return "never"
	}},
	{"stopped past its lease: late writes", func(f *finding) string {
		least, most := math.MaxInt, 0
		for _, o := range f.outcomes {
			least, most = min(least, o.late), max(most, o.late)
		}
		if least == most {
			return strconv.Itoa(most)
		}
		return fmt.Sprintf("%d–%d", least, most)
	}},
	{"the token lets the resource refuse them", func(f *finding) string {
		if slices.ContainsFunc(f.outcomes, func(o outcome) bool { return !o.rises }) {
			return "no"
		}
		return "yes"
	}},
	{"told to end: the next copy works after … s", func(f *finding) string {
		return spread(f.each(func(o outcome) time.Duration { return o.given }))
	}},
	{"killed: the next copy works after … s", func(f *finding) string {
		return spread(f.each(func(o outcome) time.Duration { return o.takenOver }))
	}},
	{"service away: the holder stops after … s", func(f *finding) string {
		return spread(f.each(func(o outcome) time.Duration { return o.alone }))
	}},
	{"service back: every copy works again after … s", func(f *finding) string {
		return spread(f.each(func(o outcome) time.Duration { return o.returned }))
	}},
}

func (f *finding) each(figure func(outcome) time.Duration) []time.Duration {
	var all []time.Duration
	for _, o := range f.outcomes {
		all = append(all, figure(o))
	}
	return all
}

// table returns the table in Markdown.
func table(findings []*finding) (string, error) {
	cells := [][]string{{""}, {"client"}, {"servers"}, {"lines of the program"}}
	for _, r := range rows {
		cells = append(cells, []string{r.question})
	}
	for _, f := range findings {
		lines, err := programs.Lines(f.contender.source)
		if err != nil {
			return "", err
		}
		column := []string{f.contender.name, f.client, cmp.Or(f.system.Version, "not installed"), fmt.Sprint(lines)}
		for _, r := range rows {
			if len(f.outcomes) == 0 {
				column = append(column, "not run")
				continue
			}
			column = append(column, r.answer(f))
		}
		for i, cell := range column {
			cells[i] = append(cells[i], cell)
		}
	}
	return markdown(cells), nil
}

func markdown(cells [][]string) string {
	widths := make([]int, len(cells[0]))
	for _, line := range cells {
		for i, cell := range line {
			widths[i] = max(widths[i], len([]rune(cell)))
		}
	}
	var text strings.Builder
	for i, line := range cells {
		for j, cell := range line {
			fmt.Fprintf(&text, "| %-*s ", widths[j], cell)
		}
		text.WriteString("|\n")
		if i == 0 {
			for _, width := range widths {
				text.WriteString("|" + strings.Repeat("-", width+2))
			}
			text.WriteString("|\n")
		}
	}
	return text.String()
}

// spread returns the median in seconds, with the minimum and the maximum in parentheses.
func spread(all []time.Duration) string {
	slices.Sort(all)
	middle, least, most := seconds(all[len(all)/2]), seconds(all[0]), seconds(all[len(all)-1])
	if least == most {
		return middle
	}
	return fmt.Sprintf("%s (%s–%s)", middle, least, most)
}

func seconds(d time.Duration) string {
	switch {
	case d == never:
		return "never"
	case d < time.Second:
		return fmt.Sprintf("%.2f", d.Seconds())
	}
	return fmt.Sprintf("%.1f", d.Seconds())
}

// replaceTable replaces the first table of a page.
func replaceTable(page, table string) error {
	text, err := os.ReadFile(page)
	if err != nil {
		return err
	}
	start := strings.Index("\n"+string(text), "\n|")
	if start < 0 {
		return fmt.Errorf("%s has no table", page)
	}
	end := start
	for line := range strings.Lines(string(text[start:])) {
		if !strings.HasPrefix(line, "|") {
			break
		}
		end += len(line)
	}
	return os.WriteFile(page, []byte(string(text[:start])+table+string(text[end:])), 0o644)
}
