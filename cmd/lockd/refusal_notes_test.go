package main

import (
	"context"
	"log/slog"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"lockd/client"
	"lockd/daemon"
	"lockd/raft"
	"lockd/server"
)

// overloadedServer returns the address of a server that has no capacity for another waiting call.
func overloadedServer(t *testing.T) string {
	addresses := freeAddresses(t, 2)
	node, err := daemon.Start(daemon.Config{
		Member: 1, Members: map[raft.ID]string{1: addresses[0]}, ClientAddress: addresses[1], Directory: t.TempDir(),
		Logger: slog.New(slog.DiscardHandler), Limits: daemon.Limits{Calls: 4},
	})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, node.Stop(context.Background())) })
	c, err := client.New(addresses[1:])
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, c.Close()) })
	session, err := c.NewSession(within(t), time.Minute)
	require.NoError(t, err)
	require.NoError(t, session.Mutex("held").Lock(within(t)))
	for range 2 {
		go session.Mutex("held").Lock(t.Context()) //nolint:errcheck // it waits until the test ends
	}
	await(t, func() bool {
		shown, err := c.Show(within(t), server.Show{Name: "held", Limit: 2})
		return err == nil && len(shown.Waiters) == 2
	})
	return addresses[1]
}

func TestAWaitThatTheServersRefuseIsNotSilent(t *testing.T) {
	t.Parallel()
	const detail = "2 calls wait for locks"
	p := prepare(t, "lock", "--endpoints", overloadedServer(t), "held", "--", "true").runWithErrorsAsOutput()
	require.Contains(t, p.line(), "lockd: the servers refuse for now (overloaded), still trying: "+detail)
	p.signal(syscall.SIGTERM)
	require.Contains(t, p.wait().out, detail, "the error at the end")
}
