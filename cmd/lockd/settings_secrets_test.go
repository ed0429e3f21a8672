package main

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"lockd/cmd/lockd/internal/clitest"
)

func TestNoCommandShowsASecret(t *testing.T) {
	text, err := os.ReadFile("../../clients/vectors-config.json")
	require.NoError(t, err)
	var vectors struct{ Secrets []string }
	require.NoError(t, json.Unmarshal(text, &vectors))
	t.Chdir(t.TempDir())
	for _, value := range vectors.Secrets {
		refuses := func(environment []string, words string, more ...string) {
			got := lockd(environment, slices.Concat(strings.Fields(words), more)...)
			require.Contains(t, got.errors, "seems to be a secret", "%s %q", words, more)
			require.NotContains(t, strings.ToLower(got.out+got.errors), "hush", words)
		}
		for words, flags := range map[string]string{
			"list":          "endpoints tls-key tls-ca credential-file timeout",
			"serve --check": "peers listen advertise peer-key client-ca access-rules",
			"cert client a": "ca",
		} {
			for flag := range strings.FieldsSeq(flags) {
				refuses(nil, words, "--"+flag+"="+value)
				refuses([]string{"LOCKD_" + strings.ToUpper(strings.ReplaceAll(flag, "-", "_")) + "=" + value}, words)
				refuses(nil, words, "--config", clitest.Configuration(t, fmt.Sprintf("data: x\n%s: %q", flag, value)))
			}
		}
		refuses([]string{"LOCKD_CONFIG=" + value}, "list")
		refuses(nil, "access export --urls", value)
		refuses(nil, "status", value)
		refuses(nil, "snapshot restore", value)
		refuses(nil, "member add", "4="+value)
	}
}

func TestANewPathMayBeNamedByAHash(t *testing.T) {
	t.Chdir(t.TempDir())
	succeed(t, "cert ca before-0123456789abcdef0123456789abcdef01234567")
	succeed(t, "setup 127.0.0.1 --into 0123456789abcdef0123456789abcdef01234567")
}
