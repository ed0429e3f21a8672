package sim

import (
	"fmt"
	"time"

	"lockd/internal/product/operation"
	"lockd/lockfsm"
	"lockd/raft"
	"lockd/server"
	"lockd/sim/internal/environment"
)

// The time bounds of the lock service, in the two sorts of package conduct. By its own clock, a member that has nothing
// left to apply owes no answer and no expiry. In true time, a member that is in step with a leader which serves answers
// within a few rounds.

// checkCallsWait checks that each unanswered call has a reason to wait until the member's next Timeout.
func (j *judge) checkCallsWait(m *member) {
	late := server.CallID(0)
	for id, c := range m.calls {
		if m.serving.idle && c.idleAt == 0 {
			c.idleAt = m.Now()
		}
		if m.Deadline() > j.waitsUntil(m, c) && (late == 0 || id < late) {
			late = id
		}
	}
	if c := m.calls[late]; c != nil {
		j.fail(TimeBound, "server %d has not answered %T%+v for %v, and has no reason to wait for another %v",
			m.id, c.request, c.request, m.Now()-c.at.client, m.Deadline()-m.Now())
	}
}

// waitsUntil returns the time on the member's clock until which a call may stay unanswered, if nothing else happens.
func (j *judge) waitsUntil(m *member, c *call) time.Duration {
	k, status := &j.world.knobs, m.Status()
	if _, transfers := c.request.(server.Transfer); transfers {
		return foreverIf(status.Transfer != 0 || status.Leader == 0 && m.Now() < c.at.client+time.Minute)
	}
	if watch, is := c.request.(server.Watch); is {
		return j.watchWaitsUntil(m, c, watch)
	}
	switch path := c.traits.Path; {
	case status.Role == raft.Leader && path == operation.Log:
		return j.commandWaitsUntil(m, c)
	case status.Role == raft.Leader && path == operation.Read:
		return j.readWaitsUntil(m, c)
	case status.Role == raft.Leader:
		_, changes := c.request.(server.ChangeMembers)
		return foreverIf(!changes || m.server.Node().Changing())
	case path == operation.Read && status.Leader != 0:
		return c.at.client + status.ElectionTimeout
	case path == operation.Log && status.Leader == 0 && k.leaderWait > 0:
		// A leader may have come and gone between two drains.
		return max(c.at.client, m.serving.leaderLostAt) + max(k.leaderWait, k.election, k.longest)
	}
	return 0
}

func foreverIf(mayWait bool) time.Duration {
	if mayWait {
		return environment.Never
	}
	return 0
}

// commandWaitsUntil is waitsUntil for a command at a leader.
func (j *judge) commandWaitsUntil(m *member, c *call) time.Duration {
	k, machine := &j.world.knobs, m.server.Machine()
	if !m.serving.idle || machine.Revision() != j.model.Revision || !m.calmSince(c) || m.Status().Transfer != 0 {
		return environment.Never
	}
	if machine.Version() < c.traits.Since {
		c.idleAt = 0 // its own waits begin when the version is in force
		return m.serving.electedAt + max(k.election, k.longest)
	}
	switch r := c.request.(type) {
	case lockfsm.Acquire:
		return foreverIf(j.model.queues(r, c.place))
	case lockfsm.Renew:
		return c.idleAt + min(k.renewalDelay, j.model.ttlOf(r.Sessions[0])/32)
	case server.Hold:
		return c.idleAt + j.model.ttlOf(r.Ticket)/3
	case server.HoldBatch:
		return j.batchWaitsUntil(m, c, r)
	case lockfsm.Close, server.Unhold:
		return foreverIf(j.model.IsClearing()) // the steps are bounded by checkNothingOverdue
	}
	return 0
}

// readWaitsUntil is waitsUntil for a query at a leader. It begins a round of heartbeats at once, unless many are under
// way, and is answered when a quorum has confirmed that round.
func (j *judge) readWaitsUntil(m *member, c *call) time.Duration {
	sent, confirmed := j.world.monitor.Rounds(m)
	if c.round == 0 {
		c.round = sent
	}
	promptly := c.promptRound != 0 && raft.Index(m.server.Machine().Revision()) >= m.serving.firstEntry
	return foreverIf(!promptly || sent >= c.promptRound && confirmed < c.round)
}

