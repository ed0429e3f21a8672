package transport

import (
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"lockd/lockfsm"
	"lockd/raft"
	"lockd/server"
	"lockd/wire"
	"lockd/wire/lockdv1"
)

func TestARefusedHoldNamesTheUpgradeAndNoOtherAddress(t *testing.T) {
	for name, test := range map[string]struct {
		inForce lockfsm.Version
		answer  server.Answer
		code    codes.Code
		says    string
	}{
		"a member is silent":     {lockfsm.Oldest + 1, lockfsm.Result{Status: lockfsm.Unsupported}, codes.Unimplemented, "not yet in force, because member 3 has not been heard from"},
		"a follower is old":      {lockfsm.Oldest, lockfsm.Result{Status: lockfsm.Unsupported}, codes.Unimplemented, "upgrade"},
		"the leader is old":      {lockfsm.Oldest, server.Refusal{Reason: server.NotLeader, Leader: 2}, codes.Unimplemented, "upgrade"},
		"this member is new":     {lockfsm.Oldest, server.Refusal{Reason: server.NotLeader}, codes.Unavailable, "ask another"},
		"the leader is far away": {lockfsm.Newest, server.Refusal{Reason: server.NotLeader, Leader: 2}, codes.Unavailable, "ask another"},
	} {
		node := func(calls []Call) {
			answer := test.answer
			if _, is := calls[0].Request.(server.Inspect); is {
				third := server.Progress{Member: 3, Active: test.inForce == lockfsm.Oldest}
				if third.Active {
					third.Supports = lockfsm.Oldest
				}
				answer = server.Inspected{Node: raft.Status{ID: 1, Role: raft.Leader}, Version: test.inForce, Members: []server.Progress{third}}
			}
			calls[0].Caller.Answer(answer, wire.Address{HTTP: "127.0.0.1:7412"})
		}
		service := holdService{clients: &Clients{config: ClientsConfig{Call: node}}}
		_, err := service.Hold(t.Context(), &lockdv1.HoldRequest{Name: "a"})
		require.Equal(t, test.code, status.Code(err), name)
		require.ErrorContains(t, err, test.says, name)
		if test.code == codes.Unimplemented {
			require.Equal(t, lockdv1.Result_UNSUPPORTED, wire.RefusalIn(err).GetResult().GetStatus(), name)
		}
		require.Empty(t, wire.RefusalIn(err).GetLeaderHttp(), name)
	}
}

// Clients don't repeat a call that is refused as unsupported.
func TestAMemberThatHasNotAppliedItsLogDoesNotCallTheLeaderOld(t *testing.T) {
	for supports, code := range map[lockfsm.Version]codes.Code{lockfsm.Oldest: codes.Unimplemented, lockfsm.Newest: codes.Unavailable} {
		synctest.Test(t, func(t *testing.T) {
			a, b := startPingers(t, supports, 0)
			pingFor(2, a, b)
			node := func(calls []Call) { calls[0].Caller.Answer(server.Inspected{Version: lockfsm.Oldest}, wire.Address{}) }
			service := holdService{clients: &Clients{config: ClientsConfig{Call: node, Peers: a.peers.Load()}}}
			err := service.plainError(t.Context(), refusalError(server.Refusal{Reason: server.NotLeader, Leader: b.id}))
			require.Equal(t, code, status.Code(err), err)
		})
	}
}
