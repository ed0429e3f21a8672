package server

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"lockd/lockfsm"
	"lockd/raft"
)

func acquireFor(session lockfsm.SessionID, sequence lockfsm.Sequence, minimum time.Duration) lockfsm.Acquire {
	command := acquire(session, sequence, "job")
	command.Wait, command.AtLeast = lockfsm.NoWait, minimum
	return command
}

// An older binary would carry out the call without the minimum time. So the call is refused until the version is in
// force, and the same call succeeds then.
func TestAMinimumTimeNeedsAllMembers(t *testing.T) {
	c := newCluster(t, 3, withOldProgram(1, 2, 3))
	session := c.open(time.Hour)
	for _, m := range append(c.followers(), c.leader()) {
		c.pass(electionTimeout)
		before := c.leader().server.node.Status().Last
		require.Equal(t, lockfsm.Result{Status: lockfsm.Unsupported}, c.result(acquireFor(session, 1, time.Minute)))
		require.Equal(t, before, c.leader().server.node.Status().Last, "it does not come into the log")
		require.NoError(t, c.install(m, lockfsm.Newest))
		c.pass(4 * electionTimeout)
	}
	require.True(t, c.inForce(lockfsm.Newest))
	require.Equal(t, lockfsm.OK, c.result(acquireFor(session, 1, time.Minute)).Status, "its number was not used up")
	c.requireSameState()
}

// All members restart at once. The log holds a grant with a minimum time, and the new leader has not applied it yet. A
// refusal of the repeated call would contradict the grant, however long the members have had to tell their versions.
func TestANewLeaderDoesNotKnowWhatIsInForce(t *testing.T) {
	c := newFarCluster(t, 3, 20*time.Millisecond)
	answer := func(request Request) Answer {
		id := c.send(c.leader(), request)
		c.pass(100 * time.Millisecond)
		return c.answers[id]
	}
	command := acquireFor(answer(lockfsm.Open{TTL: time.Hour}).(lockfsm.Result).Session, 1, time.Minute)
	granted := answer(command).(lockfsm.Result)
	require.Equal(t, lockfsm.OK, granted.Status)
	for _, m := range c.members {
		require.NoError(t, c.install(m, lockfsm.Newest))
	}
	c.until(func() bool { return c.leader() != nil })
	c.leader().server.versionUpgrade.unsureUntil = 0
	require.Equal(t, lockfsm.Oldest, c.leader().server.machine.Version())
	require.Equal(t, granted.Token, answer(command).(lockfsm.Result).Token)
}

// The first call in a new cluster comes before the leader knows which versions the members support.
func TestANewClusterHoldsACallUntilItsVersionIsKnown(t *testing.T) {
	c := newCluster(t, 3, withOldProgram(1, 2, 3))
	session := c.open(time.Hour)
	for _, m := range c.members {
		require.NoError(t, c.install(m, lockfsm.Newest))
	}
	c.members[0].frozen = true
	c.until(func() bool { return c.leader() != nil && c.leader().server.versionUpgrade.appliedAll })
	leader := c.leader()
	require.Equal(t, lockfsm.Oldest, leader.server.machine.Version())
	held, hungUp := c.send(leader, acquireFor(session, 1, time.Minute)), c.send(leader, acquireFor(session, 2, time.Minute))
	c.settle()
	require.NotContains(t, c.answers, held)
	require.Equal(t, 2, leader.server.calls.inFlight)
	far := Call{ID: 1 << 40, Request: acquireFor(session, 3, time.Minute), From: Origin{Address: "192.0.2.1:4000"}}
	leader.inbox = append(leader.inbox, far)
	c.settle()
	require.Equal(t, far, leader.server.calls.lists[forVersion].last.Call, "it keeps its caller")
	leader.inbox = append(leader.inbox, Hangup{ID: hungUp}, Hangup{ID: far.ID})
	c.members[0].frozen = false
	c.until(func() bool { return c.inForce(lockfsm.Newest) })
	c.settle()
	require.Equal(t, lockfsm.OK, c.answers[held].(lockfsm.Result).Status)
	require.NotContains(t, c.answers, hungUp)
}

