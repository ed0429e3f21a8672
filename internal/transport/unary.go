package transport

import (
	"context"
	"strconv"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"lockd/internal/api"
	"lockd/internal/server/leadersearch"
	"lockd/internal/sys/grpccall"
	"lockd/lockfsm"
	"lockd/wire"
	"lockd/wire/lockdv1"
)

// unaryCall is a unary call in the forms that this node and the relay need.
type unaryCall struct {
	message proto.Message
	request api.Request
	traits  api.Traits
}

// fewItems is how many items of a batch are covered by what a connection is charged for any call.
const fewItems = 4

// unary answers a unary call. If only the leader can, the call is relayed.
func unary[Response proto.Message](ctx context.Context, c *Clients, message proto.Message) (none Response, err error) {
	if err := proofIn(ctx).admit(); err != nil {
		return none, err
	}
	request, err := wire.RequestFromProto(message)
	if err != nil {
		return none, refuse(api.Invalid, err.Error())
	}
	call := unaryCall{message, request, api.TraitsOf(request)}
	slot := slotIn(ctx)
	if call.traits.Items > fewItems {
		bytes := call.traits.Items*callBytes + call.traits.Bytes
		defer slot.Hold(-bytes)
		if !slot.Hold(bytes) {
			return none, errEvicted
		}
	}
	if call.traits.MayWait {
		slot.BeginWait()
		defer slot.EndWait()
	}
	response, err := answerOrRelay[Response](ctx, c, call)
	if err == nil && call.traits.Renews {
		slot.Renewed()
	}
	return response, err
}

func answerOrRelay[Response proto.Message](ctx context.Context, c *Clients, call unaryCall) (Response, error) {
	request := call.request
	var first error // of an attempt at the leader
	if to := c.knownLeader(ctx, call); to != nil {
		response, err := remote[Response](ctx, c.relay, to, call)
		if search := (leaderSearch{Search: leadersearch.New(request)}); !search.shouldRetry(err) {
			return response, err
		}
		first = err
	}
	response, err := local[Response](ctx, c, call.request)
	if err == nil || c.relay == nil || isRelayed(ctx) || call.traits.Path == api.LocalPath {
		return response, err
	}
	// A search would outlast the client's timeout, and so hide the cause.
	if first == nil && isHold(request) && c.isUnformed() {
		return response, err
	}
	search := leaderSearch{leadersearch.New(request), c, call.message, unsequencedIn(ctx), time.Now()}
	search.shouldRetry(first) // so that it knows if that attempt may have been executed
	for search.shouldRetry(err) && c.relays() {
		refusal, leadership := err, c.relay.leadership()
		if to := c.relay.connectionTo(leadership); to != nil {
			response, err = remote[Response](ctx, c.relay, to, call)
			if !search.shouldRetry(err) {
				break
			}
			if to.refused() != nil {
				return response, search.finalError(refusal) // which names the leader: the caller may reach it
			}
		}
		if !search.wait(ctx, leadership) {
			return response, search.finalError(refusal)
		}
		response, err = local[Response](ctx, c, call.request)
	}
	return response, search.finalError(err)
}

// knownLeader returns the connection to the leader for a call that this node would only refuse. It is nil if this node
// is to be asked first. That is so for all calls that are not idempotent.
func (c *Clients) knownLeader(ctx context.Context, call unaryCall) *relayConnection {
	if !c.relays() || call.traits.Path != api.LogPath || call.traits.Retry != api.Idempotent || isRelayed(ctx) {
		return nil
	}
	return c.relay.connectionTo(c.relay.leadership())
}

// local lets this node answer.
func local[Response proto.Message](ctx context.Context, c *Clients, request api.Request) (Response, error) {
	a, err := c.ask(ctx, request)
	if err != nil {
		var none Response
		return none, err
	}
	if isPage(a.answer) {
		return pageResponse[Response](ctx, c, a.answer)
	}
	if result, _ := a.answer.(lockfsm.Result); result.Status == lockfsm.Unsupported {
		var none Response
		return none, c.explainUnsupported(ctx, request)
	}
	return wire.Response[Response](a.answer, a.leader)
}

