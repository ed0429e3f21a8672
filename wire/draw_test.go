package wire

import (
	"math"
	"reflect"
	"time"

	"pgregory.net/rapid"

	"lockd/internal/api"
	"lockd/lockfsm"
	"lockd/raft"
)

// These functions draw everything that is sent. Empty slices are drawn as nil, because they are decoded as nil.

func numeral[N ~uint64]() *rapid.Generator[N] {
	return rapid.Map(rapid.OneOf(rapid.Uint64Range(0, 9), rapid.Uint64()), func(n uint64) N { return N(n) })
}

func draw[N ~uint64](t *rapid.T, label string) N { return numeral[N]().Draw(t, label) }

func drawTime(t *rapid.T, label string) time.Duration {
	return time.Duration(rapid.Int64Range(0, math.MaxInt64).Draw(t, label))
}

func drawSize(t *rapid.T, label string) int {
	return rapid.IntRange(0, math.MaxInt32).Draw(t, label)
}

func drawBytes(t *rapid.T, label string) []byte {
	return orNil(rapid.SliceOfN(rapid.Byte(), 0, 40).Draw(t, label))
}

func drawText(t *rapid.T, label string) []byte {
	return orNil([]byte(rapid.String().Draw(t, label)))
}

func drawSlice[T any](t *rapid.T, label string, item func(*rapid.T) T) []T {
	return orNil(rapid.SliceOfN(rapid.Custom(item), 0, 4).Draw(t, label))
}

func orNil[T any](list []T) []T {
	if len(list) == 0 {
		return nil
	}
	return list
}

func drawMember(t *rapid.T) raft.Member {
	return raft.Member{ID: draw[raft.ID](t, "id"), Incarnation: draw[uint64](t, "incarnation")}
}

// drawMembership draws voters alone, or a full membership: joint, with learners, with addresses.
func drawMembership(t *rapid.T) raft.Membership {
	if rapid.Bool().Draw(t, "plain") {
		return raft.Membership{Members: drawSlice(t, "members", drawMember)}
	}
	list := func(label string, first raft.ID) (list []raft.Member) {
		for i := range rapid.IntRange(1, 3).Draw(t, label) {
			list = append(list, raft.Member{ID: first + raft.ID(i), Incarnation: draw[uint64](t, "incarnation"), Address: "host:7401"})
		}
		return list
	}
	return raft.Membership{Members: list("members", 1), Former: list("former", 11), Learners: list("learners", 21)}
}

func drawEntry(t *rapid.T) raft.Entry {
	return raft.Entry{
		Index: draw[raft.Index](t, "index"), Term: draw[raft.Term](t, "term"),
		Kind: rapid.SampledFrom([]raft.Kind{raft.KindCommand, raft.KindEmpty, raft.KindMembers}).Draw(t, "kind"),
		Time: drawTime(t, "time"), Data: drawBytes(t, "data"),
	}
}

func drawEnvelope(t *rapid.T) raft.Envelope {
	message := reflect.New(reflect.TypeOf(rapid.SampledFrom(raft.Messages()).Draw(t, "message")).Elem())
	for i := range message.Elem().NumField() {
		drawField(t, message.Elem().Type().Field(i).Name, message.Elem().Field(i))
	}
	return raft.Envelope{From: draw[raft.ID](t, "from"), To: draw[raft.ID](t, "to"), Message: message.Interface().(raft.Message)}
}

// drawField draws a field of a message by its type.
func drawField(t *rapid.T, name string, field reflect.Value) {
	switch value := field.Addr().Interface().(type) {
	case *bool:
		*value = rapid.Bool().Draw(t, name)
	case *uint8:
		*value = rapid.Byte().Draw(t, name)
	case *time.Duration:
		*value = drawTime(t, name)
	case *[]byte:
		*value = drawBytes(t, name)
	case *[]raft.Entry:
		*value = drawSlice(t, name, drawEntry)
	case *raft.Membership:
		*value = drawMembership(t)
	case *[]raft.RoundTrip:
		*value = drawSlice(t, name, func(t *rapid.T) raft.RoundTrip {
			return raft.RoundTrip{Member: draw[raft.ID](t, "member"), Time: drawTime(t, "time")}
		})
	default:
		field.SetUint(draw[uint64](t, name))
	}
}

