package client

import (
	"context"

	"lockd/server"
	"lockd/wire/lockdv1"
)

// WhoAmI returns the client's identity, and the rights that this identity has under the access rules of the first
// server that answers. The call requires no particular right, and works even if the cluster has no leader. If the
// servers are too old, the error matches errors.ErrUnsupported.
func (c *Client) WhoAmI(ctx context.Context) (server.Caller, error) {
	const operation = "whoami"
	answer, err := c.askNewer(ctx, operation, "", &lockdv1.WhoAmIRequest{})
	caller, err := as[server.Caller](operation, answer, err)
	if err != nil {
		return server.Caller{}, c.explainUnknownCall(ctx, err, "an identity")
	}
	return caller, nil
}
