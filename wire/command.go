package wire

import (
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	"lockd/lockfsm"
	"lockd/wire/lockdv1"
)

func openToProto(o lockfsm.Open) *lockdv1.OpenSessionRequest {
	return &lockdv1.OpenSessionRequest{Ttl: duration(o.TTL), Owner: o.Owner, Nonce: o.Nonce}
}

func openFromProto(m *lockdv1.OpenSessionRequest) (lockfsm.Open, error) {
	ttl, err := span("ttl", m.GetTtl())
	if err != nil {
		return lockfsm.Open{}, err
	}
	return lockfsm.Open{TTL: ttl, Owner: m.GetOwner(), Nonce: m.GetNonce()}, nil
}

func renewToProto(r lockfsm.Renew) (*lockdv1.RenewSessionRequest, error) {
	if len(r.Sessions) != 1 || len(r.NextRevocation) > 1 {
		return nil, invalid("A client renews one session at a time, not %d.", len(r.Sessions))
	}
	return &lockdv1.RenewSessionRequest{Session: uint64(r.Sessions[0]), NextRevocation: nextRevocation(r)}, nil
}

func nextRevocation(r lockfsm.Renew) uint64 {
	if len(r.NextRevocation) == 0 {
		return 0
	}
	return r.NextRevocation[0]
}

func renewal(session, nextRevocation uint64) lockfsm.Renew {
	r := lockfsm.Renew{Sessions: []lockfsm.SessionID{lockfsm.SessionID(session)}}
	if nextRevocation != 0 {
		r.NextRevocation = []uint64{nextRevocation}
	}
	return r
}

func renewFromProto(m *lockdv1.RenewSessionRequest) lockfsm.Renew {
	return renewal(m.GetSession(), m.GetNextRevocation())
}

func detachToProto(d lockfsm.Detach) *lockdv1.DetachSessionRequest {
	return &lockdv1.DetachSessionRequest{Session: uint64(d.Session), Ttl: duration(d.TTL)}
}

func detachFromProto(m *lockdv1.DetachSessionRequest) (lockfsm.Detach, error) {
	ttl, err := span("ttl", m.GetTtl())
	return lockfsm.Detach{Session: lockfsm.SessionID(m.GetSession()), TTL: ttl}, err
}

func closeToProto(c lockfsm.Close) *lockdv1.CloseSessionRequest {
	return &lockdv1.CloseSessionRequest{Session: uint64(c.Session), Forced: c.Forced}
}

func closeFromProto(m *lockdv1.CloseSessionRequest) lockfsm.Close {
	return lockfsm.Close{Session: lockfsm.SessionID(m.GetSession()), Forced: m.GetForced()}
}

// acquireToProto takes the strict message only for what the plain one can't say.
func acquireToProto(a lockfsm.Acquire) proto.Message {
	if a.AtMost != 0 || a.Shape != lockfsm.Exclusive || a.Place != 0 || a.WaitLimit != 0 || a.Client != 0 {
		return &lockdv1.AcquireStrictRequest{
			Name: a.Name, Value: string(a.Value), Wait: waitToProto(a.Wait), AtLeast: duration(a.AtLeast), AtMost: duration(a.AtMost),
			Seats: seatsToProto(a.Shape), Shared: a.Shape == lockfsm.Shared, Place: uint64(a.Place), WaitLimit: duration(a.WaitLimit),
			Session: uint64(a.Session), Sequence: uint64(a.Sequence), Acknowledged: uint64(a.Acknowledged), Client: uint64(a.Client),
		}
	}
	return &lockdv1.AcquireRequest{
		Name: a.Name, Value: string(a.Value), Wait: waitToProto(a.Wait), AtLeast: duration(a.AtLeast),
		Session: uint64(a.Session), Sequence: uint64(a.Sequence), Acknowledged: uint64(a.Acknowledged),
	}
}

// acquireMessage has the fields that both messages for an Acquire share.
type acquireMessage interface {
	numberedMessage
	GetName() string
	GetValue() string
	GetWait() *durationpb.Duration
	GetAtLeast() *durationpb.Duration
}

// strictAcquireFromProto needs a sequence, because the wait of an Acquire without one is relayed in the older message.
func strictAcquireFromProto(m *lockdv1.AcquireStrictRequest) (lockfsm.Acquire, error) {
	if err := refuseUnknownFields(m); err != nil {
		return lockfsm.Acquire{}, err
	}
	if m.GetSequence() == 0 {
		return lockfsm.Acquire{}, invalid("This call needs a sequence: number the session's requests from 1.")
	}
	a, err := acquireFromProto(m)
	if err != nil {
		return a, err
	}
	a.Shape, a.Place, a.Client = shapeFromProto(m), lockfsm.Place(m.GetPlace()), lockfsm.ClientID(m.GetClient())
	if a.WaitLimit, err = span("wait limit", m.GetWaitLimit()); err != nil {
		return a, err
	}
	a.AtMost, err = span("maximum time", m.GetAtMost())
	return a, err
}

