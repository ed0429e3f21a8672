package sim

import (
	"cmp"
	"slices"

	"lockd/internal/product/operation"
	"lockd/lockfsm"
	"lockd/raft"
	"lockd/server"
)

// checkAnswer checks a reply as it leaves its server. Every call gets one answer, which says what the log has decided.
// The call is nil if the member has none of that number.
func (j *judge) checkAnswer(m *member, c *call, reply server.Reply) {
	refusal, refused := reply.Answer.(server.Refusal)
	if refused {
		m.serving.counted.Refused[refusal.Reason]++
	}
	switch {
	case c == nil && !slices.Contains(m.serving.hungUp, reply.Call):
		j.fail(Reply, "server %d answers call %d twice, or after its caller has hung up: %+v", m.id, reply.Call, reply.Answer)
	case c == nil:
	case c.identity == intruderIdentity:
		m.countRefusedItem(reply.Answer)
	case refused:
		j.checkRefusal(m, reply.Call, c, refusal)
	default:
		c.sameLeader = reply.Call > m.serving.sameLeaderAfter
		j.checkAccepted(m, c, reply.Answer)
		if wrong := j.wrongIn(m, c, reply.Answer); wrong != "" {
			j.fail(Reply, "server %d answers %T%+v with %+v: %s", m.id, c.request, c.request, reply.Answer, wrong)
		}
		j.checkAnswerTime(m, c, reply.Answer)
	}
}

// checkAccepted checks a call that was not refused.
func (j *judge) checkAccepted(m *member, c *call, answer server.Answer) {
	result, _ := answer.(lockfsm.Result)
	switch path := c.traits.Path; {
	case c.refused != nil && c.refused != result.Status:
		j.fail(Reply, "server %d answers %T%+v with %+v, and must refuse it with %v", m.id, c.request, c.request, answer, c.refused)
	case c.crowdedOut && result.Revision != 0:
		j.fail(Bounded, "server %d takes %T, and keeps no room for renewals and releases", m.id, c.request)
	case c.stopping && path != operation.Local:
		j.fail(Reply, "server %d is stopping, and takes a call: %T", m.id, c.request)
	}
}

// wrongIn says what is wrong with an answer that is no refusal. Empty: nothing.
func (j *judge) wrongIn(m *member, c *call, answer server.Answer) string {
	switch a := answer.(type) {
	case lockfsm.Result:
		return j.wrongResult(m, c, a)
	case server.Holding:
		return j.wrongHolding(m, c, server.ItemAnswer{Holding: a})
	case server.BatchAnswered:
		return j.wrongBatch(m, c, a)
	case server.Revoked:
		return j.wrongRevoked(c.request.(lockfsm.Revoke), a)
	case server.Watched, server.HistoryListed:
		return "" // the watcher that has asked has them checked
	case server.Transferred:
		return unless(a.Leader != m.id && a.Leader != 0 && a.Leader == m.Status().Leader, "that is not the new leader")
	case server.MembersChanged:
		return j.wrongChange(c.request.(server.ChangeMembers).Change, a.Membership)
	case server.Inspected:
		return j.wrongInspection(m, a)
	}
	return j.wrongQueryAnswer(m, c, answer)
}

// unless returns a complaint if a condition does not hold.
func unless(holds bool, complaint string) string {
	if holds {
		return ""
	}
	return complaint
}

