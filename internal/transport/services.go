package transport

import (
	"context"
	"errors"
	"math/rand/v2"
	"strings"

	"github.com/grpc-ecosystem/grpc-gateway/v2/runtime"
	"google.golang.org/grpc"

	"lockd/internal/api"
	"lockd/wire"
	"lockd/wire/lockdv1"
)

// The generated interfaces of the gRPC services need a method for each operation. Most only call unary, which does what
// the table of operations says.

// registerServices serves the services of lockd.proto over gRPC.
func (c *Clients) registerServices(s grpc.ServiceRegistrar) {
	lockdv1.RegisterLockdServer(s, c)
	lockdv1.RegisterHoldsServer(s, holdService{clients: c})
	lockdv1.RegisterOperationsServer(s, operationsService{clients: c})
}

// registerRoutes serves them over HTTP.
func (c *Clients) registerRoutes(gateway *runtime.ServeMux) error {
	return errors.Join(
		lockdv1.RegisterLockdHandlerServer(context.Background(), gateway, waitingService{c}),
		lockdv1.RegisterHoldsHandlerServer(context.Background(), gateway, holdService{clients: c}),
		lockdv1.RegisterOperationsHandlerServer(context.Background(), gateway, operationsService{clients: c}),
	)
}

// OpenSession opens a session.
func (c *Clients) OpenSession(ctx context.Context, m *lockdv1.OpenSessionRequest) (*lockdv1.Result, error) {
	if m.GetNonce() == 0 && c.relay != nil && !isRelayed(ctx) {
		m.Nonce = rand.Uint64() // makes the call repeatable if the leader is lost, without leaving a second session
	}
	return unary[*lockdv1.Result](ctx, c, m)
}

// RenewSession extends a session by its full TTL.
func (c *Clients) RenewSession(ctx context.Context, m *lockdv1.RenewSessionRequest) (*lockdv1.Result, error) {
	return unary[*lockdv1.Result](ctx, c, m)
}

// CloseSession ends a session.
func (c *Clients) CloseSession(ctx context.Context, m *lockdv1.CloseSessionRequest) (*lockdv1.Result, error) {
	return unary[*lockdv1.Result](ctx, c, m)
}

// Acquire requests a lock.
func (c *Clients) Acquire(ctx context.Context, m *lockdv1.AcquireRequest) (*lockdv1.Result, error) {
	if err := wire.CheckAcquire(m); err != nil && !allowsMinimum(ctx) {
		return nil, refuse(api.Invalid, err.Error())
	}
	if m.GetSequence() == 0 {
		return c.acquireUnsequenced(ctx, m)
	}
	return unary[*lockdv1.Result](ctx, c, m)
}

// allowsMinimum returns whether an Acquire may have a minimum time: it came by the path for that, or another member
// has checked it.
func allowsMinimum(ctx context.Context) bool {
	path, _ := runtime.HTTPPathPattern(ctx)
	return isRelayed(ctx) || strings.HasSuffix(path, "/acquire-at-least")
}

// Release releases a lock.
func (c *Clients) Release(ctx context.Context, m *lockdv1.ReleaseRequest) (*lockdv1.Result, error) {
	return unary[*lockdv1.Result](ctx, c, m)
}

// Cancel withdraws an earlier Acquire.
func (c *Clients) Cancel(ctx context.Context, m *lockdv1.CancelRequest) (*lockdv1.Result, error) {
	return unary[*lockdv1.Result](ctx, c, m)
}

// Check returns whether a token is the current one of its lock.
func (c *Clients) Check(ctx context.Context, m *lockdv1.CheckRequest) (*lockdv1.CheckResponse, error) {
	return unary[*lockdv1.CheckResponse](ctx, c, m)
}

// Show describes one lock.
func (c *Clients) Show(ctx context.Context, m *lockdv1.ShowRequest) (*lockdv1.ShowResponse, error) {
	return unary[*lockdv1.ShowResponse](ctx, c, m)
}

// List describes locks in order of their names.
func (c *Clients) List(ctx context.Context, m *lockdv1.ListRequest) (*lockdv1.ListResponse, error) {
	return unary[*lockdv1.ListResponse](ctx, c, m)
}