func acquireFromProto[M acquireMessage](m M) (lockfsm.Acquire, error) {
	wait, err := waitFromProto(m.GetWait())
	if err != nil {
		return lockfsm.Acquire{}, err
	}
	atLeast, err := span("minimum time", m.GetAtLeast())
	if err != nil {
		return lockfsm.Acquire{}, err
	}
	a := lockfsm.Acquire{Request: numbered(m), Name: m.GetName(), Wait: wait, AtLeast: atLeast}
	if m.GetValue() != "" {
		a.Value = []byte(m.GetValue())
	}
	return a, nil
}

func releaseToProto(r lockfsm.Release) *lockdv1.ReleaseRequest {
	return &lockdv1.ReleaseRequest{
		Name: r.Name, Token: uint64(r.Token), Place: uint64(r.Place),
		Session: uint64(r.Session), Sequence: uint64(r.Sequence), Acknowledged: uint64(r.Acknowledged),
	}
}

func releaseFromProto(m *lockdv1.ReleaseRequest) lockfsm.Release {
	return lockfsm.Release{Request: numbered(m), Name: m.GetName(), Token: lockfsm.Token(m.GetToken()), Place: lockfsm.Place(m.GetPlace())}
}

func cancelToProto(c lockfsm.Cancel) *lockdv1.CancelRequest {
	return &lockdv1.CancelRequest{
		Target:  uint64(c.Target),
		Session: uint64(c.Session), Sequence: uint64(c.Sequence), Acknowledged: uint64(c.Acknowledged),
	}
}

func cancelFromProto(m *lockdv1.CancelRequest) lockfsm.Cancel {
	return lockfsm.Cancel{Request: numbered(m), Target: lockfsm.Sequence(m.GetTarget())}
}

// CheckAcquire refuses a minimum time in a plain Acquire. The error is an *InvalidRequest.
func CheckAcquire(m *lockdv1.AcquireRequest) error {
	if hasMinimum(m) {
		return invalid("A minimum time needs acquire_at_least in a stream of calls, or POST /v1/acquire-at-least in HTTP.")
	}
	return nil
}

func hasMinimum(m *lockdv1.AcquireRequest) bool { return m.GetAtLeast().AsDuration() != 0 }

// waitToProto writes a wait without a limit as -1s.
func waitToProto(wait time.Duration) *durationpb.Duration {
	if wait == lockfsm.Forever {
		wait = -time.Second
	}
	return duration(wait)
}

func waitFromProto(d *durationpb.Duration) (time.Duration, error) {
	wait, err := span("wait", d)
	if wait < 0 {
		wait = lockfsm.Forever
	}
	return wait, err
}

type numberedMessage interface {
	GetSession() uint64
	GetSequence() uint64
	GetAcknowledged() uint64
}

// numbered reads the session and the sequence, by which a request is executed exactly once.
func numbered(m numberedMessage) lockfsm.Request {
	return lockfsm.Request{
		Session:      lockfsm.SessionID(m.GetSession()),
		Sequence:     lockfsm.Sequence(m.GetSequence()),
		Acknowledged: lockfsm.Sequence(m.GetAcknowledged()),
	}
}

func resultToProto(r lockfsm.Result) *lockdv1.Result {
	m := &lockdv1.Result{
		Status: lockdv1.Result_Status(r.Status), Session: uint64(r.Session), Ttl: duration(r.TTL),
		Token: uint64(r.Token), CurrentToken: uint64(r.Current), LastToken: uint64(r.Last),
		Place: uint64(r.Place), Revision: r.Revision, Notices: noticesToProto(r.Notices), Seat: uint32(r.Seat),
	}
	if r.HeldKnown {
		m.HeldTokens = new(r.HeldTokens)
	}
	return m
}

// resultFromProto returns false if this version does not know the status. The result must not be used then: a refusal
// could be taken for a grant.
func resultFromProto(m *lockdv1.Result) (lockfsm.Result, bool) {
	return lockfsm.Result{
		Status: lockfsm.Status(m.GetStatus()), Session: lockfsm.SessionID(m.GetSession()), TTL: m.GetTtl().AsDuration(),
		Token: lockfsm.Token(m.GetToken()), Current: lockfsm.Token(m.GetCurrentToken()), Last: lockfsm.Token(m.GetLastToken()),
		Place: lockfsm.Place(m.GetPlace()), Revision: m.GetRevision(), HeldTokens: m.GetHeldTokens(), HeldKnown: m.HeldTokens != nil,
		Notices: noticesFromProto(m.GetNotices()), Seat: lockfsm.Seat(m.GetSeat()),
	}, isKnown(m.GetStatus())
}

func isKnown(status lockdv1.Result_Status) bool {
	_, known := lockdv1.Result_Status_name[int32(status)]
	return known && status != lockdv1.Result_UNSPECIFIED
}
