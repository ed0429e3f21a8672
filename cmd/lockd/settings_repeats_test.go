package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"lockd/internal/harness/reference"
)

func TestNoFlagDropsARepeatedValueSilently(t *testing.T) {
	reference.CheckRepeats(t, newRoot(nil))
	require.Contains(t, lockd(nil, "serve", "--client-ca=a", "--client-ca=b").errors, `--client-ca is given more than once, and only "b" counts`)
	require.Contains(t, lockd(nil, "serve", "--peers=1=a:1", "--peers=1=b:1").errors, `only "1=b:1" counts`)
}

func TestRepeatedPeersReplaceTheVariableAndTheFile(t *testing.T) {
	environment := []string{"LOCKD_CONFIG=" + configuration(t, "peers: 8=file:1\n"), "LOCKD_PEERS=9=variable:1"}
	for line, want := range map[string]string{
		"":                                  "9=variable:1",
		"--peers 1=a:1 --peers 2=b:1,3=c:1": "1=a:1,2=b:1,3=c:1",
		"--peers 1=a:1,2=b:1 --peers 1=c:1": "1=c:1",
	} {
		s, err := served(t, environment, strings.Fields(line)...)
		require.NoError(t, err)
		require.Equal(t, want, s.peers)
	}
}