// ListSessions describes sessions in order of their numbers.
func (c *Clients) ListSessions(ctx context.Context, m *lockdv1.ListSessionsRequest) (*lockdv1.ListSessionsResponse, error) {
	return unary[*lockdv1.ListSessionsResponse](ctx, c, m)
}

// Status describes this node and the cluster as the node sees it.
func (c *Clients) Status(ctx context.Context, m *lockdv1.StatusRequest) (*lockdv1.StatusResponse, error) {
	return unary[*lockdv1.StatusResponse](ctx, c, m)
}

// TransferLeader transfers leadership to another member.
func (c *Clients) TransferLeader(ctx context.Context, m *lockdv1.TransferLeaderRequest) (*lockdv1.TransferLeaderResponse, error) {
	if c.relay == nil || isRelayed(ctx) {
		return unary[*lockdv1.TransferLeaderResponse](ctx, c, m)
	}
	before := c.relay.leadership().leader
	response, err := unary[*lockdv1.TransferLeaderResponse](ctx, c, m)
	if wire.RefusalIn(err).GetReason() != lockdv1.Refusal_UNKNOWN {
		return response, err
	}
	// News of the new leader may overtake the answer of a distant old one. A repeated call would make the new leader
	// transfer leadership, too.
	electing, cancel := context.WithTimeout(ctx, c.relay.leaderWait())
	defer cancel()
	now := c.relay.awaitLeader(electing)
	if before == 0 || now == nil || now.leader == before || m.GetTo() != 0 && m.GetTo() != uint64(now.leader) {
		return response, err
	}
	return &lockdv1.TransferLeaderResponse{Leader: uint64(now.leader)}, nil
}

// ChangeMembers adds, promotes and removes members.
func (c *Clients) ChangeMembers(ctx context.Context, m *lockdv1.ChangeMembersRequest) (*lockdv1.ChangeMembersResponse, error) {
	return unary[*lockdv1.ChangeMembersResponse](ctx, c, m)
}

// operationsService is the service Operations. It is a type of its own, so that new methods do not become part of the
// API of Clients.
type operationsService struct {
	lockdv1.UnimplementedOperationsServer
	clients *Clients
}

func (s operationsService) Init(ctx context.Context, m *lockdv1.InitRequest) (*lockdv1.InitResponse, error) {
	return unary[*lockdv1.InitResponse](ctx, s.clients, m)
}

func (s operationsService) HoldBatch(ctx context.Context, m *lockdv1.HoldBatchRequest) (*lockdv1.HoldBatchResponse, error) {
	response, err := unary[*lockdv1.HoldBatchResponse](ctx, s.clients, m)
	return response, s.clients.withoutRedirect(ctx, err)
}

func (s operationsService) AcquireStrict(ctx context.Context, m *lockdv1.AcquireStrictRequest) (*lockdv1.Result, error) {
	if answer, isHTTP := ctx.Value(longPollKey{}).(*longPoll); isHTTP && m.GetWait().AsDuration() != 0 {
		answer.start()
		defer answer.stop()
	}
	return unary[*lockdv1.Result](ctx, s.clients, m)
}

func (s operationsService) DetachSession(ctx context.Context, m *lockdv1.DetachSessionRequest) (*lockdv1.Result, error) {
	return unary[*lockdv1.Result](ctx, s.clients, m)
}

func (s operationsService) Revoke(ctx context.Context, m *lockdv1.RevokeRequest) (*lockdv1.RevokeResponse, error) {
	return unary[*lockdv1.RevokeResponse](ctx, s.clients, m)
}

func (s operationsService) History(ctx context.Context, m *lockdv1.HistoryRequest) (*lockdv1.HistoryResponse, error) {
	return unary[*lockdv1.HistoryResponse](ctx, s.clients, m)
}

func (s operationsService) DisableRules(ctx context.Context, m *lockdv1.DisableRulesRequest) (*lockdv1.Result, error) {
	return unary[*lockdv1.Result](ctx, s.clients, m)
}

func (s operationsService) WhoAmI(ctx context.Context, m *lockdv1.WhoAmIRequest) (*lockdv1.WhoAmIResponse, error) {
	return unary[*lockdv1.WhoAmIResponse](ctx, s.clients, m)
}
