//go:build unix

package supervise

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAProgramReachesTheWatchdogAsItWasGiven(t *testing.T) {
	for _, p := range []Program{
		{"/bin/true", []string{"true"}, []string{}},
		{"/bin/echo", []string{"echo", "", "two\nlines", "\xe4 Latin-1", "3"}, []string{"A=", "B=\xff", "LOCKD_TOKEN=7"}},
	} {
		payload := p.encode()
		text := message{kind: runProgram, value: int64(len(payload)), payload: payload}.encode()
		require.Equal(t, message{kind: runProgram, value: int64(len(payload))}, decodeMessage(text))
		require.Equal(t, p, decodeProgram(text[messageSize:]))
	}
}
