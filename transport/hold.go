package transport

import (
	"context"
	"fmt"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"lockd/lockfsm"
	"lockd/raft"
	"lockd/server"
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
	return response, s.plainError(ctx, err)
}

// Unhold releases a ticket.
func (s holdService) Unhold(ctx context.Context, m *lockdv1.UnholdRequest) (*lockdv1.HoldResponse, error) {
	response, err := unary[*lockdv1.HoldResponse](ctx, s.clients, m)
	return response, s.plainError(ctx, err)
}

// plainError gives a refusal for lack of a version the code with which an older server answers a Hold, so that clients
// need one rule for both. It takes the leader's address out of a refusal, which HTTP would turn into a redirect: many
// libraries don't repeat a POST after one.
func (s holdService) plainError(ctx context.Context, err error) error {
	if err == nil {
		return nil
	}
	switch refusal := wire.RefusalIn(err); {
	case refusal.GetResult().GetStatus() == lockdv1.Result_UNSUPPORTED:
		return unsupportedError(codes.Unimplemented, refusal.GetDetail())
	case status.Code(err) == codes.Unimplemented && strings.HasPrefix(status.Convert(err).Message(), "unknown "):
		return unsupportedError(codes.Unimplemented, leaderTooOld) // gRPC there knows no such service or method
	case refusal.GetReason() != lockdv1.Refusal_NOT_LEADER || isRelayed(ctx):
		return err
	case refusal.GetLeaderId() != 0 && s.isOld(ctx, raft.ID(refusal.GetLeaderId())):
		return unsupportedError(codes.Unimplemented, fmt.Sprintf("the call needs a cluster version that is not yet in "+
			"force, and could not be relayed to the leader, member %d. If that runs 0.1.0, upgrade it; otherwise try again",
			refusal.GetLeaderId()))
	}
	return refuse(server.NotLeader, "this member reaches no leader: ask another one")
}

// isOld reports whether the leader may not know Hold. This member's version alone does not tell, because it is low
// after each start until the log is applied.
func (s holdService) isOld(ctx context.Context, leader raft.ID) bool {
	if peers := s.clients.config.Peers; peers != nil && peers.supportedBy(leader) >= lockfsm.HoldVersion {
		return false
	}
	own, err := s.clients.Status(ctx, &lockdv1.StatusRequest{})
	return err == nil && own.GetVersion() < uint32(lockfsm.HoldVersion)
}
