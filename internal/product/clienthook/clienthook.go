// Package clienthook has what package client shares with package clienttest and the command line, outside its API.
// Package client sets the variables when it is initialized. It imports this package, so its types appear as any.
package clienthook

import "time"

var (
	// WithClock returns a client.Option that makes the client measure its leases with clock.
	WithClock func(clock func() time.Duration) any
	// WithCredentialOf returns a client.Option that shares the credential file of another *client.Client, even a closed
	// one. A pipe can't be read a second time.
	WithCredentialOf func(client any) any
	// NoticeExpiry makes all sessions of a *client.Client read the clock now, instead of at their next timer. It
	// returns the IDs of those that are lost or closed, and that the servers may still have. open is false if the
	// client is closed, and so has forgotten its sessions.
	NoticeExpiry func(client any) (sessions []uint64, open bool)
	// Denial returns why the servers have not authenticated a *client.Session since their last answer, or nil.
	Denial func(session any) error
)
