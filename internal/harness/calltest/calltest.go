// Package calltest has a filled sample of every request and answer of package server, for the tests of the encodings
// that carry them. Its own test fails if the source declares a request or an answer that has no sample.
package calltest

import (
	"lockd/internal/harness/fieldtest"
	"lockd/lockfsm"
	"lockd/raft"
	"lockd/server"
)

// Exchange is a request with an answer that it can get.
type Exchange struct {
	Request server.Request
	Answer  server.Answer
}

// Exemptions are the fields of the Exchanges that no encoding carries to a client.
var Exemptions = fieldtest.Exemptions{
	"server.SessionsListed.Sessions.Tokens":   "a session learns the sum of its own tokens by a renewal, as HeldTokens",
	"server.MembersChanged.Membership.Former": "the answer is given after the joint membership has ended",

	"server.Inspected.Node.Awaits":    "the member explains it in /readyz",
	"server.Inspected.Node.Full":      "the member reports it as a metric",
	"server.Inspected.Node.Stalled":   "the member reports it as a metric",
	"server.Inspected.Node.Rejected":  "the member reports it as a metric",
	"server.Inspected.Node.Rejection": "the member writes it to its log",
}

// Exchanges returns the calls that consist of one request and one answer, with all fields set.
func Exchanges() []Exchange {
	f := newFiller()
	exchanges := []Exchange{
		{lockfsm.Open{}, lockfsm.Result{}},
		{lockfsm.Close{}, lockfsm.Result{}},
		{lockfsm.Detach{}, lockfsm.Result{}},
		{lockfsm.Acquire{}, lockfsm.Result{}},
		{lockfsm.Release{}, lockfsm.Result{}},
		{lockfsm.Cancel{}, lockfsm.Result{}},
		{lockfsm.Revoke{}, server.Revoked{}},
		{server.History{}, server.HistoryListed{}},
		{server.Hold{}, server.Holding{}},
		{server.Unhold{}, server.Holding{}},
		{server.HoldBatch{}, server.BatchAnswered{}},
		{server.Check{}, server.Checked{}},
		{server.Check{}, server.Refusal{}},
		{server.Show{}, server.Shown{}},
		{server.List{}, server.Listed{}},
		{server.Sessions{}, server.SessionsListed{}},
		{server.Inspect{}, server.Inspected{}},
		{server.DisableRules{}, lockfsm.Result{}},
		{server.WhoAmI{}, server.Caller{}},
		{server.Transfer{}, server.Transferred{}},
		{server.ChangeMembers{}, server.MembersChanged{}},
	}
	for i, e := range exchanges {
		exchanges[i] = Exchange{fieldtest.Fill(f, e.Request), fieldtest.Fill(f, e.Answer)}
	}
	return append(exchanges, renewal(f), acquireAtLeast(f), plainAcquire(f), refusedRelease(f), confirmedHistory(f),
		Exchange{server.Init{Above: 1 << 60}, fieldtest.Fill(f, server.Initialized{})}) // not every number is a token
}

// Backup returns the call whose answer is a stream of chunks, with all fields set.
func Backup() Exchange {
	f := newFiller()
	return Exchange{fieldtest.Fill(f, server.Backup{}), fieldtest.Fill(f, server.BackedUp{})}
}

// Resume returns the request that continues a relayed wait, with all fields set that such a wait can have: it has no
// sequence number, and gRPC takes no minimum time, maximum time or shape then.
func Resume() server.Resume {
	resume := fieldtest.Fill(newFiller(), server.Resume{})
	resume.Acquire.Sequence, resume.Acquire.AtLeast, resume.Acquire.AtMost = 0, 0, 0
	resume.Acquire.Shape, resume.Acquire.Place, resume.Acquire.WaitLimit, resume.Acquire.Client = lockfsm.Exclusive, 0, 0, 0
	return resume
}

func newFiller() *fieldtest.Filler {
	notices := fieldtest.Fill(fieldtest.NewFiller(), lockfsm.Notices{})
	return fieldtest.NewFiller(lockfsm.OK, raft.Leader, server.HoldHeld, server.CancelTicket, server.Overloaded, lockfsm.New().Snapshot(),
		lockfsm.CausePassedOver, lockfsm.Seats(300), &notices, &notices[0])
}

// renewal has one session, because a client renews one at a time.
func renewal(f *fieldtest.Filler) Exchange {
	renew := fieldtest.Fill(f, lockfsm.Renew{})
	renew.Sessions, renew.NextRevocation = renew.Sessions[:1], renew.NextRevocation[:1]
	return Exchange{renew, fieldtest.Fill(f, lockfsm.Result{})}
}

// acquireAtLeast has no maximum time or shape, so it takes the older message.
func acquireAtLeast(f *fieldtest.Filler) Exchange {
	acquire := fieldtest.Fill(f, lockfsm.Acquire{})
	acquire.AtMost, acquire.Shape, acquire.Place, acquire.WaitLimit, acquire.Client = 0, lockfsm.Exclusive, 0, 0, 0
	return Exchange{acquire, fieldtest.Fill(f, lockfsm.Result{})}
}

// confirmedHistory is not local, so a member without a leader relays it.
func confirmedHistory(f *fieldtest.Filler) Exchange {
	return Exchange{server.History{Name: "a"}, fieldtest.Fill(f, server.HistoryListed{})}
}

// plainAcquire has no minimum or maximum time, and its result no notices. So they take the hand-written encoder, and
// the usual route in HTTP.
func plainAcquire(f *fieldtest.Filler) Exchange {
	acquire := acquireAtLeast(f).Request.(lockfsm.Acquire)
	result := fieldtest.Fill(f, lockfsm.Result{})
	acquire.AtLeast, result.Notices = 0, nil
	return Exchange{acquire, result}
}

// refusedRelease has a result that a unary call returns in the details of an error.
func refusedRelease(f *fieldtest.Filler) Exchange {
	result := fieldtest.Fill(f, lockfsm.Result{})
	result.Status = lockfsm.StaleToken
	return Exchange{fieldtest.Fill(f, lockfsm.Release{}), result}
}
