package grpcfence_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	health "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"

	"lockd/fence"
	"lockd/fence/grpcfence"
)

func TestTheResourceIsNamedByMethodAndRequest(t *testing.T) {
	c := start(t, newServer(fence.New(), func(_ context.Context, method string, request any) (string, bool) {
		check, _ := request.(*health.HealthCheckRequest)
		return method + " ä " + check.GetService(), true
	}), nothing)
	for name, call := range map[string]callFunc{"Check ä report": unary, "Watch ä ": streaming} {
		ctx := grpcfence.WithToken(t.Context(), 35)
		late := grpcfence.WithToken(ctx, 34) // replaces the token, and leaves ctx as it is
		require.NoError(t, call(ctx, c))
		stale, _ := errors.AsType[*fence.StaleError](call(late, c))
		require.Equal(t, &fence.StaleError{Resource: "/grpc.health.v1.Health/" + name, Token: 34, Highest: 35}, stale)
	}
}

func TestNobodyIsLetInWhileAHandlerRuns(t *testing.T) {
	eachKind(t, func(t *testing.T, call callFunc) {
		guard := fence.New()
		c := start(t, newServer(guard, byMetadata), func(ctx context.Context) error {
			ctx, cancel := context.WithTimeout(ctx, 10*time.Millisecond)
			defer cancel()
			assert.ErrorIs(t, guard.Do(ctx, "report", 35, func() error { return nil }), context.DeadlineExceeded)
			return nil
		})
		require.NoError(t, call(grpcfence.WithToken(on(t.Context(), "report"), 34), c))
	})
}

func TestAClosedGuardRefusesOnlyGuardedCalls(t *testing.T) {
	eachKind(t, func(t *testing.T, call callFunc) {
		guard := fence.New()
		require.NoError(t, guard.Close())
		c := start(t, newServer(guard, byMetadata), nothing)
		require.Equal(t, codes.Unavailable, status.Code(call(grpcfence.WithToken(on(t.Context(), ""), 34), c)))
		require.NoError(t, call(t.Context(), c))
	})
}

func TestAHandlersErrorIsStaleOnlyForTheTokenOfItsCall(t *testing.T) {
	eachKind(t, func(t *testing.T, call callFunc) {
		for _, handler := range []struct {
			err   error
			code  codes.Code
			stale bool
		}{
			{fmt.Errorf("write: %w", &fence.StaleError{Token: 34, Highest: 35}), codes.FailedPrecondition, true},
			{&fence.StaleError{Token: 7, Highest: 8}, codes.Unknown, false},
			{status.Error(codes.FailedPrecondition, "not empty"), codes.FailedPrecondition, false},
		} {
			c := start(t, newServer(fence.New(), byMetadata), func(context.Context) error { return handler.err })
			for _, ctx := range []context.Context{t.Context(), on(t.Context(), "report")} {
				err := call(grpcfence.WithToken(ctx, 34), c)
				require.Equal(t, handler.code, status.Code(err))
				require.Equal(t, handler.stale, errors.Is(err, fence.ErrStale))
			}
		}
	})
}

// BenchmarkCostOfGRPC makes a unary call over loopback: without interceptors, and with those of both sides.
func BenchmarkCostOfGRPC(b *testing.B) {
	b.Run("plain", func(b *testing.B) {
		connection, err := grpc.NewClient(serve(b, grpc.NewServer(), nothing), plaintext)
		require.NoError(b, err)
		defer connection.Close()
		for c := health.NewHealthClient(connection); b.Loop(); {
			require.NoError(b, unary(b.Context(), c))
		}
	})
	durable, err := fence.Open(b.TempDir())
	require.NoError(b, err)
	defer durable.Close()
	token := fence.Token(1)
	byMethod := func(_ context.Context, method string, _ any) (string, bool) { return method, true }
	under := func(guard *fence.Guard, rise fence.Token) func(*testing.B) {
		return func(b *testing.B) {
			for c := start(b, newServer(guard, byMethod), nothing); b.Loop(); token += rise {
				require.NoError(b, unary(grpcfence.WithToken(b.Context(), token), c))
			}
		}
	}
	b.Run("New", under(fence.New(), 0))
	b.Run("Open", under(durable, 0))
	b.Run("Open,new-token", under(durable, 1))
}
