package sim

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"lockd/schedule"
	"lockd/sim/disk"
	"lockd/wal"
)

// A bit flips in a snapshot of a running member, or in a sealed segment. The member finds it, replaces the file, and
// reads an intact disk after a restart.
func TestRotAtRestIsReplacedBeforeItIsRead(t *testing.T) {
	for name, found := range map[string]probe{"0000000000000001.segment": segmentScrubbed, "snapshot-0000000000000001": snapshotScrubbed} {
		w := newWorld(small(1))
		w.knobs.Enabled = [schedule.Faults]bool{}
		w.knobs.snapshotBytes, w.knobs.scrub = 1<<30, second
		w.begin()
		m := w.members[slices.Index(w.atlas(), true)]
		w.runUntil(30*second, func() bool { return len(m.segments()) > 4 })
		m.disk.FlipBit(name, 900)
		m.rottenFiles = append(m.rottenFiles, name)
		w.runUntil(w.Now()+20*second, func() bool { return !m.Damaged() })
		require.False(t, m.Damaged())
		require.EqualValues(t, 1, w.probes[found])
		require.EqualValues(t, 1, w.probes[rotReplaced])
		require.Zero(t, m.disk.Size(name))
		w.losePowerAndReturn(m)
		require.True(t, m.up(), m.lostReason)
		require.False(t, m.lacksLogPart())
		require.Zero(t, w.probes[logDamaged])
	}
}

// The judge knows which files are rotten. It accepts no report about an intact file, demands that a pass finds the
// rotten ones, and checks that a replaced file is gone.
func TestScrubsAreJudged(t *testing.T) {
	_, m := atlasMember(t)
	name := "snapshot-0000000000000001"
	found := &wal.DamageError{File: name}
	require.Equal(t, Scrubbing, judgeThatFires(func() { m.checkScrubReport(found) }), "nothing was destroyed")
	require.Equal(t, Scrubbing, judgeThatFires(func() { m.checkScrubReport(disk.ErrHalted) }), "nor is it unreadable")

	m.disk.FlipBit(name, 100)
	m.rottenFiles = append(m.rottenFiles, name)
	m.scrubber.mustFind = m.rottenAtRest()
	require.Len(t, m.scrubber.mustFind, 1)
	require.Equal(t, Scrubbing, judgeThatFires(m.checkPass), "it was there to be found")
	require.Empty(t, judgeThatFires(func() { m.checkScrubReport(found) }))
	require.Empty(t, judgeThatFires(m.checkPass))
	require.Equal(t, []rottenFile{m.rottenFile(name)}, m.scrubber.unreplaced)
	m.scrubber.replaced = 1 // the log has replaced nothing, and it is as if it said otherwise
	require.Equal(t, Scrubbing, judgeThatFires(m.checkReplaced))
	require.True(t, strings.HasPrefix(m.rottenFiles[0], "snapshot"))
}