func drawHello(t *rapid.T) Hello {
	address := rapid.StringN(-1, -1, MaxAddress)
	h := Hello{
		Relay: rapid.Bool().Draw(t, "relay"),
		From:  draw[raft.ID](t, "from"), To: draw[raft.ID](t, "to"), Incarnation: draw[uint64](t, "incarnation"),
		Since:      draw[raft.Index](t, "since"),
		Supports:   lockfsm.Version(rapid.Byte().Draw(t, "supports")),
		Version:    lockfsm.Version(rapid.Byte().Draw(t, "version")),
		Membership: drawMembership(t),
		Client:     address.Draw(t, "client"), HTTP: address.Draw(t, "http"),
	}
	copy(h.Cluster[:], drawBytes(t, "cluster"))
	return h
}

func drawNumbered(t *rapid.T) lockfsm.Request {
	return lockfsm.Request{Session: draw[lockfsm.SessionID](t, "session"),
		Sequence: draw[lockfsm.Sequence](t, "sequence"), Acknowledged: draw[lockfsm.Sequence](t, "acknowledged")}
}

func drawWait(t *rapid.T) time.Duration {
	if rapid.Bool().Draw(t, "forever") {
		return lockfsm.Forever
	}
	return drawTime(t, "wait")
}

func drawRequest(t *rapid.T) api.Request {
	return rapid.SampledFrom(requestDraws).Draw(t, "request")(t)
}

var requestDraws = []func(*rapid.T) api.Request{
	func(t *rapid.T) api.Request {
		numbered := drawNumbered(t)
		numbered.Sequence |= 1
		return lockfsm.Acquire{Request: numbered, Name: rapid.String().Draw(t, "name"), Wait: drawWait(t), AtMost: drawTime(t, "at most") | 1}
	},
	func(t *rapid.T) api.Request {
		return lockfsm.Revoke{
			Name: rapid.String().Draw(t, "name"), Token: draw[lockfsm.Token](t, "token"), By: rapid.String().Draw(t, "by"),
			Reason: rapid.String().Draw(t, "reason"), Now: rapid.Bool().Draw(t, "now"),
		}
	},
	func(t *rapid.T) api.Request {
		return api.History{Name: rapid.String().Draw(t, "name"), Local: rapid.Bool().Draw(t, "local")}
	},
	func(t *rapid.T) api.Request {
		return api.Init{Above: lockfsm.Token(rapid.Uint64Max(1<<62).Draw(t, "above"))}
	},
	func(t *rapid.T) api.Request { return drawHold(t, drawTime(t, "ttl")) },
	func(t *rapid.T) api.Request {
		return api.HoldBatch{Items: rapid.SliceOfN(rapid.Custom(drawItem), 1, 3).Draw(t, "items"), Wait: rapid.Bool().Draw(t, "wait")}
	},
	func(t *rapid.T) api.Request { return api.Unhold{Ticket: draw[lockfsm.SessionID](t, "ticket")} },
	func(t *rapid.T) api.Request {
		return lockfsm.Open{Nonce: draw[uint64](t, "nonce"), TTL: time.Duration(rapid.Int64().Draw(t, "ttl")), Owner: rapid.String().Draw(t, "owner")}
	},
	func(t *rapid.T) api.Request {
		return renewal(draw[uint64](t, "session"), draw[uint64](t, "next revocation"))
	},
	func(t *rapid.T) api.Request {
		return lockfsm.Close{Session: draw[lockfsm.SessionID](t, "session")}
	},
	func(t *rapid.T) api.Request {
		return lockfsm.Detach{Session: draw[lockfsm.SessionID](t, "session"), TTL: time.Duration(rapid.Int64().Draw(t, "TTL"))}
	},
	func(t *rapid.T) api.Request {
		return lockfsm.Acquire{Request: drawNumbered(t), Name: rapid.String().Draw(t, "name"), Value: drawText(t, "value"), Wait: drawWait(t)}
	},
	func(t *rapid.T) api.Request {
		return lockfsm.Acquire{
			Request: drawNumbered(t), Name: rapid.String().Draw(t, "name"), Value: drawText(t, "value"), Wait: drawWait(t),
			AtLeast: time.Duration(rapid.Int64().Draw(t, "at least")),
		}
	},
	func(t *rapid.T) api.Request {
		return lockfsm.Release{Request: drawNumbered(t), Name: rapid.String().Draw(t, "name"), Token: draw[lockfsm.Token](t, "token")}
	},
	func(t *rapid.T) api.Request {
		return lockfsm.Cancel{Request: drawNumbered(t), Target: draw[lockfsm.Sequence](t, "target")}
	},
	func(t *rapid.T) api.Request {
		return api.Check{Name: rapid.String().Draw(t, "name"), Token: draw[lockfsm.Token](t, "token"), Lease: rapid.Bool().Draw(t, "lease")}
	},
	func(t *rapid.T) api.Request {
		return api.Show{Name: rapid.String().Draw(t, "name"), After: draw[lockfsm.Place](t, "after"), Limit: drawSize(t, "limit"), Lease: rapid.Bool().Draw(t, "lease")}
	},
	func(t *rapid.T) api.Request {
		return api.List{Prefix: rapid.String().Draw(t, "prefix"), After: rapid.String().Draw(t, "after"), Limit: drawSize(t, "limit"), Lease: rapid.Bool().Draw(t, "lease")}
	},
	func(t *rapid.T) api.Request {
		return api.Sessions{After: draw[lockfsm.SessionID](t, "after"), Limit: drawSize(t, "limit"), Lease: rapid.Bool().Draw(t, "lease")}
	},
	func(t *rapid.T) api.Request { return api.Inspect{} },
	func(t *rapid.T) api.Request { return api.WhoAmI{} },
	func(t *rapid.T) api.Request { return api.DisableRules{} },
	func(t *rapid.T) api.Request { return api.Transfer{To: draw[raft.ID](t, "to")} },
	func(t *rapid.T) api.Request {
		id := func(t *rapid.T) raft.ID { return draw[raft.ID](t, "id") }
		return api.ChangeMembers{Change: raft.Change{
			Add: drawSlice(t, "add", drawMember), Promote: drawSlice(t, "promote", id), Remove: drawSlice(t, "remove", id),
		}}
	},
}

