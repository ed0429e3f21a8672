package transport

import (
	"context"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"lockd/lockfsm"
	"lockd/server"
	"lockd/wire"
	"lockd/wire/lockdv1"
)

// errHoldUnsupported has the code with which an older server answers a Hold, so that clients need one rule for both.
var errHoldUnsupported = status.Error(codes.Unimplemented, "hold needs a newer lockd on every member, and a member is "+
	"older or has not run since the cluster was created or upgraded: start it, upgrade it, or remove it")

var errBatchUnsupported = status.Error(codes.Unimplemented, "/v2/hold needs a newer lockd than 0.2.0 on every member, and "+
	"a member is older or has not run since the cluster was created or upgraded: start it, upgrade it, or remove it")

// holdService is the service lockd.v1.Holds.
type holdService struct {
	lockdv1.UnimplementedHoldsServer
	clients *Clients
}

// Hold asks for a lock, and renews its ticket.
func (s holdService) Hold(ctx context.Context, m *lockdv1.HoldRequest) (*lockdv1.HoldResponse, error) {
	response, err := unary[*lockdv1.HoldResponse](ctx, s.clients, m)
	return response, s.plainError(ctx, err, errHoldUnsupported)
}

// Unhold ends a ticket.
func (s holdService) Unhold(ctx context.Context, m *lockdv1.UnholdRequest) (*lockdv1.HoldResponse, error) {
	response, err := unary[*lockdv1.HoldResponse](ctx, s.clients, m)
	return response, s.plainError(ctx, err, errHoldUnsupported)
}

// plainError names the upgrade where one is needed. It takes the leader's address out of a refusal, which HTTP would
// turn into a redirect: many libraries don't repeat a POST after one.
func (s holdService) plainError(ctx context.Context, err, unsupported error) error {
	if err == nil {
		return nil
	}
	switch refusal := wire.RefusalIn(err); {
	case status.Code(err) == codes.Unimplemented, refusal.GetResult().GetStatus() == lockdv1.Result_UNSUPPORTED:
		return unsupported
	case refusal.GetReason() != lockdv1.Refusal_NOT_LEADER || isRelayed(ctx):
		return err
	case refusal.GetLeaderId() != 0 && s.clusterIsOld(ctx): // its leader takes no relayed calls
		return unsupported
	}
	return refuse(server.NotLeader, "this member reaches no leader: ask another one")
}

func (s holdService) clusterIsOld(ctx context.Context) bool {
	own, err := s.clients.Status(ctx, &lockdv1.StatusRequest{})
	return err == nil && own.GetVersion() < uint32(lockfsm.HoldVersion)
}
