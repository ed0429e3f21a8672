package oracle

import (
	"fmt"
	"slices"

	"lockd/internal/api"
	"lockd/lockfsm"
	"lockd/raft"
	"lockd/sim/internal/probe"
	"lockd/sim/promise"
	"lockd/sim/trace"
)

// checkAnswer checks m's answer to call c: it must agree with the committed log, come in time, and, if it is a refusal,
// have a valid reason.
func (j *Judge) checkAnswer(m *process, c *call, answer api.Answer) {
	if c.Identity == IntruderIdentity {
		return // see CheckIntrusion
	}
	j.env.CountChecked(probe.Answers)
	if is[api.Transfer](c.Request) {
		j.checkTransferAnswer(m, c, answer)
	}
	if refusal, refused := answer.(api.Refusal); refused {
		j.checkRefusal(m, c, refusal)
		return
	}
	if result, _ := answer.(lockfsm.Result); c.MustRefuse != nil && c.MustRefuse != result.Status {
		j.fail(promise.Reply, "server %d answers %s with %s, and must refuse it with %s",
			m.id, j.describe(c.Request), j.describe(answer), j.describe(c.MustRefuse))
	}
	if c.stopping && c.traits.Path != api.LocalPath {
		j.fail(promise.Reply, "server %d is stopping, and takes a call: %s", m.id, j.describe(c.Request))
	}
	j.checkContent(m, c, answer)
	j.checkAnswerTime(m, c, answer)
}

// checkContent checks that answer, which is not a refusal, is the right one for call c. Each type of answer calls
// report on its own source line, because the failures of many runs are grouped by line.
func (j *Judge) checkContent(m *process, c *call, answer api.Answer) {
	report := func(wrong string) {
		switch {
		case wrong == "":
		case c.traits.Path == api.ReadPath: // the message names the wrong fields, so omit the full answer
			j.fail(promise.Reply, "server %d gives a wrong answer to %s: %s", m.id, j.describe(c.Request), wrong)
		default:
			j.fail(promise.Reply, "server %d answers %s with %s: %s", m.id, j.brief(c.Request), j.brief(answer), wrong)
		}
	}
	switch a := answer.(type) {
	case lockfsm.Result:
		report(j.wrongResult(m, c, a))
	case api.Holding:
		report(j.wrongHolding(m, c, api.ItemAnswer{Holding: a}))
	case api.BatchAnswered:
		report(j.wrongBatch(m, c, a))
	case api.Revoked:
		report(j.wrongRevoked(c.Request.(lockfsm.Revoke), a))
	case api.Watched: // CheckWatched checks the rest
		progress := a.Reset == 0 && !a.Synced && len(a.Events) == 0
		// A late heartbeat may have lowered Behind.
		lags := m.server.Machine().Revision() < c.applied+c.behind && m.server.Behind() > 0
		report(unless(!progress || !lags, "it has lacked committed entries all the while"))
	case api.HistoryListed: // CheckLockHistory checks it
	case api.Transferred: // a server may answer in one step, and lose the new leader in the next, before the drain
		followed := a.Leader == m.Status().Leader || slices.Contains(m.formerLeaders, a.Leader)
		report(unless(a.Leader != m.id && a.Leader != 0 && followed, "that is not the new leader"))
	case api.MembersChanged:
		report(j.wrongChange(c.Request.(api.ChangeMembers).Change, a.Membership))
	case api.Inspected:
		report(j.wrongInspection(m, a))
	default:
		report(j.wrongQueryAnswer(m, c, answer))
	}
}

func (j *Judge) wrongResult(m *process, c *call, result lockfsm.Result) string {
	switch r := c.Request.(type) {
	case lockfsm.Revoke:
		if result.Status == lockfsm.OK || result.Status == lockfsm.StaleToken {
			return "a Revoke that was executed is answered with Revoked"
		}
	case api.Resume:
		j.checkResumed(m, c, r, result)
		return unless(result.Status != lockfsm.OK || j.wasDecided(m, result) || j.isCurrent(r.Acquire.Name, result), "the lock machine says otherwise")
	case lockfsm.Renew:
		return j.wrongRenewal(r, result)
	case lockfsm.Acquire:
		if r.Sequence == 0 && result.Status == lockfsm.Canceled {
			return "nobody can cancel it"
		}
		for _, told := range result.Notices.All() {
			id := j.idOf(told.Token, told.Place)
			if logged := j.revoked[id]; logged == nil || logged.Revocation != told || j.grants[id].session != r.Session {
				return "the log has no such revocation for its session"
			}
		}
		result.Notices = nil // the server adds them to the entry's result
	case lockfsm.Close:
		if j.model.Revision == m.server.Machine().Revision() && j.model.Clears(r.Session) && result.Status == lockfsm.OK {
			return "its locks are not all given back yet"
		}
	}
	switch {
	case result.Status == lockfsm.SharedToken:
		return "clients don't know that status"
	case result.Status == lockfsm.Unsupported:
		return j.wrongUnsupported(m, c)
	case result.Revision != 0:
		return j.wrongDecision(m, result)
	}
	mayBeInvalid := c.MustRefuse != nil || c.Erratic && result.Status == lockfsm.WrongName || c.Mistaken && result.Status >= lockfsm.InvalidName
	return unless(mayBeInvalid, "the request is valid")
}

