package grpcfence_test

import (
	"context"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	health "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/test/bufconn"

	"lockd/fence"
	"lockd/fence/grpcfence"
)

func TestAHigherTokenEndsThePausedHoldersStream(t *testing.T) {
	for name, step := range map[string]func(grpc.ServerStream) error{
		"receive": func(s grpc.ServerStream) error { return s.RecvMsg(new(health.HealthCheckRequest)) },
		"send":    func(s grpc.ServerStream) error { return s.SendMsg(&health.HealthCheckRequest{Service: "report"}) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				guard := fence.New()
				stream := openStream(t, guard, step)
				present := func(token fence.Token) error {
					ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
					defer cancel()
					return guard.Do(ctx, "report", token, func() error { return nil })
				}
				require.ErrorIs(t, present(34), context.DeadlineExceeded, "an equal token ends nothing")
				require.NoError(t, present(35))
				var err error
				for err == nil {
					err = stream.RecvMsg(new(health.HealthCheckRequest))
				}
				require.Equal(t, codes.Aborted, status.Code(err))
			})
		})
	}
}

// openStream opens a stream with the token 34, whose handler repeats step until that fails.
func openStream(t *testing.T, guard *fence.Guard, step func(grpc.ServerStream) error) grpc.ClientStream {
	description := grpc.StreamDesc{StreamName: "Stream", ClientStreams: true, ServerStreams: true}
	description.Handler = func(_ any, stream grpc.ServerStream) error {
		for step(stream) == nil {
		}
		return nil
	}
	listener, server := bufconn.Listen(1<<16), newServer(guard, byMetadata)
	server.RegisterService(&grpc.ServiceDesc{ServiceName: "Test", Streams: []grpc.StreamDesc{description}}, nil)
	go server.Serve(listener)
	t.Cleanup(server.Stop)
	connection, err := grpc.NewClient("passthrough:///memory", plaintext,
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return listener.DialContext(ctx) }))
	require.NoError(t, err)
	t.Cleanup(func() { connection.Close() })
	stream, err := connection.NewStream(grpcfence.WithToken(on(t.Context(), "report"), 34), &description, "/Test/Stream")
	require.NoError(t, err)
	synctest.Wait()
	return stream
}