func (j *judge) wrongResult(m *member, c *call, result lockfsm.Result) string {
	switch r := c.request.(type) {
	case lockfsm.Revoke:
		if result.Status == lockfsm.OK || result.Status == lockfsm.StaleToken {
			return "a Revoke that was executed is answered with Revoked"
		}
	case server.Resume:
		j.checkResumed(m, c, r, result)
		return unless(result.Status != lockfsm.OK || j.wasDecided(m, result) || j.isCurrent(r.Acquire.Name, result), "the lock machine says otherwise")
	case lockfsm.Renew:
		return j.wrongRenewal(r, result)
	case lockfsm.Acquire:
		if r.Sequence == 0 && result.Status == lockfsm.Canceled {
			return "nobody can cancel it"
		}
	case lockfsm.Close:
		if j.model.Revision == m.server.Machine().Revision() && j.model.Clears(r.Session) && result.Status == lockfsm.OK {
			return "its locks are not all given back yet"
		}
	}
	switch {
	case result.Status == lockfsm.SharedToken:
		return "released clients don't know that status"
	case result.Revision != 0:
		return unless(j.wasDecided(m, result), "no entry has that result")
	case result.Status == lockfsm.Unsupported:
		return unless(m.server.Machine().Version() < lockfsm.Newest && j.mayBeUnsupported(m, c), "the version in force may support it")
	}
	return unless(c.refused != nil || c.erratic && result.Status == lockfsm.WrongName || c.caller != nil && j.world.knobs.mistakes > 0 && result.Status >= lockfsm.InvalidName, "the request is valid")
}

// mayBeUnsupported reports whether the version that was in force when a call arrived lacks what it asks for. A new
// leader may not know that version yet, and must wait until it does.
func (j *judge) mayBeUnsupported(m *member, c *call) bool {
	needs := lockfsm.HoldVersion
	if acquire, is := c.request.(lockfsm.Acquire); is {
		for needs = lockfsm.Oldest; !needs.Supports(acquire); {
			needs++
		}
	}
	if _, is := c.request.(server.HoldBatch); is {
		needs = batchVersion
	}
	if _, is := c.request.(lockfsm.Revoke); is {
		needs = lockfsm.RevocationVersion
	}
	if _, place := grantNamedBy(c.request); place != 0 {
		needs = lockfsm.ShapeVersion
	}
	return j.mayLackVersion(m, c, needs)
}

func (j *judge) mayLackVersion(m *member, c *call, needs lockfsm.Version) bool {
	asked := m.Now() >= m.serving.electedAt+m.ElectionTimeout() || m.server.Machine().Version() == m.supports
	return m.stopping || asked && j.stateAt(min(c.committed, m.Status().Last)).version < needs || m.supports < needs
}

// wasDecided reports whether the model has given a result at its own entry, or at one that the member has just applied.
func (j *judge) wasDecided(m *member, result lockfsm.Result) bool {
	gives := func(index uint64) bool {
		applied := &j.stateAt(raft.Index(index)).applied
		return applied.Result == result || slices.ContainsFunc(applied.Settled, func(s lockfsm.Settled) bool { return s.Result == result })
	}
	for index := m.server.Machine().Revision(); index > m.serving.revision; index-- {
		if gives(index) {
			return true
		}
	}
	return result.Revision > uint64(j.base) && result.Revision <= j.model.Revision && gives(result.Revision)
}

// isCurrent reports whether a grant was the lock's current one at the revision of its result.
func (j *judge) isCurrent(name string, result lockfsm.Result) bool {
	return j.model.grants[j.model.idOf(result.Token, result.Place)].name == name && result.Current == result.Token &&
		result.Revision <= j.model.Revision && result.Last == j.stateAt(raft.Index(result.Revision)).applied.Result.Last
}