func drawReply(t *rapid.T) Reply {
	r := Reply{ID: draw[uint64](t, "id"), Answer: rapid.SampledFrom(answerDraws).Draw(t, "answer")(t)}
	if _, refused := r.Answer.(api.Refusal); refused {
		r.Leader = Address{Client: rapid.String().Draw(t, "client"), HTTP: rapid.String().Draw(t, "http")}
	}
	return r
}

var answerDraws = []func(*rapid.T) api.Answer{
	func(t *rapid.T) api.Answer {
		return api.Revoked{Over: rapid.Bool().Draw(t, "over"), Left: drawTime(t, "left"), Revision: draw[uint64](t, "revision")}
	},
	func(t *rapid.T) api.Answer {
		return api.HistoryListed{Grants: drawSlice(t, "grants", drawGrant), Revision: draw[uint64](t, "revision")}
	},
	func(t *rapid.T) api.Answer {
		text := func(t *rapid.T) string { return rapid.String().Draw(t, "text") }
		return api.Caller{Identity: text(t), See: drawSlice(t, "see", text), Manage: rapid.Bool().Draw(t, "manage")}
	},
	func(t *rapid.T) api.Answer { return api.Initialized{Last: draw[lockfsm.Token](t, "last")} },
	func(t *rapid.T) api.Answer { return drawResult(t) },
	func(t *rapid.T) api.Answer {
		return drawHolding(t, api.HoldState(rapid.IntRange(int(api.HoldWaiting), int(api.HoldReleased)).Draw(t, "state")))
	},
	func(t *rapid.T) api.Answer {
		items := rapid.SliceOfN(rapid.Custom(drawItemAnswer), 1, 3).Draw(t, "items")
		return api.BatchAnswered{Items: items, LeaderHTTP: rapid.String().Draw(t, "leader")}
	},
	func(t *rapid.T) api.Answer {
		return api.Checked{Valid: rapid.Bool().Draw(t, "valid"), Current: draw[lockfsm.Token](t, "current"),
			Last: draw[lockfsm.Token](t, "last"), Revision: draw[uint64](t, "revision")}
	},
	func(t *rapid.T) api.Answer {
		return api.Shown{Lock: drawLock(t), Waiters: drawSlice(t, "waiters", drawWaiter),
			Last: draw[lockfsm.Token](t, "last"), Revision: draw[uint64](t, "revision")}
	},
	func(t *rapid.T) api.Answer {
		return api.Listed{Locks: drawSlice(t, "locks", drawLock), More: rapid.Bool().Draw(t, "more"),
			Last: draw[lockfsm.Token](t, "last"), Revision: draw[uint64](t, "revision")}
	},
	func(t *rapid.T) api.Answer {
		return api.SessionsListed{Sessions: drawSlice(t, "sessions", drawSession), More: rapid.Bool().Draw(t, "more"),
			Revision: draw[uint64](t, "revision")}
	},
	func(t *rapid.T) api.Answer { return drawInspected(t) },
	func(t *rapid.T) api.Answer { return api.Transferred{Leader: draw[raft.ID](t, "leader")} },
	func(t *rapid.T) api.Answer {
		m := drawMembership(t)
		return api.MembersChanged{Membership: raft.Membership{Members: m.Members, Learners: m.Learners}}
	},
	func(t *rapid.T) api.Answer { return drawRefusal(t) },
}