// checkNothingOverdue checks an idle leader: it wakes up in time for each expiry, for the end of each wait and minimum
// time, and to write the time into the log.
func (j *judge) checkNothingOverdue(m *member) {
	k := &j.world.knobs
	wakes := m.server.Node().Clock() + m.Deadline() - m.Now() - 1 // in cluster time
	if m.Deadline() <= m.serving.retriesAt {
		return
	}
	what := ""
	if due := j.model.Due(wakes); len(due) > 0 {
		what = fmt.Sprintf("session %d expires at %v", due[0].Session, due[0].Deadline)
	} else if end, ends := j.model.NextEnd(); ends && end <= wakes {
		what = fmt.Sprintf("a wait, a minimum or maximum time or a revocation ends at %v", end)
	} else if j.model.IsClearing() && wakes >= m.server.Node().Clock() {
		what = "a session has ended and still has locks"
	} else if len(j.model.Sessions) > 0 && wakes >= j.model.Time+clockInterval && m.isCalmFor(clockInterval+k.heartbeat) {
		what = fmt.Sprintf("the last entry is of %v", j.model.Time)
	}
	if what != "" {
		j.fail(TimeBound, "server %d leads, and would do nothing until %v of cluster time, though %s", m.id, wakes+1, what)
	}
}

// clockInterval is how often an idle leader writes the time into the log while sessions live.
const clockInterval = second

// checkAnswerTime checks in true time how long a call has taken that did not have to wait for a lock.
func (j *judge) checkAnswerTime(m *member, c *call, answer server.Answer) {
	w, traits := j.world, c.traits
	if traits.Path != operation.Log && traits.Path != operation.Read || c.idleAt != 0 || traits.MayWait && !answeredAtOnce(answer) {
		return
	}
	took, bound := w.Now()-c.at.world, w.callBound(c.request, c.lag)
	if took <= bound || m.serving.leader == 0 {
		return
	}
	leader := w.members[m.serving.leader-1]
	if max(w.monitor.ServesSince(leader), w.monitor.InStepSince(m, leader)) < c.at.world {
		j.fail(TimeBound, "server %d has taken %v to answer %T%+v while nothing was wrong, and may take %v", m.id, took, c.request, c.request, bound)
	}
}

// answeredAtOnce reports whether the answer to a call that may wait shows that it did not.
func answeredAtOnce(answer server.Answer) bool {
	result, _ := answer.(lockfsm.Result)
	return result.Status == lockfsm.OK && uint64(result.Place) == result.Revision
}

// callBound returns how long a member may take for a call while nothing is wrong: a round for what is in flight, one
// for the call itself, and more if its windows are small and much is ahead of the call.
func (w *world) callBound(request server.Request, ahead int) time.Duration {
	k, perRound := &w.knobs, min(w.knobs.inflight, 32)
	if k.uncommittedBytes < defaultUncommitted || k.hoards {
		perRound = 1
	}
	bound := time.Duration(2+ahead/perRound) * w.monitor.Round()
	switch request.(type) {
	case lockfsm.Renew, server.Hold:
		bound += w.monitor.Slowest(min(k.renewalDelay, k.ttlHigh/32))
	case lockfsm.Close, server.Unhold, server.HoldBatch:
		if _, is := request.(server.HoldBatch); is {
			bound += w.monitor.Slowest(k.renewalDelay)
		}
		if k.step != 0 || k.bulk {
			return environment.Never / 2 // a large session ends in steps
		}
	}
	switch traits := operation.Of(request); {
	case traits.Path == operation.Read:
		if ahead >= k.inflight {
			return environment.Never / 2 // the leader drops a follower's request beyond its window
		}
		// Where many rounds are under way, the leader waits for its heartbeat. A follower learns of a commit with the
		// next.
		bound += 2*w.monitor.Trip() + w.monitor.Slowest(2*k.heartbeat)
	case w.judge.model.Version < lockfsm.Newest || w.Now() < w.judge.upgradedAt+second:
		bound += w.monitor.Slowest(max(k.election, k.longest))
	}
	return bound
}
