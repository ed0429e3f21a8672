package transport

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/grpc-ecosystem/grpc-gateway/v2/runtime"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/health"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/reflection"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"lockd/internal/product/connlimit"
	"lockd/lockfsm"
	"lockd/raft"
	"lockd/server"
	"lockd/wire"
	"lockd/wire/lockdv1"
)

// Limits on what clients may send and receive.
const (
	// MaxRequest bounds a message from a client, in bytes. A full frame of the longest calls fits.
	MaxRequest = wire.MaxFrameCalls * (lockfsm.MaxName + lockfsm.MaxValue + 128)
	// MaxResponse bounds a message to a client, in bytes. Real messages are far smaller: the largest page or snapshot
	// chunk fits into the 4 MiB that a Go client accepts by default.
	MaxResponse = 16 << 20
	// MinPing is the shortest interval at which a client may ping an idle connection. A ping takes about 20 µs of
	// processor time, so ten thousand clients that ping at this rate use a fifth of a processor.
	MinPing = time.Second

	// streamWindow and connectionWindow are gRPC's flow-control windows for data from clients, in bytes. They are
	// fixed: to estimate better ones, gRPC would ping the client at almost every frame, which costs as much as the
	// frame.
	streamWindow, connectionWindow = 1 << 20, 4 << 20
	// maxStreams bounds the unary calls and Connect streams in flight on one connection. Further ones wait at the
	// client.
	maxStreams = 4096
	// greetingTimeout bounds the time from accepting a connection to the end of its protocol's handshake.
	greetingTimeout = 5 * time.Second
)

// Caller receives the answer of one call.
type Caller interface {
	// Answer is called at most once, and not after a hang-up took effect. All calls wait for the goroutine that calls
	// it, so it must not block. Leader is the address of the member that a Refusal names.
	Answer(answer server.Answer, leader wire.Address)
	// Wake is called after Answer, before that goroutine goes idle. Answers to one client are sent together then.
	Wake()
}

// Waiter is a Caller that also learns the queue place of its Acquire, if that has no sequence number: see
// server.Queued.
type Waiter interface {
	Caller
	// Queued is called at most once, before Answer and from the same goroutine. It must not block either.
	Queued(lockfsm.Place)
}

// Call is a request on its way to the node.
type Call struct {
	ID      server.CallID // unique in this process
	Request server.Request
	Caller  Caller
}

// ClientsConfig configures the service for clients.
type ClientsConfig struct {
	Listener net.Listener
	TLS      *tls.Config // nil: no TLS
	// Call hands calls to the node, which keeps the slice. It may block while the node is busy, and no more requests
	// are read meanwhile. Each call gets one answer, even if the node has stopped.
	Call func([]Call)
	// Hangup tells the node that the callers of these calls no longer wait.
	Hangup func([]server.CallID)
	// MaxStreamCalls bounds the calls in flight on one Connect stream or framed connection. Further ones are refused as
	// overloaded.
	MaxStreamCalls int
	// Peers, if not nil, lead to the leader: calls that only the leader can execute are relayed to it, and calls that
	// other members relay are accepted. If nil, such calls are refused with the leader's address.
	Peers *Peers
	// LeaderTimeout is how long a call waits for a leader to be elected before it is refused. An Acquire that is
	// willing to wait for its lock waits longer. MaxRelayed bounds the calls that are relayed at one time.
	LeaderTimeout time.Duration
	MaxRelayed    int
}

// Clients is the service lockd.v1. Create it with NewClients.
type Clients struct {
	lockdv1.UnimplementedLockdServer
	config  ClientsConfig
	servers []*served
	health  *health.Server
	framed  *framedService
	relay   *relay        // nil: calls are not relayed
	calls   atomic.Uint64 // the last CallID
	streams atomic.Int64  // open Connect streams, and framed connections
	closed  sync.Once
	closing chan struct{}
	ended   sync.WaitGroup

	snapshotTurn chan struct{} // full while a snapshot is sent
	pageTurn     chan struct{} // full while a page of a listing is encoded
}

