package transport

import (
	"context"

	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/tap"

	"lockd/server"
)

// originKey in the metadata between members is the address of the client whose call or stream is relayed. Only the
// port for members reads it, so a client can't claim another address.
const originKey = "lockd-origin"

type originContextKey struct{}

func withOrigin(ctx context.Context, origin server.Origin) context.Context {
	return context.WithValue(ctx, originContextKey{}, origin)
}

// originIn returns where the call of a context comes from.
func originIn(ctx context.Context) server.Origin {
	if origin, is := ctx.Value(originContextKey{}).(server.Origin); is {
		return origin
	}
	if from, is := peer.FromContext(ctx); is {
		return server.Origin{Address: from.Addr.String()}
	}
	return server.Origin{}
}

// relayMetadata returns what a member tells the leader of a call that it relays.
func relayMetadata(ctx context.Context) metadata.MD {
	return metadata.Pairs(originKey, originIn(ctx).Address)
}

// admitRelayed is chargeCall for the calls and streams that another member relays.
func admitRelayed(ctx context.Context, call *tap.Info) (context.Context, error) {
	var origin server.Origin // a member of an older version tells none, and is not the caller itself
	if addresses := call.Header.Get(originKey); len(addresses) > 0 {
		origin.Address = addresses[0]
	}
	return chargeCall(withOrigin(ctx, origin), call)
}