// The members have told their versions late, and the entry that raises the version is on its way.
func TestACallWaitsForTheEntryThatRaisesTheVersion(t *testing.T) {
	c := newFarCluster(t, 3, 20*time.Millisecond, withOldProgram(1, 2, 3))
	opened := c.send(c.leader(), lockfsm.Open{TTL: time.Hour})
	c.until(func() bool { return c.answers[opened] != nil })
	for _, m := range c.members {
		require.NoError(t, c.install(m, lockfsm.Newest))
	}
	c.until(func() bool { return c.leader() != nil && c.leader().server.versionUpgrade.pending != 0 })
	c.leader().server.versionUpgrade.unsureUntil = 0
	held := c.send(c.leader(), acquireFor(c.answers[opened].(lockfsm.Result).Session, 1, time.Minute))
	c.until(func() bool { return c.answers[held] != nil })
	require.Equal(t, lockfsm.OK, c.answers[held].(lockfsm.Result).Status)
}

// A held call is answered at the latest when the members have had the time to tell their versions, or when its leader
// stops or leads no more.
func TestAHeldCallIsAnswered(t *testing.T) {
	unsupported := lockfsm.Result{Status: lockfsm.Unsupported}
	for name, end := range map[string]func(leader *member) Answer{
		"a member is down": func(*member) Answer { return unsupported },
		"the leader stops": func(leader *member) Answer {
			leader.inbox = append(leader.inbox, Stop{})
			return Refusal{Reason: Stopping, Detail: defaultDetails[Stopping]}
		},
		"the leader is cut off": func(leader *member) Answer {
			leader.cut, leader.server.versionUpgrade.unsureUntil = true, time.Hour
			return Refusal{Reason: NotLeader, Detail: defaultDetails[NotLeader]}
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, 3, withOldProgram(1, 2, 3))
			session := c.open(time.Hour)
			for _, m := range c.members {
				require.NoError(t, c.install(m, lockfsm.Newest))
			}
			c.members[0].cut = true
			c.until(func() bool { return c.leader() != nil && c.leader().server.versionUpgrade.appliedAll })
			held := c.send(c.leader(), acquireFor(session, 1, time.Minute))
			c.settle()
			require.NotContains(t, c.answers, held)
			want := end(c.leader())
			c.until(func() bool { return c.answers[held] != nil })
			got := c.answers[held]
			if refusal, is := got.(Refusal); is {
				refusal.Leader = 0
				got = refusal
			}
			require.Equal(t, want, got)
		})
	}
}

// Nobody calls, and the holders' session has ended: the leader wakes up for the end of each minimum time all the same.
func TestTheLeaderWakesUpForTheEndOfAMinimumTime(t *testing.T) {
	c := newCluster(t, 3)
	session := c.open(time.Second)
	leader, start := c.leader(), c.now
	ends := map[string]time.Duration{}
	for i := range 5 { // at other times than those of the heartbeats
		command := acquireFor(session, lockfsm.Sequence(i+1), time.Duration(3000+110*i)*time.Millisecond)
		command.Name = fmt.Sprint("job ", i)
		require.Equal(t, lockfsm.OK, c.result(command).Status)
		ends[command.Name] = start + command.AtLeast
	}
	require.Equal(t, lockfsm.OK, c.result(lockfsm.Close{Session: session}).Status)
	for c.now < start+4*time.Second {
		c.pass(10 * time.Millisecond)
		for name, end := range ends {
			held := leader.server.machine.Current(name) != 0
			require.True(t, held || c.now >= end, "%s is free %v early", name, end-c.now)
			require.True(t, !held || c.now < end+20*time.Millisecond, "%s is kept for %v too long", name, c.now-end)
		}
	}
	entries := leader.server.node.Status().Last
	c.pass(10 * time.Second)
	require.Equal(t, entries, leader.server.node.Status().Last, "from then on nothing ends by time")
}