// wrongDecision returns how result differs from the model's result for entry result.Revision, or "".
func (j *Judge) wrongDecision(m *process, result lockfsm.Result) string {
	if j.wasDecided(m, result) {
		return ""
	}
	if result.Revision > j.model.Revision {
		return fmt.Sprintf("entry %d is not committed", result.Revision)
	}
	applied := &j.stateAt(raft.Index(result.Revision)).applied
	should := applied.Result
	for _, s := range applied.Settled {
		if s.Place == result.Place {
			should = s.Result
		}
	}
	return fmt.Sprintf("entry %d has another result: %s", result.Revision, j.difference(result, should))
}

// wasDecided reports whether the model produced result, at result.Revision or at an entry that m has just applied.
func (j *Judge) wasDecided(m *process, result lockfsm.Result) bool {
	gives := func(index uint64) bool {
		applied := &j.stateAt(raft.Index(index)).applied
		return applied.Result == result || slices.ContainsFunc(applied.Settled, func(s lockfsm.Settled) bool { return s.Result == result })
	}
	for index := m.server.Machine().Revision(); index > m.revision; index-- {
		if gives(index) {
			return true
		}
	}
	return result.Revision > uint64(j.base) && result.Revision <= j.model.Revision && gives(result.Revision)
}

// isCurrent reports whether result's token was granted for lock name, and was its current token at result.Revision.
func (j *Judge) isCurrent(name string, result lockfsm.Result) bool {
	return j.grants[j.idOf(result.Token, result.Place)].Name == name && result.Current == result.Token &&
		result.Revision <= j.model.Revision && result.Last == j.stateAt(raft.Index(result.Revision)).applied.Result.Last
}

func (j *Judge) wrongRenewal(renew lockfsm.Renew, result lockfsm.Result) string {
	if result.Revision <= uint64(j.base) || result.Revision > j.model.Revision {
		return fmt.Sprintf("it names entry %d, which is no committed renewal", result.Revision)
	}
	if result.Session != renew.Sessions[0] {
		return trace.Differs("Session", result.Session, renew.Sessions[0])
	}
	applied := &j.stateAt(raft.Index(result.Revision)).applied
	decided := func(status lockfsm.Status) bool {
		return slices.Contains(applied.Renewals, lockfsm.Renewal{Session: result.Session, Status: status})
	}
	// A client shows that it understands revocations by setting NextRevocation. The log entry may lack that field if it
	// was encoded before an Upgrade was applied.
	understands := len(renew.NextRevocation) > 0
	switch {
	case !decided(result.Status) && (result.Status != lockfsm.NotRenewed || !decided(lockfsm.UnknownSession)):
		return fmt.Sprintf("entry %d has decided the renewals %s", result.Revision, j.describe(applied.Renewals))
	case result.Last != applied.Result.Last:
		return trace.Differs("Last", result.Last, applied.Result.Last)
	case result.HeldKnown != (result.Status == lockfsm.OK || result.Notices != nil):
		return "a session that lives is told which locks it holds, and only revocations keep it from being renewed"
	case result.Notices != nil && understands == (result.Status == lockfsm.UnknownSession):
		return "a session with revocations is refused if its client does not understand them, and only then"
	case result.Revision == j.model.Revision && !slices.Equal(result.Notices.All(), j.model.Notices(result.Session).All()):
		return "the session has other revocations: " + j.difference(result.Notices.All(), j.model.Notices(result.Session).All())
	case result.HeldKnown && result.Revision == j.model.Revision && len(j.model.Holders) < manyLocks:
		return trace.Differs("HeldTokens", result.HeldTokens, j.heldTokens(result.Session))
	}
	return ""
}

// manyLocks is the number of locks or sessions at which checks that scan all of them are skipped.
const manyLocks = 200

func (j *Judge) wrongChange(change raft.Change, result raft.Membership) string {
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
