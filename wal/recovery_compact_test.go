package wal

import (
	"testing"

	"github.com/stretchr/testify/require"

	"lockd/raft"
)

// The term before the first entry may be unknown, but terms never fall along a log.
func TestEntriesOfAnEarlierTermDoNotFollowASnapshot(t *testing.T) {
	for term, kept := range map[raft.Term]int{3: 2, 4: 2, 5: 0} {
		r := replay{first: 34, entries: []raft.Entry{{Index: 34, Term: 4}, {Index: 35, Term: 4}}}
		require.Equal(t, kept == 0, r.compact(33, term), "term %d", term)
		require.Len(t, r.entries, kept, "term %d", term)
	}
}