// Leaders that change again and again all carry the time on.
func TestAMinimumTimeEndsUnderChangingLeaders(t *testing.T) {
	c := newCluster(t, 3)
	session := c.open(time.Second)
	require.Equal(t, lockfsm.OK, c.result(acquireFor(session, 1, 10*time.Second)).Status)
	require.Equal(t, lockfsm.OK, c.result(lockfsm.Close{Session: session}).Status)
	for start := c.now; c.leader().server.machine.Current("job") != 0; {
		require.Less(t, c.now-start, 15*time.Second)
		c.send(c.leader(), Transfer{})
		c.pass(1500 * time.Millisecond)
	}
}

// An entry ends one step of minimum times before its command, and another one after it. So an Acquire may find its lock
// kept, join the queue, and be granted the lock in that same entry.
func TestAnAcquireThatIsGrantedInItsOwnEntryIsAnswered(t *testing.T) {
	c := newCluster(t, 1)
	c.configure(lockfsm.Settings{Step: 1})
	ann, bob := c.open(time.Hour), c.open(time.Hour)
	for _, name := range []string{"first", "second"} {
		command := acquire(ann, 0, name)
		command.AtLeast = time.Second
		token := c.result(command).Token
		require.Equal(t, lockfsm.OK, c.result(lockfsm.Release{Request: lockfsm.Request{Session: ann}, Name: name, Token: token}).Status)
	}
	leader := c.leader()
	end, _ := leader.server.machine.NextEnd()
	for leader.server.node.Clock() < end+time.Second { // time passes, and the leader's timer is late
		c.now += leader.server.config.Raft.Heartbeat
		leader.server.Step(c.now, raft.Unreachable{})
	}
	id := c.send(leader, acquire(bob, 1, "second"))
	c.settle()
	granted := leader.server.machine.Lock("second")
	require.Equal(t, bob, granted.Session)
	require.Contains(t, c.answers, id)
	require.Equal(t, granted.Token, c.answers[id].(lockfsm.Result).Token)
	require.Zero(t, leader.server.Depths().Waiting)
}

// In an upgrade the version in force may rise far enough for a held call, and not as far as the leader's own.
func TestAHeldCallGoesOnWhenItsVersionIsInForce(t *testing.T) {
	c := newCluster(t, 3, withOldProgram(1, 2, 3))
	session := c.open(time.Hour)
	for _, m := range c.members {
		require.NoError(t, c.install(m, lockfsm.Newest))
	}
	c.members[0].frozen = true
	c.until(func() bool { return c.leader() != nil && c.leader().server.versionUpgrade.appliedAll })
	leader := c.leader()
	held := c.send(leader, acquireFor(session, 1, time.Minute))
	require.NoError(t, leader.server.propose(lockfsm.Upgrade{To: lockfsm.Newest - 1}, proposal{}))
	c.settle()
	require.True(t, leader.server.awaitsVersion())
	require.Equal(t, c.now, leader.server.Deadline())
	c.until(func() bool { return c.answers[held] != nil })
	require.Equal(t, lockfsm.OK, c.answers[held].(lockfsm.Result).Status)
	require.Equal(t, lockfsm.Newest-1, leader.server.machine.Version())
}

func TestCallsThatWaitForAVersionLeaveRoomForRenewals(t *testing.T) {
	c := newCluster(t, 3, withOldProgram(1, 2, 3))
	session := c.open(time.Hour)
	for _, m := range c.members {
		require.NoError(t, c.install(m, lockfsm.Newest))
	}
	c.members[0].cut = true
	c.until(func() bool { return c.leader() != nil && c.leader().server.versionUpgrade.appliedAll })
	leader := c.leader()
	leader.server.config.MaxCalls = 16
	var last CallID
	for range 16 {
		last = c.send(leader, Hold{Name: "a"})
	}
	renewal := c.send(leader, lockfsm.Renew{Sessions: []lockfsm.SessionID{session}})
	c.settle()
	require.Equal(t, 14, leader.server.calls.len(forVersion))
	require.Equal(t, Overloaded, c.answers[last].(Refusal).Reason)
	c.until(func() bool { return c.answers[renewal] != nil })
	require.Equal(t, lockfsm.OK, c.answers[renewal].(lockfsm.Result).Status)
}
