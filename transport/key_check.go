package transport

import (
	"context"

	"lockd/internal/product/keycheck"
	"lockd/raft"
	"lockd/server"
	"lockd/wire/lockdv1"
)

func init() {
	keycheck.Ask = func(ctx context.Context, c any) ([]keycheck.Peer, error) { return c.(*Clients).askForIssuers(ctx) }
}

// askForIssuers asks the other members whose JWTs they can verify.
func (c *Clients) askForIssuers(ctx context.Context) (peers []keycheck.Peer, _ error) {
	ctx = withOrigin(ctx, server.Origin{Identity: keycheck.Identity})
	own, err := c.Status(ctx, &lockdv1.StatusRequest{})
	if err != nil {
		return nil, err
	}
	for _, part := range c.relay.others.ask(ctx, own) {
		peers = append(peers, keycheck.PeerOf(raft.ID(part.Member.Id), part.Member.Status, part.Access))
	}
	return peers, nil
}
