package wire

import (
	"google.golang.org/protobuf/types/known/durationpb"

	"lockd/internal/api"
	"lockd/lockfsm"
	"lockd/raft"
	"lockd/wire/lockdv1"
)

func lockToProto(l lockfsm.LockView) *lockdv1.Lock {
	return &lockdv1.Lock{
		Name: readable(l.Name), Token: uint64(l.Token), Session: uint64(l.Session), Owner: readable(l.Owner),
		Value: readable(string(l.Value)), Since: duration(l.Since), Left: duration(l.Left), Waiters: count(l.Waiters),
		Kept: l.Kept, GrantedAt: timestamp(l.GrantedAt), AtMost: duration(l.AtMost), Revocation: revocationToProto(l.Revocation),
		Seats: seatsToProto(l.Shape), Shared: l.Shape == lockfsm.Shared, Seat: uint32(l.Seat),
		Place: uint64(l.Place), Holders: count(l.Holders), Identity: readable(l.Identity),
	}
}

func lockFromProto(m *lockdv1.Lock) lockfsm.LockView {
	l := lockfsm.LockView{
		Name: m.GetName(), Token: lockfsm.Token(m.GetToken()), Session: lockfsm.SessionID(m.GetSession()), Owner: m.GetOwner(),
		Since: m.GetSince().AsDuration(), Left: m.GetLeft().AsDuration(), Waiters: size(m.GetWaiters()),
		Kept: m.GetKept(), GrantedAt: unixTime(m.GetGrantedAt()), AtMost: m.GetAtMost().AsDuration(),
		Revocation: revocationFromProto(m.GetRevocation()), Identity: m.GetIdentity(),
		Shape: shapeFromProto(m), Seat: lockfsm.Seat(m.GetSeat()), Place: lockfsm.Place(m.GetPlace()), Holders: size(m.GetHolders()),
	}
	if m.GetValue() != "" {
		l.Value = []byte(m.GetValue())
	}
	return l
}

func waiterToProto(w lockfsm.WaiterView) *lockdv1.Waiter {
	m := &lockdv1.Waiter{
		Place: uint64(w.Place), Session: uint64(w.Session), Owner: readable(w.Owner), Since: duration(w.Since),
		Seats: seatsToProto(w.Shape), Shared: w.Shape == lockfsm.Shared,
	}
	if w.Until != lockfsm.Forever {
		m.Until = durationpb.New(w.Until)
	}
	return m
}

func waiterFromProto(m *lockdv1.Waiter) lockfsm.WaiterView {
	w := lockfsm.WaiterView{
		Place: lockfsm.Place(m.GetPlace()), Session: lockfsm.SessionID(m.GetSession()), Owner: m.GetOwner(),
		Since: m.GetSince().AsDuration(), Until: lockfsm.Forever, Shape: shapeFromProto(m),
	}
	if m.GetUntil() != nil {
		w.Until = m.GetUntil().AsDuration()
	}
	return w
}

func sessionToProto(s lockfsm.SessionView) *lockdv1.Session {
	return &lockdv1.Session{
		Session: uint64(s.Session), Owner: readable(s.Owner), Ttl: duration(s.TTL), Left: duration(s.Left),
		Held: count(s.Held), Waiting: count(s.Waiting), Identity: readable(s.Identity), Detached: s.Detached,
	}
}

func sessionFromProto(m *lockdv1.Session) lockfsm.SessionView {
	return lockfsm.SessionView{
		Session: lockfsm.SessionID(m.GetSession()), Owner: m.GetOwner(),
		TTL: m.GetTtl().AsDuration(), Left: m.GetLeft().AsDuration(),
		Held: size(m.GetHeld()), Waiting: size(m.GetWaiting()), Identity: m.GetIdentity(), Detached: m.GetDetached(),
	}
}

