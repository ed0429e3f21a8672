package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"lockd/internal/product/overview"
	"lockd/lockfsm"
	"lockd/server"
)

func TestTheStatusWarnsWhereRulesProtectLessThanExpected(t *testing.T) {
	ruled := server.Inspected{AccessRules: "abc", Version: lockfsm.AccessVersion, RulesRequired: true}
	lacking, early := ruled, server.Inspected{AccessRules: "abc", Version: lockfsm.AccessVersion - 1}
	lacking.AccessRules = ""
	bootstrapped := server.Inspected{AccessRules: "abc", Version: 1, Supports: lockfsm.AccessVersion}
	for _, c := range []struct {
		first, second server.Inspected
		mode          overview.Mode
		text          string
	}{
		{ruled, early, overview.Enforced, `^access rules: enforced$`},
		{bootstrapped, bootstrapped, overview.Enforced, `^access rules: enforced$`},
		{early, early, overview.Enforced, `warning: sessions have no owners`},
		{ruled, lacking, overview.Mixed, `no rules, although the cluster requires them`},
		{lacking, lacking, overview.Missing, `restart its members with --access-rules`},
	} {
		var status clusterStatus
		status.assess(overview.Statuses{c.first, c.second})
		require.Equal(t, c.mode, status.Access)
		require.Regexp(t, c.text, strings.Join(status.accessNotes(), "\n"))
		require.Equal(t, c.first.RulesRequired, status.RulesRequired)
	}
}

func TestTheStatusWarnsWhileTheRulesFileIsUnusable(t *testing.T) {
	t.Parallel()
	g := startGuarded(t)
	warns := func() bool {
		return strings.Contains(g.ask("see", "status").out, "member 1 can't use the present rules")
	}
	g.write("access.yaml", "broken")
	g.Nodes[1].ReloadAccessRules()
	await(t, warns)
	g.writeRules("see")
	g.Nodes[1].ReloadAccessRules()
	await(t, func() bool { return !warns() })
}
