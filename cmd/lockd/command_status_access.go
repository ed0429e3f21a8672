package main

import (
	"fmt"
	"slices"
	"strings"

	"lockd/lockfsm"
	"lockd/server"
)

// accessMode is what members do about access rules.
type accessMode string

const (
	accessOpen       accessMode = "none"
	accessMissing    accessMode = "missing" // the cluster requires rules
	accessReportOnly accessMode = "report-only"
	accessEnforced   accessMode = "enforced"
	accessMixed      accessMode = "mixed" // of a cluster whose members differ in their mode or their rules
)

var accessSentences = map[accessMode]string{
	accessOpen:       "access rules: none; the cluster serves whoever may connect",
	accessReportOnly: "access rules: report only; the cluster logs what they would deny, and serves it",
	accessMissing:    "warning: the cluster requires access rules, and serves no client: restart its members with --access-rules",
	accessEnforced:   "access rules: enforced",
}

func accessOf(seen server.Inspected) accessMode {
	switch {
	case seen.AccessRules == "" && seen.RulesRequired:
		return accessMissing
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
	var version lockfsm.Version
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
		s.Access, version = accessOf(i.answer), max(version, i.answer.Version)
		s.RulesRequired = s.RulesRequired || i.answer.RulesRequired
	}
	s.accessText = accessSentences[s.Access]
	if s.Access == accessEnforced && version < lockfsm.AccessVersion {
		s.accessText += fmt.Sprintf("\nwarning: sessions have no owners and no quotas until all members run, and support cluster version %d",
			lockfsm.AccessVersion)
	}
	if len(descriptions) > 1 {
		lines := []string{"warning: the access rules of the members differ; give all of them the same file"}
		for _, description := range descriptions {
			lines = append(lines, listed(members[description])+": "+description)
		}
		s.Access, s.accessText = accessMixed, strings.Join(lines, "\n")
	}
}

func describeRules(seen server.Inspected) string {
	switch accessOf(seen) {
	case accessMissing:
		return "no rules, although the cluster requires them, so no client is served"
	case accessOpen:
		return "no rules, so whoever may connect is served"
	}
	return fmt.Sprintf("rules %s, %s", seen.AccessRules, accessOf(seen))
}

func (s clusterStatus) accessNotes() []string {
	if s.accessText == "" {
		return nil
	}
	var stale []number
	for _, node := range s.Nodes {
		if node.RulesStale && !slices.Contains(stale, node.Member) {
			stale = append(stale, node.Member)
		}
	}
	if len(stale) == 0 {
		return []string{s.accessText}
	}
	return []string{s.accessText, "warning: " + listed(stale) + " can't use the present rules file, so older rules and " +
		"credentials are in force; the log says why"}
}