func inspectedToProto(i api.Inspected) *lockdv1.StatusResponse {
	n := i.Node
	return &lockdv1.StatusResponse{
		Id: uint64(n.ID), Role: lockdv1.StatusResponse_Role(n.Role), Term: uint64(n.Term),
		Vote: uint64(n.Vote), Leader: uint64(n.Leader), Transfer: uint64(n.Transfer),
		Commit: uint64(n.Commit), Applied: uint64(n.Applied), First: uint64(n.First), Last: uint64(n.Last),
		Stable: uint64(n.Stable), Snapshot: uint64(n.Snapshot),
		Members: each(n.Membership.Members, memberToProto), Former: each(n.Membership.Former, memberToProto),
		Learners: each(n.Membership.Learners, memberToProto), MembersSince: uint64(n.Since), Time: duration(i.Time),
		Counts: countsToProto(i.Counts), Progress: each(i.Members, progressToProto),
		MissingFirst: uint64(n.Hole.First), MissingLast: uint64(n.Hole.Last), InDoubt: n.Doubt, RolledBack: n.RolledBack,
		Version: uint32(i.Version), Supports: uint32(i.Supports),
		LeaderAddress: i.LeaderClient, LeaderHttp: i.LeaderHTTP, Unreached: each(i.Unreached, unreachedToProto),
		Removed: uint64(n.Removed), ElectionTimeout: duration(n.ElectionTimeout), ElectionTime: duration(n.ElectionTime),
		Sync: duration(n.Sync), Links: each(n.Links, linkToProto), AccessRules: i.AccessRules, ReportOnly: i.ReportOnly,
		RulesRequired: i.RulesRequired, RulesStale: i.RulesStale, GrantDelay: duration(i.GrantDelay),
		Release: i.Release, Problems: each(i.Problems, problemToProto), Warnings: i.Warnings,
	}
}

// inspectedFromProto reads the status of a member. A role that this version does not know becomes a follower's: the
// status is for people, and no decision depends on it.
func inspectedFromProto(m *lockdv1.StatusResponse) api.Inspected {
	role := raft.Follower
	if m.GetRole() >= lockdv1.StatusResponse_FOLLOWER && m.GetRole() <= lockdv1.StatusResponse_LEADER {
		role = raft.Role(m.GetRole())
	}
	return api.Inspected{
		AccessRules: m.GetAccessRules(), ReportOnly: m.GetReportOnly(), RulesRequired: m.GetRulesRequired(),
		RulesStale: m.GetRulesStale(), GrantDelay: m.GetGrantDelay().AsDuration(),
		Release: m.GetRelease(), Problems: each(m.GetProblems(), problemFromProto), Warnings: m.GetWarnings(),
		Node: raft.Status{
			ID: raft.ID(m.GetId()), Role: role, Term: raft.Term(m.GetTerm()),
			Vote: raft.ID(m.GetVote()), Leader: raft.ID(m.GetLeader()), Transfer: raft.ID(m.GetTransfer()),
			Commit: raft.Index(m.GetCommit()), Applied: raft.Index(m.GetApplied()),
			First: raft.Index(m.GetFirst()), Last: raft.Index(m.GetLast()),
			Stable: raft.Index(m.GetStable()), Snapshot: raft.Index(m.GetSnapshot()),
			Membership: membershipFromProto(m), Since: raft.Index(m.GetMembersSince()),
			Hole: raft.Hole{First: raft.Index(m.GetMissingFirst()), Last: raft.Index(m.GetMissingLast())}, Doubt: m.GetInDoubt(),
			RolledBack:      m.GetRolledBack(),
			Removed:         raft.Index(m.GetRemoved()),
			ElectionTimeout: m.GetElectionTimeout().AsDuration(), ElectionTime: m.GetElectionTime().AsDuration(),
			Sync: m.GetSync().AsDuration(), Links: each(m.GetLinks(), linkFromProto),
		},
		Time: m.GetTime().AsDuration(), Counts: countsFromProto(m.GetCounts()),
		Version: lockfsm.Version(m.GetVersion()), Supports: lockfsm.Version(m.GetSupports()),
		Members:      each(m.GetProgress(), progressFromProto),
		LeaderClient: m.GetLeaderAddress(), LeaderHTTP: m.GetLeaderHttp(), Unreached: each(m.GetUnreached(), unreachedFromProto),
	}
}

