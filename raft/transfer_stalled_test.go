package raft

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// If all disks are slow, a leader stays when one of its records takes twice as long. It hands over when a record takes
// much longer than usual.
func TestADiskThatTakesTwiceAsLongDoesNotHang(t *testing.T) {
	s := established(t, 3)
	usual := 3 * s.config.ElectionTimeout / 10
	handsOver := func(after time.Duration) (does bool) {
		s.propose("x")
		for end := s.clock + after; s.clock < end; {
			sent := append(s.appended(2, s.Status().Last), s.appended(3, s.Status().Last)...)
			sent = append(sent, s.wait(time.Millisecond)...)
			does = does || len(only[*TimeoutNow](sent, 2)) > 0
		}
		s.saved()
		return does
	}
	for range 8 {
		require.False(t, handsOver(usual))
	}
	require.False(t, handsOver(2*usual+5*time.Millisecond))
	require.True(t, handsOver(3*usual+5*time.Millisecond))
}

func TestADiskIsStalledAfterHalfAnElectionTime(t *testing.T) {
	s := established(t, 3)
	s.propose("x")
	s.wait(testTimeout/2 - 1)
	require.False(t, s.Status().Stalled)
	s.wait(1)
	require.True(t, s.Status().Stalled)
	s.saved()
	require.False(t, s.Status().Stalled)
}