// served is a gRPC server with its listener.
type served struct {
	*grpc.Server
	listener *trackedListener
}

// NewClients starts the service. Its health status is "not serving" until SetServing, but it answers calls.
func NewClients(config ClientsConfig) *Clients {
	c := &Clients{
		config: config, health: health.NewServer(), closing: make(chan struct{}),
		snapshotTurn: make(chan struct{}, 1), pageTurn: make(chan struct{}, 1),
	}
	c.SetServing(false)
	if config.Peers != nil {
		c.relay = newRelay(config.Peers, config.MaxRelayed, c.closing)
		c.SetLeaderTimeout(config.LeaderTimeout)
		c.serve(config.Peers.relayed, budget().Clients.AdmitMember, grpc.NewServer(append(commonOptions(), grpc.UnaryInterceptor(markRelayed))...))
	}
	c.framed = newFramedService(c)
	c.serve(config.Listener, budget().Clients.Admit, grpc.NewServer(append(options(), grpc.Creds(newFramedOrGRPC(config.TLS, c.framed)))...))
	return c
}

func (c *Clients) serve(listener net.Listener, admit func(io.Closer) *connlimit.Slot, server *grpc.Server) {
	s := &served{server, newTrackedListener(listener, admit)}
	c.servers = append(c.servers, s)
	lockdv1.RegisterLockdServer(server, c)
	lockdv1.RegisterHoldsServer(server, holdService{clients: c})
	grpc_health_v1.RegisterHealthServer(server, c.health)
	reflection.Register(server)
	c.ended.Go(func() { _ = server.Serve(s.listener) }) // returns only after Close: gRPC retries a failed accept
}

// options are the gRPC options for connections of clients.
func options() []grpc.ServerOption {
	return append(commonOptions(), grpc.MaxConcurrentStreams(maxStreams), grpc.ConnectionTimeout(greetingTimeout),
		grpc.UnaryInterceptor(noteUse))
}

// commonOptions are the gRPC options for connections of clients and of members that relay calls.
func commonOptions() []grpc.ServerOption {
	return []grpc.ServerOption{
		grpc.ForceServerCodecV2(wire.NewCodec()),
		grpc.InTapHandle(chargeCall),
		grpc.MaxHeaderListSize(maxHeader),
		grpc.MaxRecvMsgSize(MaxRequest),
		grpc.MaxSendMsgSize(MaxResponse),
		grpc.StaticStreamWindowSize(streamWindow),
		grpc.StaticConnWindowSize(connectionWindow),
		// Stricter than MinPing would close good connections: timers and networks are not exact, and the third early
		// ping ends a connection, even one that was idle for weeks.
		grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{MinTime: MinPing / 4, PermitWithoutStream: true}),
		// A client whose machine lost power does not close its connection. Its calls are hung up when it does not
		// answer this ping.
		grpc.KeepaliveParams(keepalive.ServerParameters{Time: 10 * time.Second, Timeout: 5 * time.Second}),
	}
}

// SetServing sets the health status: whether a call to this node would find a leader. It does nothing after Withdraw.
func (c *Clients) SetServing(serving bool) {
	state := grpc_health_v1.HealthCheckResponse_NOT_SERVING
	if serving {
		state = grpc_health_v1.HealthCheckResponse_SERVING
	}
	c.health.SetServingStatus("", state)
	c.health.SetServingStatus(lockdv1.Lockd_ServiceDesc.ServiceName, state)
	c.health.SetServingStatus(lockdv1.Holds_ServiceDesc.ServiceName, state)
}

// SetLeader sets the leader that this node knows of. Zero: none.
func (c *Clients) SetLeader(leader raft.ID) {
	if c.relay != nil {
		c.relay.setLeader(leader)
	}
}