func problemToProto(p api.Problem) *lockdv1.Problem {
	return &lockdv1.Problem{Check: p.Check, Detail: p.Detail}
}

func problemFromProto(m *lockdv1.Problem) api.Problem {
	return api.Problem{Check: m.GetCheck(), Detail: m.GetDetail()}
}

func linkToProto(l raft.LinkStatus) *lockdv1.Link {
	return &lockdv1.Link{Member: uint64(l.Member), RoundTrip: duration(l.RoundTrip), Sync: duration(l.Sync)}
}

func linkFromProto(m *lockdv1.Link) raft.LinkStatus {
	return raft.LinkStatus{Member: raft.ID(m.GetMember()), RoundTrip: m.GetRoundTrip().AsDuration(), Sync: m.GetSync().AsDuration()}
}

func unreachedToProto(u api.Unreached) *lockdv1.Unreached {
	return &lockdv1.Unreached{Member: uint64(u.Member), Address: readable(u.Address), Cause: readable(u.Cause)}
}

func unreachedFromProto(m *lockdv1.Unreached) api.Unreached {
	return api.Unreached{Member: raft.ID(m.GetMember()), Address: m.GetAddress(), Cause: m.GetCause()}
}

func memberToProto(m raft.Member) *lockdv1.Member {
	return &lockdv1.Member{Id: uint64(m.ID), Incarnation: m.Incarnation, Address: readable(m.Address)}
}

func memberFromProto(m *lockdv1.Member) raft.Member {
	return raft.Member{ID: raft.ID(m.GetId()), Incarnation: m.GetIncarnation(), Address: m.GetAddress()}
}

// membershipFromProto reads the lists of members from any message that has them.
func membershipFromProto(m interface {
	GetMembers() []*lockdv1.Member
	GetFormer() []*lockdv1.Member
	GetLearners() []*lockdv1.Member
}) raft.Membership {
	return raft.Membership{
		Members: each(m.GetMembers(), memberFromProto), Former: each(m.GetFormer(), memberFromProto),
		Learners: each(m.GetLearners(), memberFromProto),
	}
}

func progressToProto(p api.Progress) *lockdv1.Progress {
	return &lockdv1.Progress{
		Member: uint64(p.Member), Match: uint64(p.Match), Lag: p.Lag, Active: p.Active, Learner: p.Learner, Slow: p.Slow,
		Supports: uint32(p.Supports), Full: p.Full,
	}
}

func progressFromProto(m *lockdv1.Progress) api.Progress {
	return api.Progress{
		Member: raft.ID(m.GetMember()), Match: raft.Index(m.GetMatch()), Lag: m.GetLag(), Active: m.GetActive(),
		Learner: m.GetLearner(), Slow: m.GetSlow(), Supports: lockfsm.Version(m.GetSupports()), Full: m.GetFull(),
	}
}

func countsToProto(c lockfsm.Counts) *lockdv1.Counts {
	return &lockdv1.Counts{
		Sessions: count(c.Sessions), Locks: count(c.Locks), Waiters: count(c.Waiters), Requests: count(c.Requests),
		Grants: c.Grants, Releases: c.Releases, Expiries: c.Expiries, TimedOut: c.TimedOut, Cancels: c.Cancels,
	}
}

func countsFromProto(m *lockdv1.Counts) lockfsm.Counts {
	return lockfsm.Counts{
		Sessions: size(m.GetSessions()), Locks: size(m.GetLocks()), Waiters: size(m.GetWaiters()), Requests: size(m.GetRequests()),
		Grants: m.GetGrants(), Releases: m.GetReleases(), Expiries: m.GetExpiries(), TimedOut: m.GetTimedOut(), Cancels: m.GetCancels(),
	}
}
