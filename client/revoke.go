package client

import (
	"cmp"
	"context"
	"time"

	"lockd/lockfsm"
	"lockd/server"
	"lockd/wire/lockdv1"
)

// AtMost revokes the grant when it has lasted for the duration atMost, so that a job which hangs while its process
// keeps renewing does not block the others for ever. The holder learns of that as of a call of Revoke: the lock's
// context is canceled with a *RevokedError. The lock passes on when the holder unlocks it, and at the latest one TTL
// after the revocation. Zero means no maximum time. Otherwise atMost must not be less than the duration of AtLeast.
//
// All members of the cluster must support this option. Otherwise the error matches errors.ErrUnsupported and names the
// members whose binaries are too old.
func AtMost(atMost time.Duration) MutexOption {
	return func(m *Mutex) { m.atMost = atMost }
}

// RevokeOptions configures Revoke.
type RevokeOptions struct {
	// Token says which grant is revoked. Zero means the grant that the lock has when Revoke looks it up.
	Token uint64
	// By and Reason tell the holder and the lock's history who revokes the grant, and why. Each is at most 255 bytes of
	// text without control characters. The default of By is the client's owner (see WithOwner).
	By, Reason string
	// Now passes the lock on at once, although its holder may still be working. That is safe only if every resource
	// checks fencing tokens.
	Now bool
}

// Revoked is the result of Revoke.
type Revoked struct {
	Token uint64 // of the grant
	// Over says that the grant had already ended. An earlier attempt of the same call, whose answer was lost, may have
	// ended it.
	Over bool
	// Left is how long the lock stays unavailable at most, not counting the time for which the cluster has no leader.
	// Zero means that it has passed on, or is free.
	Left time.Duration
}

// Revoke takes the lock name from its holder, safely: the lock stays unavailable until the holder has stopped its work
// and unlocked it, or until the lease that the holder was promised has run out. The holder learns of the revocation at
// its next renewal. Revoke does not wait for that.
//
// Revoke affects one grant and never a later one, however often the request is retried. To see the consequences first,
// call Holder, look at AlsoLost, and pass that Token.
//
// If options.Token is zero and the lock is free, the error matches ErrNotHeld. Until all members of the cluster support
// revocations, it matches errors.ErrUnsupported and names the members whose binaries are too old.
func (c *Client) Revoke(ctx context.Context, name string, options RevokeOptions) (Revoked, error) {
	const operation = "revoke"
	by, token := cmp.Or(options.By, c.settings.owner), options.Token
	command := lockfsm.Revoke{Name: name, Token: lockfsm.Token(max(token, 1)), By: by, Reason: options.Reason}
	if status := lockfsm.Validate(command); status != lockfsm.OK {
		return Revoked{}, &RefusedError{Operation: operation, Subject: name, Status: status}
	}
	if token == 0 {
		holder, err := c.Holder(ctx, name)
		if err != nil {
			return Revoked{}, err
		}
		if token = holder.Token; token == 0 {
			return Revoked{}, about(operation, name, ErrNotHeld)
		}
	}
	request := &lockdv1.RevokeRequest{Name: name, Token: token, By: by, Reason: options.Reason, Now: options.Now}
	answer, err := c.askNewer(ctx, operation, name, request)
	revoked, err := as[server.Revoked](operation, answer, err)
	if err != nil {
		return Revoked{}, c.explainUnsupported(ctx, err, "a revocation", command)
	}
	return Revoked{Token: token, Over: revoked.Over, Left: revoked.Left}, nil
}