// SetLeaderTimeout replaces ClientsConfig.LeaderTimeout. How long an election may take depends on links and disks.
func (c *Clients) SetLeaderTimeout(timeout time.Duration) {
	if c.relay != nil {
		c.relay.leaderTimeout.Store(int64(timeout))
	}
}

// Withdraw sets the health status to "not serving" for good. Calls are still answered.
func (c *Clients) Withdraw() { c.health.Shutdown() }

// Streams returns the number of open Connect streams and framed connections.
func (c *Clients) Streams() int { return int(c.streams.Load()) }

// Close sends the answers that the node has given, then ends the streams and the service. When ctx ends, it closes all
// connections that are still open.
func (c *Clients) Close(ctx context.Context) {
	c.closed.Do(func() {
		c.Withdraw()
		close(c.closing)
		c.SetLeader(0) // ends relayed calls
	})
	cut := context.AfterFunc(ctx, func() {
		for _, s := range c.servers {
			s.listener.closeConnections() // Stop alone would wait for the handshake of each connection
			s.Stop()
		}
	})
	var stopping sync.WaitGroup
	stopping.Go(func() { c.framed.close(ctx) })
	for _, s := range c.servers {
		stopping.Go(s.GracefulStop)
	}
	stopping.Wait()
	cut()
	c.ended.Wait()
}

func (c *Clients) nextCall() server.CallID { return server.CallID(c.calls.Add(1)) }

// unaryCaller waits for the answer of one unary call.
type unaryCaller struct {
	answers     chan nodeAnswer
	queued      chan lockfsm.Place
	abandoned   atomic.Bool // the client has disconnected
	undelivered func(server.Answer)
}

type nodeAnswer struct {
	answer server.Answer
	leader wire.Address
}

// Answer implements Caller.
func (s *unaryCaller) Answer(answer server.Answer, leader wire.Address) {
	s.answers <- nodeAnswer{answer, leader}
	if s.abandoned.Load() {
		s.discardAnswer()
	}
}

// Queued implements Waiter.
func (s *unaryCaller) Queued(place lockfsm.Place) { s.queued <- place }

// Wake implements Caller.
func (s *unaryCaller) Wake() {}

// abandon is called when the client has disconnected. An answer may have come in the meantime.
func (s *unaryCaller) abandon() {
	s.abandoned.Store(true)
	s.discardAnswer()
}

func (s *unaryCaller) discardAnswer() {
	select {
	case a := <-s.answers:
		s.undelivered(a.answer)
	default: // there is no answer yet, or the other goroutine discards it
	}
}

// ask hands a request to the node and waits for the answer, or until ctx ends.
func (c *Clients) ask(ctx context.Context, message proto.Message) (nodeAnswer, error) {
	request, err := wire.RequestFromProto(message)
	if invalid := new(wire.InvalidRequest); errors.As(err, &invalid) {
		return nodeAnswer{answer: invalid.Refusal()}, nil
	}
	caller := &unaryCaller{answers: make(chan nodeAnswer, 1), undelivered: func(server.Answer) {}}
	acquire := unsequencedIn(ctx)
	if acquire != nil {
		request = acquire.prepare(ctx, c, request.(lockfsm.Acquire), caller)
	}
	call := Call{ID: c.nextCall(), Request: request, Caller: caller}
	c.config.Call([]Call{call})
	for {
		select {
		case a := <-caller.answers:
			select {
			case place := <-caller.queued:
				acquire.queued(ctx, place)
			default: // no place, or one that is known already
			}
			return a, nil
		case place := <-caller.queued:
			acquire.queued(ctx, place)
		case <-ctx.Done():
			c.config.Hangup([]server.CallID{call.ID})
			caller.abandon()
			return nodeAnswer{}, status.FromContextError(ctx.Err()).Err()
		}
	}
}

