//go:build unix

package compat

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"lockd/client"
	"lockd/internal/harness/fixture"
)

const (
	exitInvalid = 64
	exitBusy    = 1
)

var (
	shapeOptions  = map[string]client.MutexOption{"seats": client.Seats(2), "shared": client.Shared()}
	shapedTickets = []string{`"name": "pool", "seats": 2`, `"name": "table", "shared": true`, `"names": ["b", "a"]`}
)

func TestReleasedBinaryKeepsItsLocksThroughAnUpgradeToShapes(t *testing.T) {
	const version = "0.2.0"
	sources := filepath.Join(releasedBinaries(t), version)
	released := build{root: sources, directory: sources}
	kinds := holderKinds(t, version, released)
	if _, err := exec.LookPath("python3"); err != nil { // the lane says so
		kinds = slices.DeleteFunc(kinds, func(k holderKind) bool { return k.http })
	}
	c := startSecured(t, released, "")
	w := c.startWorkload(kinds)
	for upgraded, next := range c.Members {
		for _, leader := range c.Members {
			c.makeLeader(leader)
			w.awaitTurns(fmt.Sprintf("%d members are upgraded and member %d leads", upgraded, leader.ID))
			c.requireShapesRefused(c.Members[:upgraded])
		}
		c.restart(next, "")
	}
	_, err := c.commands.awaitNewestVersion()
	require.NoError(t, err)

	for _, ticket := range shapedTickets {
		require.Regexp(t, "WAITING|HELD", c.hold(c.Members[0], ticket))
	}
	for name, option := range shapeOptions {
		holders := c.holdTwice(name, option)
		c.requireSeenAsTaken(released, holders[0])
		w.requireQueueBehind(kinds, holders)
	}
	w.awaitTurns("after the use of shapes")
	w.finish()
}

// hold asks for a ticket with these fields, and returns the answer.
func (c *securedCluster) hold(m *fixture.Member, fields string) string {
	caller := http.Client{Timeout: time.Minute, Transport: &http.Transport{TLSClientConfig: c.TLS("admin")}}
	defer caller.CloseIdleConnections()
	body := strings.NewReader(`{"tickets": [{` + fields + `}]}`)
	response, err := caller.Post("https://"+m.HTTP+"/v2/hold", "application/json", body)
	require.NoError(c.t, err)
	defer response.Body.Close() //nolint:errcheck // it was only read
	text, err := io.ReadAll(response.Body)
	require.NoError(c.t, err)
	return string(text)
}

// requireShapesRefused also checks that no old member takes such a request for an exclusive one.
func (c *securedCluster) requireShapesRefused(upgraded []*fixture.Member) {
	for name, option := range shapeOptions {
		_, err := c.admin.Locks().TryLock(c.t.Context(), name, option)
		require.ErrorIs(c.t, err, errors.ErrUnsupported, name)
		require.Zero(c.t, c.show(name).Lock.Token, name)
	}
	for _, m := range upgraded {
		for _, ticket := range shapedTickets {
			require.Contains(c.t, c.hold(m, ticket), "upgrade it", ticket)
		}
	}
}

func (c *securedCluster) holdTwice(name string, option client.MutexOption) (holders [2]*client.Lock) {
	for i := range holders {
		var err error
		holders[i], err = c.admin.Locks().TryLock(c.t.Context(), name, option)
		require.NoError(c.t, err)
	}
	return holders
}

// requireSeenAsTaken runs the commands of a release on a lock with two holders.
func (c *securedCluster) requireSeenAsTaken(released build, oldest *client.Lock) {
	old, name, token := c.commandsOf("admin"), oldest.Name(), fmt.Sprint(oldest.Token())
	old.build = released
	fail := func(command *exec.Cmd, code int) string {
		said, _ := command.CombinedOutput()
		require.Equal(c.t, code, command.ProcessState.ExitCode(), "%s: %s", command, said)
		return string(said)
	}
	require.Equal(c.t, token, ask[grant](c.t, old, "show", name).token())
	succeed(c.t, old.client("check", name, token))
	require.Contains(c.t, fail(old.client("lock", "--nonblock", name, "--", "true"), exitBusy), "busy")
	if oldest.Seat() == 0 {
		require.Contains(c.t, fail(old.client("release", name, token), exitInvalid), "invalid: the lock is shared")
	}
	require.Equal(c.t, 2, c.show(name).Lock.Holders)
}

// requireQueueBehind checks that a client of each kind waits until the last holder has left, and is served in its turn.
func (w *workload) requireQueueBehind(kinds []holderKind, holders [2]*client.Lock) {
	name := holders[0].Name()
	var waiters []*fixture.Child
	for i, kind := range kinds {
		waiter := w.holder(kind, name, w.certificate, w.membersFrom(i)...)
		waiter.Env = append(waiter.Env, "TURNS=1", "DONE="+w.Folder) // which exists, so it takes one turn
		waiters = append(waiters, fixture.StartChild(w.t, waiter, holderLifetime))
		require.Eventually(w.t, func() bool { return len(w.show(name).Waiters) == i+1 }, time.Minute, pollInterval, kind.name)
	}
	require.NoError(w.t, holders[0].Unlock(w.t.Context()))
	require.Len(w.t, w.show(name).Waiters, len(kinds))
	previous := turn{last: time.Duration(monotonic())}
	require.NoError(w.t, holders[1].Unlock(w.t.Context()))
	for i, waiter := range waiters {
		var next turn
		_, err := fmt.Sscan(waiter.Line(), &next.first, &next.last)
		require.NoError(w.t, err, kinds[i].name)
		require.Greater(w.t, next.first, previous.last, kinds[i].name)
		require.Zero(w.t, waiter.ExitCode(), "%s: %s", kinds[i].name, &waiter.Errors)
		previous = next
	}
}
