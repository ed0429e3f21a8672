//go:build unix

package compat

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	tree "lockd/internal/sys/release"
)

// The way back is open until the last member is upgraded, which may raise the cluster version.
func TestReleasedBinaryIsUpgradedAndRestoredWithoutOtherWarnings(t *testing.T) {
	old, current := previousBuild(t), currentBuild(t)
	c, builds := startSecured(t, old, enforcing), threeOf(old)
	h := startHolder(t, c.commands, "job")
	h.token()
	versionsDiffer := previous(t) != tree.Version // not between a release and the beginning of the next version
	for _, step := range []struct {
		member int
		to     build
	}{{0, current}, {1, current}, {0, old}, {1, old}, {2, current}, {1, current}, {0, current}} {
		builds[step.member] = step.to
		c.Members[step.member].Restart(step.to.lockd(), c.flagsFor(enforcing)...)
		c.Members[step.member].AwaitReady()
		warnings := warningsWithASpare(t, c.commands)
		t.Logf("member %d is restarted: %q", step.member+1, warnings)
		if versionsDiffer && slices.Contains(builds, old) && slices.Contains(builds, current) {
			require.Len(t, warnings, 1)
			require.Contains(t, warnings[0], "different releases")
		} else {
			require.Empty(t, warnings)
		}
	}
	require.Zero(t, h.finish().ExitCode())
}

// warningsWithASpare leaves out slow disks and links, which depend on the machine.
func warningsWithASpare(t *testing.T, c *cluster) []string {
	status := ask[struct {
		Warnings       []string
		AccessWarnings []string `json:"access_warnings"`
	}](t, c, "status", "--await-spare", "1m")
	isSlow := func(warning string) bool { return strings.HasPrefix(warning, "slow ") }
	return append(slices.DeleteFunc(status.Warnings, isSlow), status.AccessWarnings...)
}