func drawResult(t *rapid.T) lockfsm.Result {
	result := lockfsm.Result{
		Status:  lockfsm.Status(rapid.SampledFrom(statusesOnTheWire()).Draw(t, "status")),
		Session: draw[lockfsm.SessionID](t, "session"), TTL: drawTime(t, "ttl"), Token: draw[lockfsm.Token](t, "token"),
		Current: draw[lockfsm.Token](t, "current"), Last: draw[lockfsm.Token](t, "last"),
		Place: draw[lockfsm.Place](t, "place"), Revision: draw[uint64](t, "revision"),
	}
	if result.HeldKnown = rapid.Bool().Draw(t, "held known"); result.HeldKnown {
		result.HeldTokens = draw[uint64](t, "held")
	}
	return result
}

func drawGrant(t *rapid.T) api.Grant {
	grant := api.Grant{
		Token: draw[lockfsm.Token](t, "token"), Owner: rapid.String().Draw(t, "owner"), Duration: drawTime(t, "duration"),
		GrantedAt: lockfsm.UnixTime(rapid.Int64Range(-1<<44, 1<<44).Draw(t, "granted at")),
		Cause:     lockfsm.Cause(rapid.IntRange(0, int(lockfsm.CausePassedOver)).Draw(t, "cause")),
	}
	if grant.WaitKnown = rapid.Bool().Draw(t, "wait known"); grant.WaitKnown {
		grant.Waited = drawTime(t, "waited")
	}
	return grant
}

func drawRefusal(t *rapid.T) api.Refusal {
	return api.Refusal{
		Reason: api.Reason(rapid.IntRange(int(api.NotLeader), int(api.Unknown)).Draw(t, "reason")),
		Leader: draw[raft.ID](t, "leader"), Detail: rapid.String().Draw(t, "detail"),
	}
}

func drawLock(t *rapid.T) lockfsm.LockView {
	return lockfsm.LockView{
		Name: rapid.String().Draw(t, "name"), Token: draw[lockfsm.Token](t, "token"), Session: draw[lockfsm.SessionID](t, "session"),
		Owner: rapid.String().Draw(t, "owner"), Value: drawText(t, "value"),
		Since: drawTime(t, "since"), Left: drawTime(t, "left"), Waiters: drawSize(t, "waiters"),
	}
}

func drawWaiter(t *rapid.T) lockfsm.WaiterView {
	return lockfsm.WaiterView{
		Place: draw[lockfsm.Place](t, "place"), Session: draw[lockfsm.SessionID](t, "session"),
		Owner: rapid.String().Draw(t, "owner"), Since: drawTime(t, "since"), Until: drawWait(t),
	}
}

func drawSession(t *rapid.T) lockfsm.SessionView {
	return lockfsm.SessionView{
		Session: draw[lockfsm.SessionID](t, "session"), Owner: rapid.String().Draw(t, "owner"),
		TTL: drawTime(t, "ttl"), Left: drawTime(t, "left"), Held: drawSize(t, "held"), Waiting: drawSize(t, "waiting"),
		Detached: rapid.Bool().Draw(t, "detached"),
	}
}

