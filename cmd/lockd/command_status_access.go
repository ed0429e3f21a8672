package main

import (
	"fmt"
	"slices"
	"strings"

	"lockd/server"
)

// accessMode is what members do about access rules.
type accessMode string

const (
	accessOpen       accessMode = "none"
	accessReportOnly accessMode = "report-only"
	accessEnforced   accessMode = "enforced"
	accessMixed      accessMode = "mixed" // of a cluster whose members differ in their mode or their rules
)

var accessSentences = map[accessMode]string{
	accessOpen:       "access rules: none; the cluster serves whoever may connect",
	accessReportOnly: "access rules: report only; the cluster logs what they would deny, and serves it",
	accessEnforced:   "access rules: enforced",
}

func accessOf(seen server.Inspected) accessMode {
	switch {
	case seen.AccessRules == "":
		return accessOpen
	case seen.ReportOnly:
		return accessReportOnly
	}
	return accessEnforced
}

// describeAccess sets the mode of the members that have answered, and its text. Each member enforces only its own file,
// so any difference is worth a warning.
func (s *clusterStatus) describeAccess(inspections []inspection) {
	var descriptions []string
	members := map[string][]number{}
	for _, i := range inspections {
		if i.err != nil {
			continue
		}
		description, id := describeRules(i.answer), number(i.answer.Node.ID)
		if members[description] == nil {
			descriptions = append(descriptions, description)
		}
		if !slices.Contains(members[description], id) { // several endpoints may lead to one member
			members[description] = append(members[description], id)
		}
		s.Access = accessOf(i.answer)
	}
	s.accessText = accessSentences[s.Access]
	if len(descriptions) > 1 {
		lines := []string{"warning: the access rules of the members differ; give all of them the same file"}
		for _, description := range descriptions {
			lines = append(lines, listed(members[description])+": "+description)
		}
		s.Access, s.accessText = accessMixed, strings.Join(lines, "\n")
	}
}

func describeRules(seen server.Inspected) string {
	if seen.AccessRules == "" {
		return "no rules, so whoever may connect is served"
	}
	return fmt.Sprintf("rules %s, %s", seen.AccessRules, accessOf(seen))
}

func (s clusterStatus) accessNotes() []string {
	if s.accessText == "" {
		return nil
	}
	return []string{s.accessText}
}
