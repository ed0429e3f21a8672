package transport

import (
	"context"

	"lockd/internal/api"
	"lockd/wire"
	"lockd/wire/lockdv1"
)

// holdService is the service lockd.v1.Holds.
type holdService struct {
	lockdv1.UnimplementedHoldsServer
	clients *Clients
}

// Hold asks for a lock, and renews its ticket.
func (s holdService) Hold(ctx context.Context, m *lockdv1.HoldRequest) (*lockdv1.HoldResponse, error) {
	response, err := unary[*lockdv1.HoldResponse](ctx, s.clients, m)
	return response, s.clients.withoutRedirect(ctx, err)
}

// Unhold releases a ticket.
func (s holdService) Unhold(ctx context.Context, m *lockdv1.UnholdRequest) (*lockdv1.HoldResponse, error) {
	response, err := unary[*lockdv1.HoldResponse](ctx, s.clients, m)
	return response, s.clients.withoutRedirect(ctx, err)
}

// withoutRedirect takes the leader's address out of a refusal, which HTTP would turn into a redirect: many libraries
// don't repeat a POST after one. The refusal of a member without a cluster names no leader, and keeps its cause.
func (c *Clients) withoutRedirect(ctx context.Context, err error) error {
	if err == nil || wire.RefusalIn(err).GetReason() != lockdv1.Refusal_NOT_LEADER || isRelayed(ctx) || c.isUnformed() {
		return err
	}
	return refuse(api.NotLeader, "this member reaches no leader: ask another one")
}

// isHold reports whether a request asks for or renews tickets.
func isHold(request api.Request) bool {
	switch request.(type) {
	case api.Hold, api.HoldBatch:
		return true
	}
	return false
}

// isUnformed reports whether this member belongs to no cluster yet.
func (c *Clients) isUnformed() bool {
	return c.relay != nil && !isFormed(c.relay.peers.config.Hello(0))
}
