package grpcfence

import (
	"context"
	"slices"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"lockd/fence"
)

// UnaryClientInterceptor returns an interceptor that makes the error of a call with a stale token wrap a
// *fence.StaleError. The error keeps its gRPC status.
func UnaryClientInterceptor() grpc.UnaryClientInterceptor {
	return func(ctx context.Context, method string, request, response any, connection *grpc.ClientConn,
		invoke grpc.UnaryInvoker, options ...grpc.CallOption) error {
		var trailer metadata.MD
		options = append(slices.Clip(options), grpc.Trailer(&trailer))
		err := invoke(ctx, method, request, response, connection, options...)
		return decodeStale(ctx, err, trailer)
	}
}

// StreamClientInterceptor is UnaryClientInterceptor for streams. Like every status, the refusal is returned by Recv or
// CloseAndRecv, not by Send.
func StreamClientInterceptor() grpc.StreamClientInterceptor {
	return func(ctx context.Context, description *grpc.StreamDesc, connection *grpc.ClientConn, method string,
		open grpc.Streamer, options ...grpc.CallOption) (grpc.ClientStream, error) {
		stream, err := open(ctx, description, connection, method, options...)
		if err != nil {
			return nil, err
		}
		return clientStream{stream}, nil
	}
}

type clientStream struct{ grpc.ClientStream }

func (s clientStream) RecvMsg(message any) error {
	if err := s.ClientStream.RecvMsg(message); err != nil {
		return decodeStale(s.Context(), err, s.Trailer())
	}
	return nil
}

// decodeStale is the inverse of encodeStale. The code alone does not tell, because handlers use it, too.
func decodeStale(ctx context.Context, err error, trailer metadata.MD) error {
	highest := parseToken(trailer[HighestKey])
	if highest == 0 || status.Code(err) != codes.FailedPrecondition {
		return err
	}
	sent, _ := metadata.FromOutgoingContext(ctx)
	stale := &fence.StaleError{Token: parseToken(sent[TokenKey]), Highest: highest}
	if names := trailer[ResourceKey]; len(names) > 0 {
		stale.Resource = names[0]
	}
	return &refusal{stale, status.Convert(err)}
}

// refusal is an error both for errors.As and for status.FromError.
type refusal struct {
	stale  *fence.StaleError
	status *status.Status
}

func (r *refusal) Error() string              { return r.stale.Error() }
func (r *refusal) Unwrap() error              { return r.stale }
func (r *refusal) GRPCStatus() *status.Status { return r.status }