// OpenSession opens a session.
func (c *Clients) OpenSession(ctx context.Context, m *lockdv1.OpenSessionRequest) (*lockdv1.Result, error) {
	if m.GetNonce() == 0 && c.relay != nil && !isRelayed(ctx) {
		m.Nonce = rand.Uint64() // makes the call repeatable if the leader is lost, without leaving a second session
	}
	return unary(ctx, c, m, services.OpenSession)
}

// RenewSession extends a session by its full TTL.
func (c *Clients) RenewSession(ctx context.Context, m *lockdv1.RenewSessionRequest) (*lockdv1.Result, error) {
	return unary(ctx, c, m, services.RenewSession)
}

// CloseSession ends a session.
func (c *Clients) CloseSession(ctx context.Context, m *lockdv1.CloseSessionRequest) (*lockdv1.Result, error) {
	return unary(ctx, c, m, services.CloseSession)
}

// Acquire requests a lock.
func (c *Clients) Acquire(ctx context.Context, m *lockdv1.AcquireRequest) (*lockdv1.Result, error) {
	if err := wire.CheckAcquire(m); err != nil && !allowsMinimum(ctx) {
		return nil, refuse(server.Invalid, err.Error())
	}
	if m.GetSequence() == 0 {
		return c.acquireUnsequenced(ctx, m)
	}
	return unary(ctx, c, m, services.Acquire)
}

// allowsMinimum returns whether an Acquire may have a minimum time, because servers of earlier versions refuse the
// whole call: they have no such path in HTTP, and take no calls that other members relay.
func allowsMinimum(ctx context.Context) bool {
	path, _ := runtime.HTTPPathPattern(ctx)
	return isRelayed(ctx) || strings.HasSuffix(path, "/acquire-at-least")
}

// Release releases a lock.
func (c *Clients) Release(ctx context.Context, m *lockdv1.ReleaseRequest) (*lockdv1.Result, error) {
	return unary(ctx, c, m, services.Release)
}

// Cancel withdraws an earlier Acquire.
func (c *Clients) Cancel(ctx context.Context, m *lockdv1.CancelRequest) (*lockdv1.Result, error) {
	return unary(ctx, c, m, services.Cancel)
}

// Check returns whether a token is the current one of its lock.
func (c *Clients) Check(ctx context.Context, m *lockdv1.CheckRequest) (*lockdv1.CheckResponse, error) {
	return unary(ctx, c, m, services.Check)
}

// Show describes one lock.
func (c *Clients) Show(ctx context.Context, m *lockdv1.ShowRequest) (*lockdv1.ShowResponse, error) {
	return unary(ctx, c, m, services.Show)
}

// List describes locks in order of their names.
func (c *Clients) List(ctx context.Context, m *lockdv1.ListRequest) (*lockdv1.ListResponse, error) {
	return unary(ctx, c, m, services.List)
}

// ListSessions describes sessions in order of their numbers.
func (c *Clients) ListSessions(ctx context.Context, m *lockdv1.ListSessionsRequest) (*lockdv1.ListSessionsResponse, error) {
	return unary(ctx, c, m, services.ListSessions)
}

// Status describes this node and the cluster as the node sees it.
func (c *Clients) Status(ctx context.Context, m *lockdv1.StatusRequest) (*lockdv1.StatusResponse, error) {
	return local[*lockdv1.StatusResponse](ctx, c, m)
}

// TransferLeader transfers leadership to another member.
func (c *Clients) TransferLeader(ctx context.Context, m *lockdv1.TransferLeaderRequest) (*lockdv1.TransferLeaderResponse, error) {
	if c.relay == nil || isRelayed(ctx) {
		return unary(ctx, c, m, services.TransferLeader)
	}
	before := c.relay.leadership().leader
	response, err := unary(ctx, c, m, services.TransferLeader)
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
	return unary(ctx, c, m, services.ChangeMembers)
}

// errStopping ends a stream when the node stops. All calls on it were answered.
var errStopping = status.Error(codes.Unavailable, "the node is shutting down")
