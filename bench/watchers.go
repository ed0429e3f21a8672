package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"lockd/wire/lockdv1"
)

// watchers are gRPC streams of events, each with a connection of its own.
type watchers struct {
	connections []*grpc.ClientConn
	cancel      context.CancelFunc
	readers     sync.WaitGroup
	grants      atomic.Int64          // that they have seen
	failure     atomic.Pointer[error] // the first
}

// connectWatchers starts a watcher for each prefix, at the members in turn. It returns when all have the present state.
// Unless reads is set, they read nothing after that.
func connectWatchers(ctx context.Context, endpoints, prefixes []string, reads bool) (*watchers, error) {
	w := new(watchers)
	ctx, w.cancel = context.WithCancel(ctx)
	for i, prefix := range prefixes {
		stream, err := w.open(ctx, endpoints[i%len(endpoints)], prefix)
		if err != nil {
			return nil, errors.Join(fmt.Errorf("watching %q: %w", prefix, err), w.close())
		}
		if reads {
			w.readers.Go(func() { w.read(ctx, stream) })
		}
	}
	return w, nil
}

type eventStream = grpc.ServerStreamingClient[lockdv1.WatchResponse]

func (w *watchers) open(ctx context.Context, endpoint, prefix string) (eventStream, error) {
	const window = 64 << 10 // a fixed one, so that a watcher that does not read soon holds up its member's sending
	connection, err := grpc.NewClient("passthrough:///"+endpoint,
		grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithStaticStreamWindowSize(window))
	if err != nil {
		return nil, err
	}
	w.connections = append(w.connections, connection)
	stream, err := lockdv1.NewOperationsClient(connection).Watch(ctx, &lockdv1.WatchRequest{Prefix: prefix})
	for synced := false; err == nil && !synced; {
		var response *lockdv1.WatchResponse
		response, err = stream.Recv()
		synced = countEvents(response, "synced") > 0
	}
	return stream, err
}

func (w *watchers) read(ctx context.Context, stream eventStream) {
	for {
		response, err := stream.Recv()
		if err == nil && countEvents(response, "reset") > 0 {
			err = errors.New("a watcher fell behind, and missed events")
		}
		if err != nil {
			if ctx.Err() == nil {
				w.failure.CompareAndSwap(nil, &err)
			}
			return
		}
		w.grants.Add(countEvents(response, "granted"))
	}
}

func countEvents(response *lockdv1.WatchResponse, kind string) (count int64) {
	for _, event := range response.GetEvents() {
		if event.GetKind() == kind {
			count++
		}
	}
	return count
}

// close ends all watchers. It returns an error if one of them had stopped before, and so has cost less than it should.
func (w *watchers) close() error {
	w.cancel()
	w.readers.Wait()
	for _, connection := range w.connections {
		_ = connection.Close() // nothing depends on how it ends
	}
	if failure := w.failure.Load(); failure != nil {
		return *failure
	}
	return nil
}
