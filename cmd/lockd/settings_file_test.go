package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	"lockd/cmd/lockd/internal/clitest"
	"lockd/cmd/lockd/internal/exit"
)

func TestAnInvalidSettingIsNamedWithItsLine(t *testing.T) {
	for text, says := range map[string]string{
		"data: x\nid = 1\n":                       "could not find expected ':', while scanning a simple key from line 2 (the file must be YAML",
		"id = 1\n":                                "line 1: settings are written as key: value",
		"[serve]\nid = 1\n":                       "the file must be YAML",
		"id: 1\n---\ndata: x\n":                   "line 2: a second document begins here",
		"id: 1\ndata: \xe4\n":                     "line 2, data: the value is not UTF-8: save the file in that encoding",
		"id: 1\ndata: “/var/lib/lockd”\n":         "line 2, data: the value is in typographic quotes",
		"id: 1\nLOG_LEVEL: info\nlog-level: warn": "line 3: log-level is already set in line 2",
		"```yaml\nid: 1\n```\n":                   "line 1: this is a Markdown code fence",
		"data: x\n\tid: 1\n":                      "line 2: found a tab character",
		"id: 1\ndata: \u00a0\"x\"\n":              "line 2: YAML takes the special space",
		"a word\n":                                "settings are written as key: value, one a line",
		"id: 1\nPeer_Listn: x\n":                  "line 2: the key \"Peer_Listn\" is not known to lockd (did you mean peer-listen?)",
	} {
		got := lockd(nil, "serve", "--config", clitest.Configuration(t, text))
		require.Equal(t, exit.Usage, got.code, text)
		require.Contains(t, got.errors, says)
		require.Regexp(t, `^[^\n]*\n$`, got.errors, "one line")
	}
}
