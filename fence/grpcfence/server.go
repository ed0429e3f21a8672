package grpcfence

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"lockd/fence"
)

// ResourceFunc returns the name of the resource that a call accesses, and whether the call is guarded. An unguarded
// call, such as a health check, needs no token. method has the form "/package.Service/Method". request is nil for a
// stream, because a stream is admitted before its first message; derive its resource from the method or from metadata.
type ResourceFunc func(ctx context.Context, method string, request any) (name string, guarded bool)

// UnaryServerInterceptor returns an interceptor that runs each guarded call as an operation of [fence.Guard.Do], reads
// and writes alike. Chain it after authentication: a client that invents a high token locks out the true holder.
func UnaryServerInterceptor(guard *fence.Guard, resource ResourceFunc) grpc.UnaryServerInterceptor {
	return UnaryAccessInterceptor(guard, resource.access)
}

// UnaryAccessInterceptor is UnaryServerInterceptor with an [Access] for each call. Install only one of the two.
func UnaryAccessInterceptor(guard *fence.Guard, resource AccessFunc) grpc.UnaryServerInterceptor {
	i := interceptor{guard, resource}
	return func(ctx context.Context, request any, info *grpc.UnaryServerInfo, handler grpc.UnaryHandler) (any, error) {
		var response any
		err := i.serve(ctx, info.FullMethod, request, false, func() (err error) {
			response, err = handler(ctx, request)
			return err
		})
		return response, encodeStale(ctx, err)
	}
}

// StreamServerInterceptor is UnaryServerInterceptor for streams. A whole stream is one operation.
func StreamServerInterceptor(guard *fence.Guard, resource ResourceFunc) grpc.StreamServerInterceptor {
	return StreamAccessInterceptor(guard, resource.access)
}

// StreamAccessInterceptor is UnaryAccessInterceptor for streams. A whole stream is one operation.
func StreamAccessInterceptor(guard *fence.Guard, resource AccessFunc) grpc.StreamServerInterceptor {
	i := interceptor{guard, resource}
	return func(server any, stream grpc.ServerStream, info *grpc.StreamServerInfo, handler grpc.StreamHandler) error {
		err := i.serve(stream.Context(), info.FullMethod, nil, true, func() error { return handler(server, stream) })
		return encodeStale(stream.Context(), err)
	}
}

type interceptor struct {
	guard    *fence.Guard
	resource AccessFunc
}

// serve runs the handler of a call, unless the guard refuses it. Problems of the guard's own disk go to the owner's
// log, not to clients.
func (i interceptor) serve(ctx context.Context, method string, request any, isStream bool, handler func() error) error {
	name, access := i.resource(ctx, method, request)
	admit := i.guard.Do
	switch access {
	case Unguarded:
		return handler()
	case ReadShared:
		admit = i.guard.ReadShared
	case BySeat:
		seat, err := Seat(ctx)
		if err != nil {
			return err
		}
		name = fence.SeatKey(name, seat)
	}
	token, err := Token(ctx)
	if err != nil {
		return err
	}
	ran := false
	err = admit(ctx, name, token, func() error {
		if isStream { // the messages of a unary call are transferred before and after its operation
			stop, err := i.guard.AfterStale(name, token, func() { endStream(ctx) })
			if err != nil {
				return err
			}
			defer stop()
		}
		ran = true
		return handler()
	})
	switch {
	case ran || errors.Is(err, fence.ErrStale):
		return err
	case ctx.Err() != nil:
		return status.FromContextError(ctx.Err()).Err()
	}
	slog.ErrorContext(ctx, "call refused by its guard", "method", method, "error", err)
	return status.Error(codes.Unavailable, "the guard of this resource cannot let anybody in now")
}

// streamGrace is the time that a stale stream gets to finish. Without it, a client that is not paused would lose the
// response to a change that has taken effect.
const streamGrace = 2 * time.Second

// endStream ends a stream that is still open after streamGrace, so that its handler's sends and receives fail. A
// grpc.ServerStream has no method for that, but the stream of its transport has.
func endStream(ctx context.Context) {
	if stream, ok := grpc.ServerTransportStreamFromContext(ctx).(interface{ WriteStatus(*status.Status) error }); ok {
		time.AfterFunc(streamGrace, func() {
			_ = stream.WriteStatus(status.New(codes.Aborted, "a higher fencing token has ended this stream"))
		})
	}
}

// encodeStale turns the refusal of the call's token into a status and a trailer. Other errors stay as they are.
func encodeStale(ctx context.Context, err error) error {
	stale, is := errors.AsType[*fence.StaleError](err)
	if !is {
		return err
	}
	if token, _ := Token(ctx); token != stale.Token { // the handler has lost a lock of its own
		return err
	}
	trailer := metadata.Pairs(HighestKey, formatToken(stale.Highest), ResourceKey, stale.Resource)
	_ = grpc.SetTrailer(ctx, trailer) // fails only if the call has ended
	return status.Error(codes.FailedPrecondition, stale.Error())
}