func drawInspected(t *rapid.T) api.Inspected {
	return api.Inspected{
		Node: raft.Status{
			ID:   draw[raft.ID](t, "id"),
			Role: raft.Role(rapid.IntRange(int(raft.Follower), int(raft.Leader)).Draw(t, "role")),
			Term: draw[raft.Term](t, "term"), Vote: draw[raft.ID](t, "vote"),
			Leader: draw[raft.ID](t, "leader"), Transfer: draw[raft.ID](t, "transfer"),
			Commit: draw[raft.Index](t, "commit"), Applied: draw[raft.Index](t, "applied"),
			First: draw[raft.Index](t, "first"), Last: draw[raft.Index](t, "last"),
			Stable: draw[raft.Index](t, "stable"), Snapshot: draw[raft.Index](t, "snapshot"),
			Membership: drawMembership(t), Since: draw[raft.Index](t, "since"),
			Hole:  raft.Hole{First: draw[raft.Index](t, "first missing"), Last: draw[raft.Index](t, "last missing")},
			Doubt: rapid.Bool().Draw(t, "doubt"), Removed: draw[raft.Index](t, "removed"),
			ElectionTimeout: drawTime(t, "election timeout"), ElectionTime: drawTime(t, "election time"),
			Sync: drawTime(t, "sync"), Links: drawSlice(t, "links", drawLink),
		},
		Time: drawTime(t, "time"), GrantDelay: drawTime(t, "grant delay"),
		Version: lockfsm.Version(rapid.Byte().Draw(t, "version")), Supports: lockfsm.Version(rapid.Byte().Draw(t, "supports")),
		Counts: lockfsm.Counts{
			Sessions: drawSize(t, "sessions"), Locks: drawSize(t, "locks"),
			Waiters: drawSize(t, "waiters"), Requests: drawSize(t, "requests"),
			Grants: draw[uint64](t, "grants"), Releases: draw[uint64](t, "releases"), Expiries: draw[uint64](t, "expiries"),
			TimedOut: draw[uint64](t, "timed out"), Cancels: draw[uint64](t, "cancels"),
		},
		Members: drawSlice(t, "progress", func(t *rapid.T) api.Progress {
			return api.Progress{Member: draw[raft.ID](t, "member"), Match: draw[raft.Index](t, "match"),
				Lag: draw[uint64](t, "lag"), Active: rapid.Bool().Draw(t, "active"),
				Learner: rapid.Bool().Draw(t, "learner"), Slow: rapid.Bool().Draw(t, "slow"), Full: rapid.Bool().Draw(t, "full"),
				Supports: lockfsm.Version(rapid.Byte().Draw(t, "supports"))}
		}),
	}
}

func drawLink(t *rapid.T) raft.LinkStatus {
	return raft.LinkStatus{Member: draw[raft.ID](t, "member"), RoundTrip: drawTime(t, "round trip"), Sync: drawTime(t, "sync")}
}

func drawMilliseconds(t *rapid.T, label string) time.Duration {
	return milliseconds(rapid.Uint32().Draw(t, label))
}

func drawHold(t *rapid.T, ttl time.Duration) api.Hold {
	return api.Hold{
		Name: rapid.String().Draw(t, "name"), Value: drawText(t, "value"), NoWait: rapid.Bool().Draw(t, "no wait"), TTL: ttl,
		Owner: rapid.String().Draw(t, "owner"), Ticket: draw[lockfsm.SessionID](t, "ticket"), Token: draw[lockfsm.Token](t, "token"),
	}
}

func drawItem(t *rapid.T) api.BatchItem {
	return api.BatchItem{
		Hold: drawHold(t, drawMilliseconds(t, "ttl")), AtLeast: drawMilliseconds(t, "at least"),
		Action: api.TicketAction(rapid.IntRange(0, int(api.DetachTicket)).Draw(t, "action")),
	}
}

func drawHolding(t *rapid.T, state api.HoldState) api.Holding {
	return api.Holding{
		State: state, Ticket: draw[lockfsm.SessionID](t, "ticket"), Token: draw[lockfsm.Token](t, "token"),
		Lease: drawMilliseconds(t, "lease"), Next: drawMilliseconds(t, "next"),
	}
}

func drawItemAnswer(t *rapid.T) api.ItemAnswer {
	states := []api.HoldState{
		api.HoldWaiting, api.HoldHeld, api.HoldBusy, api.HoldLost, api.HoldReleased, api.HoldInvalid, api.HoldDeferred, api.HoldDetached,
	}
	answer := api.ItemAnswer{Holding: drawHolding(t, rapid.SampledFrom(states).Draw(t, "state"))}
	if answer.State >= api.HoldInvalid {
		answer.Code, answer.Message = api.ItemCode(rapid.StringN(1, 20, -1).Draw(t, "code")), rapid.String().Draw(t, "message")
	}
	return answer
}
