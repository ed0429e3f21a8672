package main

import (
	"context"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"

	"lockd/client"
	"lockd/internal/harness/bubble"
	"lockd/wire/lockdv1"
)

type statusServer struct {
	lockdv1.UnimplementedLockdServer
}

func (statusServer) Status(context.Context, *lockdv1.StatusRequest) (*lockdv1.StatusResponse, error) {
	return &lockdv1.StatusResponse{}, nil
}

func TestStatusWaitsForASlowServerOnlyUntilAnotherOneAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const quick, slow = "127.0.0.1:1", "127.0.0.1:2"
		host := new(bubble.Network).Host("127.0.0.1")
		listener, err := host.Listen(quick)
		require.NoError(t, err)
		server := grpc.NewServer()
		lockdv1.RegisterLockdServer(server, statusServer{})
		go server.Serve(listener)
		defer server.Stop()
		inspect := func(endpoints ...string) []inspection {
			reached, err := client.New(endpoints, client.WithDialer(func(ctx context.Context, address string) (net.Conn, error) {
				if address == slow && !bubble.Sleep(ctx, 6*time.Second) {
					return nil, ctx.Err()
				}
				return host.Dial(ctx, quick)
			}))
			require.NoError(t, err)
			defer reached.Close()
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			return inspectAll(ctx, reached)
		}
		require.NoError(t, inspect(slow)[0].err)

		began := time.Now()
		require.ErrorContains(t, inspect(slow, quick)[0].err, "no answer")
		require.Equal(t, statusTimeout, time.Since(began))
	})
}
