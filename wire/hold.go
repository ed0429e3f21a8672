package wire

import (
	"lockd/lockfsm"
	"lockd/server"
	"lockd/wire/lockdv1"
)

func holdToProto(h server.Hold) *lockdv1.HoldRequest {
	return &lockdv1.HoldRequest{
		Name: h.Name, Value: string(h.Value), NoWait: h.NoWait, Ttl: duration(h.TTL), Owner: h.Owner,
		Ticket: uint64(h.Ticket), Token: uint64(h.Token),
	}
}

// holdFromProto cuts a TTL down to the range of a Duration. The lock machine then refuses it.
func holdFromProto(m *lockdv1.HoldRequest) server.Hold {
	return server.Hold{
		Name: m.GetName(), Value: append([]byte(nil), m.GetValue()...), NoWait: m.GetNoWait(), TTL: m.GetTtl().AsDuration(), Owner: m.GetOwner(),
		Ticket: lockfsm.SessionID(m.GetTicket()), Token: lockfsm.Token(m.GetToken()),
	}
}

func unholdToProto(u server.Unhold) *lockdv1.UnholdRequest {
	return &lockdv1.UnholdRequest{Ticket: uint64(u.Ticket)}
}

func unholdFromProto(m *lockdv1.UnholdRequest) server.Unhold {
	return server.Unhold{Ticket: lockfsm.SessionID(m.GetTicket())}
}

// holdingToProto rounds the lease down.
func holdingToProto(h server.Holding) *lockdv1.HoldResponse {
	return &lockdv1.HoldResponse{
		State: lockdv1.HoldResponse_State(h.State), Ticket: uint64(h.Ticket), Token: uint64(h.Token),
		LeaseMs: uint32(h.Lease.Milliseconds()), NextMs: uint32(h.Next.Milliseconds()), Revocation: revocationToProto(h.Revocation),
	}
}

// holdingFromProto returns false if this version does not know the state.
func holdingFromProto(m *lockdv1.HoldResponse) (server.Holding, bool) {
	return server.Holding{
		State: server.HoldState(m.GetState()), Ticket: lockfsm.SessionID(m.GetTicket()), Token: lockfsm.Token(m.GetToken()),
		Lease: milliseconds(m.GetLeaseMs()), Next: milliseconds(m.GetNextMs()), Revocation: revocationFromProto(m.GetRevocation()),
	}, m.GetState() >= lockdv1.HoldResponse_WAITING && m.GetState() <= lockdv1.HoldResponse_RELEASED
}
