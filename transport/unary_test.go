package transport

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"lockd/lockfsm"
	"lockd/server"
)

func TestAnAcquireThatWaitsForALockWaitsLongerForALeader(t *testing.T) {
	acquire := func(wait time.Duration) server.Request { return lockfsm.Acquire{Wait: wait} }
	clients := &Clients{relay: newRelay(idlePeers(), 1, nil)}
	clients.SetLeaderTimeout(time.Second)
	for _, c := range []struct {
		request server.Request
		timeout time.Duration
	}{
		{lockfsm.Release{}, time.Second}, {lockfsm.Acquire{}, time.Second}, {acquire(time.Millisecond), time.Second},
		{acquire(5 * time.Second), 5 * time.Second}, {acquire(time.Hour), maxLeaderWait}, {acquire(lockfsm.Forever), maxLeaderWait},
	} {
		s := leaderSearch{clients: clients, call: unaryCall{request: c.request}}
		require.Equal(t, c.timeout, s.timeout(), c.request)
	}
}
