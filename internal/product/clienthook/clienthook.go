// Package clienthook has what package client shares with package clienttest and the command line, outside its API.
// Package client sets the variables when it is initialized. It imports this package, so its types appear as any.
package clienthook

import (
	"context"
	"time"

	"google.golang.org/grpc"
)

var (
	// WithClock returns a client.Option that makes the client measure its leases with clock.
	WithClock func(clock func() time.Duration) any
	// WithRegistration returns a client.Option that applies a []client.Option, and makes client.New pass the new
	// *client.Client to register.
	WithRegistration func(options any, register func(client any)) any
	// WithCredentialOf returns a client.Option that shares the credential file of another *client.Client, even a closed
	// one. A pipe can't be read a second time.
	WithCredentialOf func(client any) any
	// YieldAtLimits is a client.MutexOption with which a request fails at a limit or a quota, and is not repeated.
	YieldAtLimits any
	// AwaitRoomForSet takes the error of a set that has given its locks back. If that was a limit or a quota into which
	// the set can fit, it returns nil after a backoff. Otherwise it returns the error for the user.
	AwaitRoomForSet func(ctx context.Context, client any, size int, err error, retry int) error
	// NoticeExpiry makes all sessions of a *client.Client read the clock now, instead of at their next timer. It
	// returns the IDs of those that are lost or closed, and that the servers may still have. open is false if the
	// client is closed, and so has forgotten its sessions.
	NoticeExpiry func(client any) (sessions []uint64, open bool)
	// Connections returns the connections of a *client.Client, with its credentials, in the order of its endpoints.
	Connections func(client any) []grpc.ClientConnInterface
	// Denial returns why the servers have not authenticated a *client.Session since their last answer, or nil.
	Denial func(session any) error
)
