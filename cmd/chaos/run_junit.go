package main

import (
	"encoding/xml"
	"fmt"
	"io"

	"lockd/internal/harness/campaign"
)

// The JUnit file has one suite: a case for the runs of each profile that passed, and one for each failure. So a
// dashboard counts dozens of cases, and not millions.

type suite struct {
	XMLName    xml.Name        `xml:"testsuite"`
	Name       string          `xml:"name,attr"`
	Tests      int             `xml:"tests,attr"`
	Failures   int             `xml:"failures,attr"`
	Errors     int             `xml:"errors,attr"`
	Skipped    int             `xml:"skipped,attr"`
	Time       string          `xml:"time,attr"`
	Properties []junitProperty `xml:"properties>property"`
	Cases      []testCase      `xml:"testcase"`
	Output     string          `xml:"system-out"`
}

type testCase struct {
	Class   string        `xml:"classname,attr"`
	Name    string        `xml:"name,attr"`
	Failure *junitProblem `xml:"failure"`
	Error   *junitProblem `xml:"error"` // the outcome is unknown, or the simulator failed
	Skipped *junitSkip    `xml:"skipped"`
}

type junitProperty struct {
	Name  string `xml:"name,attr"`
	Value string `xml:"value,attr"`
}

type junitSkip struct {
	Message string `xml:"message,attr"`
}

type junitProblem struct {
	Type    string `xml:"type,attr"`
	Message string `xml:"message,attr"`
	Text    string `xml:",chardata"`
}

func writeJUnit(r campaign.Result, out io.Writer) error {
	s := suite{Name: "chaos run", Time: fmt.Sprintf("%.3f", r.Wall.Seconds()), Output: r.Campaign.Command()}
	for _, p := range r.Profiles {
		name := fmt.Sprintf("%d of %d seeds from %d to %d passed", p.Passed, p.Seeds, p.First, p.Last)
		s.Cases = append(s.Cases, testCase{Class: "chaos." + p.Name, Name: name})
	}
	for _, f := range r.Failures {
		s.add(f)
	}
	if r.NotRun > 0 {
		s.Cases = append(s.Cases, testCase{Class: "chaos.campaign", Name: "seeds not run", Skipped: &junitSkip{notRun(r)}})
		s.Skipped++
	}
	build := campaign.ThisBuild()
	s.Properties = []junitProperty{{"commit", build.Commit}, {"go_version", build.GoVersion}, {"not_run", fmt.Sprint(r.NotRun)}}
	s.Tests = len(s.Cases)
	if _, err := io.WriteString(out, xml.Header); err != nil {
		return err
	}
	encoder := xml.NewEncoder(out)
	encoder.Indent("", "  ")
	if err := encoder.Encode(s); err != nil {
		return err
	}
	_, err := io.WriteString(out, "\n")
	return err
}

func (s *suite) add(f campaign.Failure) {
	c := testCase{Class: "chaos." + f.Profile, Name: fmt.Sprintf("seed %d", f.Seed)}
	if f.Campaign {
		c = testCase{Class: "chaos.campaign", Name: f.Message}
	}
	what := &junitProblem{Type: f.Oracle, Message: f.Message, Text: f.Command}
	if f.Code == campaign.ExitUnknown || f.Code == campaign.ExitHarness {
		c.Error = what
		s.Errors++
	} else {
		c.Failure = what
		s.Failures++
	}
	s.Cases = append(s.Cases, c)
}