// remote lets the leader answer. The call there ends when the client disconnects, and has the same deadline.
func remote[Response proto.Message](ctx context.Context, r *relay, to *relayConnection, call unaryCall) (response Response, err error) {
	if !r.admit(call.traits) {
		return response, refuse(api.Overloaded, "too many calls are relayed by this member")
	}
	defer r.finish(call.traits)
	var reached peer.Peer
	outgoing, acquire := relayMetadata(ctx), unsequencedIn(ctx)
	if acquire != nil && acquire.place != 0 {
		outgoing.Set(placeKey, strconv.FormatUint(uint64(acquire.place), 10))
	}
	invoke := grpccall.Invoke
	if acquire != nil {
		invoke = acquire.relay
	}
	answer, err := invoke(metadata.NewOutgoingContext(ctx, outgoing), to, call.message, grpc.Peer(&reached))
	if err == nil {
		response = answer.(Response)
	}
	switch code := status.Code(err); {
	case ctx.Err() != nil && err != nil:
		return response, status.FromContextError(ctx.Err()).Err()
	case code != codes.Unavailable && code != codes.Canceled, wire.RefusalIn(err) != nil:
		return response, unsupportedIfUnknown(err) // the leader's own answer
	case reached.Addr == nil:
		return response, refuse(api.NotLeader, "the leader can't be reached")
	}
	return response, refuse(api.Unknown, "the connection to the leader was lost before it answered")
}

func refuse(reason api.Reason, detail string) error {
	return refusalError(api.Refusal{Reason: reason, Detail: detail})
}

func refusalError(refusal api.Refusal) error {
	_, err := wire.Response[*lockdv1.Result](refusal, wire.Address{})
	return err
}

// leaderSearch carries out the search for a leader that executes a unary call.
type leaderSearch struct {
	leadersearch.Search
	clients *Clients
	message proto.Message
	acquire *unsequencedAcquire // the Acquire without a sequence number; nil for other requests
	began   time.Time
}

// shouldRetry returns whether to repeat the call after this outcome.
func (s *leaderSearch) shouldRetry(err error) bool {
	return err != nil && s.Repeats(api.Reason(wire.RefusalIn(err).GetReason()), s.acquire != nil && s.acquire.place != 0)
}

// wait pauses before the next attempt, or until the leader changes. It returns false if the search has timed out, the
// client has disconnected or this node stops.
func (s *leaderSearch) wait(ctx context.Context, leadership *leadership) bool {
	length, inTime := s.Pause(time.Since(s.began), s.clients.relay.leaderWait())
	if !inTime {
		return false
	}
	pause := time.NewTimer(length)
	defer pause.Stop()
	select {
	case <-pause.C:
		return true
	case <-leadership.ended:
		return true
	case <-ctx.Done():
	case <-s.clients.closing:
	}
	return false
}

// finalError is the error for the client. If an earlier attempt may have been executed, it must not claim that nothing
// was done.
func (s *leaderSearch) finalError(err error) error {
	if !s.MayHaveApplied() || !deniesExecution(err) {
		return err
	}
	detail := strings.TrimSuffix(status.Convert(err).Message(), ".") + "; an earlier attempt may have been carried out"
	switch numbered, _ := s.message.(interface{ GetSequence() uint64 }); {
	case s.acquire != nil: // acquireUnsequenced says what to do
	case numbered != nil && numbered.GetSequence() != 0:
		detail += ": repeated with its sequence, it finds its answer, or its place"
	default:
		detail += ": the request is safe to retry"
	}
	return refuse(api.Unknown, detail)
}

// deniesExecution returns whether the error of an attempt says that nothing was executed, without knowing of earlier
// attempts. The lock machine knows of them for as long as their session lives.
func deniesExecution(err error) bool {
	switch status.Code(err) {
	case codes.OK, codes.Unknown, codes.Canceled, codes.DeadlineExceeded:
		return false
	}
	result := wire.RefusalIn(err).GetResult()
	return result.GetRevision() == 0 || result.GetStatus() == lockdv1.Result_UNKNOWN_SESSION
}
