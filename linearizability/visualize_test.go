package linearizability

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// turns returns a history in which clients take one lock one after the other. One of them may keep it.
func turns(count, unreleased uint64) *History {
	h, events := &History{}, uint64(0)
	for token := uint64(1); token <= count; token++ {
		for _, kind := range []Kind{Acquire, Release} {
			if events += 2; kind == Acquire || token != unreleased {
				h.Operations = append(h.Operations, Operation{Kind: kind, Outcome: Done, Client: 1, Lock: "a", Token: token, Call: events - 1, Return: events})
			}
		}
	}
	return h
}

func TestAVisualizationShowsTheGrantsAroundAContradiction(t *testing.T) {
	var page strings.Builder
	written, err := Visualize(turns(5000, 3000), &page)
	require.NoError(t, err)
	require.True(t, written)
	require.Contains(t, page.String(), "client 1: token 3000 is granted")
	require.Contains(t, page.String(), "client 1: token 3001 is granted")
	require.NotContains(t, page.String(), "token 2900 ")
}

func TestALinearizableHistoryHasNoVisualization(t *testing.T) {
	var page strings.Builder
	written, err := Visualize(turns(50, 0), &page)
	require.NoError(t, err)
	require.False(t, written)
	require.Empty(t, page.String())
}