func (j *judge) wrongRenewal(renew lockfsm.Renew, result lockfsm.Result) string {
	if result.Revision <= uint64(j.base) || result.Revision > j.model.Revision || result.Session != renew.Sessions[0] {
		return "it names another session or no entry"
	}
	applied := &j.stateAt(raft.Index(result.Revision)).applied
	decided := func(status lockfsm.Status) bool {
		return slices.Contains(applied.Renewals, lockfsm.Renewal{Session: result.Session, Status: status})
	}
	// The entry may not say that the client understands revocations, if it was proposed before the Upgrade was applied.
	understands := len(renew.NextRevocation) > 0
	switch {
	case !decided(result.Status) && (result.Status != lockfsm.NotRenewed || !decided(lockfsm.UnknownSession)), result.Last != applied.Result.Last:
		return "that entry says otherwise"
	case result.HeldKnown != (result.Status == lockfsm.OK || result.Notices != nil):
		return "a session that lives is told which locks it holds, and only revocations keep it from being renewed"
	case result.Notices != nil && understands == (result.Status == lockfsm.UnknownSession):
		return "a session with revocations is refused if its client does not understand them, and only then"
	case result.Revision == j.model.Revision && !slices.Equal(result.Notices.All(), j.model.Notices(result.Session).All()):
		return "the session has other revocations"
	case result.HeldKnown && result.Revision == j.model.Revision && len(j.model.Holders) < manyLocks:
		return unless(result.HeldTokens == j.model.heldTokens(result.Session), "the session holds other tokens")
	}
	return ""
}

// manyLocks is from how many locks or sessions on the judge leaves out comparisons that read all of them.
const manyLocks = 200

// wrongHolding checks the times in the answer to a Hold. Its state is checked when its client reads it.
func (j *judge) wrongHolding(m *member, c *call, answer server.ItemAnswer) string {
	hold, _ := c.request.(server.Hold)
	session, g := j.model.Sessions[answer.Ticket], j.model.grants[j.model.idOf(answer.Token, answer.Place)]
	unhold, _ := c.request.(server.Unhold)
	undecided := answer.State == server.HoldNotRenewed || answer.State == server.HoldWaiting && answer.Next != 0 && answer.Next < hold.TTL/3
	switch asked := cmp.Or(hold.Ticket, unhold.Ticket); {
	case asked != 0 && answer.Ticket != asked, answer.Ticket == 0:
		return "that is another ticket"
	case answer.State == server.HoldNotRenewed && (answer.Token != hold.Token || answer.Next <= 0 || answer.Next > second):
		return "the client can't go on with that"
	case undecided && m.calmSince(c) && c.sameLeader && m.serving.leader != 0 && !c.erratic && m.serving.load < 16:
		return "a leader could have decided"
	case answer.State == server.HoldWaiting && hold.Ticket != 0 && answer.Next == 0 && m.Now() < c.at.client+min(hold.TTL/3, 15*second):
		return "it should have waited for the lock"
	case answer.State == server.HoldWaiting && !undecided && answer.Next != 0 && 2*m.serving.load < j.world.knobs.calls:
		return "it has room to wait for the lock"
	case c.erratic:
		return unless(answer.State != server.HoldHeld || g.session == answer.Ticket && g.name == hold.Name, "that grant was not made")
	case session != nil && hold.Name != "" && (session.TTL != hold.TTL || session.Owner != hold.Owner):
		return "the ticket has another TTL or owner than was asked for"
	case answer.State == server.HoldHeld:
		short := safeLease(hold.TTL, j.world.knobs.drift) - answer.Lease
		return unless(short >= 0 && short < 2*millisecond && j.renewsInTime(hold.TTL, g, answer.Holding), "the lease or the time of the next call is wrong")
	}
	return unless(answer.Next <= max(hold.TTL/3, second), "the next call would come too late")
}

// wrongChange checks the membership that a change has led to.
func (j *judge) wrongChange(change raft.Change, result raft.Membership) string {
	all := result.All()
	switch {
	case result.Joint():
		return "the change is not complete"
	case slices.ContainsFunc(change.Remove, func(id raft.ID) bool { return has(all, id) }):
		return "a removed member is still there"
	case slices.ContainsFunc(change.Add, func(added raft.Member) bool { return !slices.Contains(all, added) }):
		return "an added node is missing"
	case slices.ContainsFunc(change.Promote, func(id raft.ID) bool { return !has(result.Members, id) }):
		return "a promoted node does not vote"
	}
	return ""
}
