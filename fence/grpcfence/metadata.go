package grpcfence

import (
	"context"
	"strconv"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"lockd/fence"
)

// Keys of metadata. Tokens and seats are decimal numbers.
const (
	TokenKey    = "fencing-token"         // in a call: the holder's token
	SeatKey     = "fencing-seat"          // in a call: the seat of a semaphore's holder
	HighestKey  = "fencing-token-highest" // in the trailer of a stale call: the highest token seen
	ResourceKey = "fencing-resource-bin"  // in the same trailer: the name of the resource
)

// WithToken returns a context whose outgoing calls carry the token, in place of any earlier one.
func WithToken(ctx context.Context, token fence.Token) context.Context {
	return withValue(ctx, TokenKey, formatToken(token))
}

// WithSeat returns a context whose outgoing calls carry the seat, in place of any earlier one.
func WithSeat(ctx context.Context, seat int) context.Context {
	return withValue(ctx, SeatKey, strconv.Itoa(seat))
}

func withValue(ctx context.Context, key, value string) context.Context {
	outgoing, found := metadata.FromOutgoingContext(ctx)
	if !found {
		outgoing = metadata.MD{}
	}
	outgoing.Set(key, value)
	return metadata.NewOutgoingContext(ctx, outgoing)
}

// Token returns the token of an incoming call. The error is a status with the code InvalidArgument.
func Token(ctx context.Context) (fence.Token, error) {
	token := parseToken(metadata.ValueFromIncomingContext(ctx, TokenKey))
	if token == 0 {
		return 0, status.Error(codes.InvalidArgument, "this resource is guarded: send the token of your lock in the "+
			"metadata "+TokenKey+", once, as a decimal number from 1 to 2^64-1")
	}
	return token, nil
}

// Seat returns the seat of an incoming call, which is its permit of a semaphore. The error is a status with the code
// InvalidArgument.
func Seat(ctx context.Context) (int, error) {
	if values := metadata.ValueFromIncomingContext(ctx, SeatKey); len(values) == 1 {
		if seat, err := strconv.ParseUint(values[0], 10, 16); err == nil && seat != 0 {
			return int(seat), nil
		}
	}
	return 0, status.Error(codes.InvalidArgument, "this resource is guarded by seat: send the seat of your semaphore "+
		"in the metadata "+SeatKey+", once, as a decimal number from 1 to 65535")
}

func formatToken(token fence.Token) string { return strconv.FormatUint(uint64(token), 10) }

// parseToken returns zero unless the values are exactly one token.
func parseToken(values []string) fence.Token {
	if len(values) != 1 {
		return 0
	}
	token, err := strconv.ParseUint(values[0], 10, 64)
	if err != nil {
		return 0
	}
	return fence.Token(token)
}
