package main

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestARemovalRestoresTheRulesAndSaysWhatRemains(t *testing.T) {
	t.Chdir(t.TempDir())
	succeed(t, "setup a b c --into .")
	rules := func() string { return filesBelow(t, ".")["member-3/access.yaml"] }
	before := rules()
	succeed(t, "access add billing")
	require.Regexp(t, `(?s)root@c:.*sessions close.*until it expires.*rm -r billing`, succeed(t, "access remove billing"))
	require.Equal(t, before, rules())

	wider := strings.Replace(before, `"cert:app"`, `"cert:app", "cert:a*"`, 1) + "report-only: true\n"
	require.NoError(t, os.WriteFile("wider", []byte(wider), 0o600))
	require.Regexp(t, `(?s)report-only.*lock or see: the rule in line \d+ matches it with cert:a\*`,
		lockd(nil, "access", "remove", "cert:app", "--access-rules", "wider").out)
}

func TestARefusedRemovalOrRotationChangesNothing(t *testing.T) {
	t.Chdir(t.TempDir())
	succeed(t, "setup a b c")
	succeed(t, "access add video --secret")
	succeed(t, "access add one --access-rules lockd-cluster/member-2/access.yaml")
	for line, cause := range map[string]string{
		"remove admin": "last administrator", "remove nobody": `names "nobody"`, "remove cert:*": "is a pattern",
		"remove video": "differ", "rotate video": "differ", "remove app --into elsewhere": "--into",
		"rotate app": "has a certificate", "rotate nobody": "none is named", "rotate ../x": "can't be the name",
	} {
		refusesAndChangesNothing(t, "access "+line, cause)
	}
}
