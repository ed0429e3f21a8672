package report

import (
	_ "embed" // for preface
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// Document writes benchmarks.md and its plots into a folder. The story is a handwritten Markdown file that is appended,
// if it exists.
func Document(folder, story string, reports []*Report) error {
	return writePage(folder, story, nil, reports)
}

// Update is Document, but keeps those sections of the folder's benchmarks.md for which there is no new report.
func Update(folder, story string, reports []*Report) error {
	page, err := os.ReadFile(filepath.Join(folder, "benchmarks.md"))
	if err != nil {
		return err
	}
	var kept []section
	for _, text := range strings.Split(string(page), heading)[1:] {
		if title, _, _ := strings.Cut(text, "\n"); commandLine.MatchString(text) {
			kept = append(kept, section{title, heading + text})
		}
	}
	return writePage(folder, story, kept, reports)
}

// section is the Markdown of one report.
type section struct{ title, text string }

// heading begins a section.
const heading = "\n## "

// commandLine tells the section of a report from those of the preface and the story.
var commandLine = regexp.MustCompile("(?m)^`go run [^`]+` in bench/, ")

// writePage writes the sections. A report replaces the section with its title, or else adds one.
func writePage(folder, story string, sections []section, reports []*Report) error {
	for _, r := range reports {
		plot := ""
		if len(r.plots()) > 0 {
			plot = "benchmarks-" + r.Name + ".svg"
			if err := write(filepath.Join(folder, plot), r.Plot()); err != nil {
				return err
			}
		}
		var text strings.Builder
		r.section(&text, plot)
		if at := slices.IndexFunc(sections, func(s section) bool { return s.title == r.Title }); at >= 0 {
			sections[at].text = text.String()
		} else {
			sections = append(sections, section{r.Title, text.String()})
		}
	}
	var out strings.Builder
	out.WriteString(strings.Replace(preface, "CONTENTS", contents(sections), 1))
	for _, s := range sections {
		out.WriteString(s.text)
	}
	told, err := os.ReadFile(story)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if len(told) > 0 {
		fmt.Fprintf(&out, "\n%s", told)
	}
	return write(filepath.Join(folder, "benchmarks.md"), out.String())
}

// preface is what a reader needs to know before the figures.
//
//go:embed preface.md
var preface string

// contents returns links to the sections.
func contents(sections []section) string {
	links := make([]string, len(sections))
	for i, s := range sections {
		links[i] = fmt.Sprintf("- [%s](#%s)", s.title, strings.ReplaceAll(strings.ToLower(s.title), " ", "-"))
	}
	return strings.Join(links, "\n")
}

func (r *Report) section(out *strings.Builder, plot string) {
	fmt.Fprintf(out, "%s%s\n\n", heading, r.Title)
	if plot != "" {
		fmt.Fprintf(out, "![%s](%s)\n\n", r.Title, plot)
	}
	fmt.Fprintf(out, "`%s` in bench/, %s, commit %s. %s.\n", r.Command, r.Began.Format("2006-01-02"), r.Commit, r.Machine)
	for i := range r.Workloads {
		r.describe(out, &r.Workloads[i])
	}
	for _, note := range r.Notes {
		fmt.Fprintf(out, "\nNote: %s\n", note)
	}
	fmt.Fprintf(out, "\n**Settings**\n\n")
	for _, s := range r.Subjects {
		fmt.Fprintf(out, "- **%s** %s: %s.\n", s.Name, s.Version, s.Settings)
		for _, choice := range s.Choices {
			fmt.Fprintf(out, "  - %s\n", choice)
		}
	}
}

func (r *Report) describe(out *strings.Builder, w *Workload) {
	fmt.Fprintf(out, "\n### Workload `%s`\n\n%s\n\n%s", w.Name, w.About, w.Table())
	for i, remark := range r.Remarks(w) {
		if i == 0 {
			out.WriteString("\n")
		}
		fmt.Fprintf(out, "- %s\n", remark)
	}
}
