package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"lockd/lockfsm"
	"lockd/server"
)

func TestTheStatusWarnsWhereRulesProtectLessThanExpected(t *testing.T) {
	ruled := server.Inspected{AccessRules: "abc", Version: lockfsm.AccessVersion, RulesRequired: true}
	lacking, early := ruled, server.Inspected{AccessRules: "abc", Version: lockfsm.AccessVersion - 1}
	lacking.AccessRules = ""
	for _, c := range []struct {
		first, second server.Inspected
		mode          accessMode
		text          string
	}{
		{ruled, early, accessEnforced, `^access rules: enforced$`},
		{early, early, accessEnforced, `warning: sessions have no owners`},
		{ruled, lacking, accessMixed, `no rules, although the cluster requires them`},
		{lacking, lacking, accessMissing, `restart its members with --access-rules`},
	} {
		var status clusterStatus
		status.describeAccess([]inspection{{answer: c.first}, {answer: c.second}})
		require.Equal(t, c.mode, status.Access)
		require.Regexp(t, c.text, status.accessText)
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
