package server

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"lockd/lockfsm"
)

func (c *cluster) configure(settings lockfsm.Settings) {
	for _, m := range c.members {
		m.server.machine.Configure(settings)
	}
}

func TestACloseIsAnsweredAfterItsLastStepUnderAnyLeader(t *testing.T) {
	c := newCluster(t, 3)
	c.configure(lockfsm.Settings{Step: 1})
	large := c.open(time.Hour)
	for i := range 200 {
		c.grant(large, 0, fmt.Sprint(i))
	}
	first := c.leader()
	closing := c.send(first, lockfsm.Close{Session: large})
	c.settle()
	require.NotContains(t, c.answers, closing)
	first.cut = true
	c.until(func() bool { return c.leader() != nil && c.answers[closing] != nil })
	require.Equal(t, Unknown, c.answers[closing].(Refusal).Reason)

	again := c.send(c.leader(), lockfsm.Close{Session: large})
	c.until(func() bool { return c.answers[again] != nil })
	require.Zero(t, c.leader().server.machine.Counts().Locks)
}

func TestOneDrainAppliesABoundedNumberOfEntries(t *testing.T) {
	c := newCluster(t, 1, func(config *Config) { config.DrainWork = 10 })
	ann, leader := c.open(time.Hour), c.leader()
	for i := range 25 {
		c.send(leader, acquire(ann, 0, fmt.Sprint(i)))
	}
	c.settle()
	require.Equal(t, 10, leader.server.machine.Counts().Locks)
	require.EqualValues(t, 15, leader.server.Behind())
	require.Equal(t, c.now, leader.server.Deadline())
	check := c.send(leader, Check{Name: "24"})
	c.until(func() bool { return c.answers[check] != nil })
	require.EqualValues(t, 25, c.answers[check].(Checked).Current, "a read waits for what was committed before it")
}

func TestTheSmallestBudgetStopsNewSessionsAndLocks(t *testing.T) {
	c := newCluster(t, 3, func(config *Config) {
		config.Raft.MeasureInterval, config.Raft.Budget = time.Second, 1<<30
		if config.Raft.ID == 1 {
			config.Raft.Budget = 64 << 10
		}
	})
	small := c.members[0]
	if c.leader() == small {
		c.ask(small, Transfer{To: 2})
	}
	c.pass(2 * time.Second)
	ann, leader := c.open(time.Hour), c.leader()
	ticket := c.ticket(Hold{Name: "new"})
	large := func(i int) lockfsm.Acquire {
		a := acquire(ann, lockfsm.Sequence(i+1), fmt.Sprint(i))
		a.Value = make([]byte, lockfsm.MaxValue)
		return a
	}
	for i := range 100 { // all at once: none is applied before the last is proposed
		c.send(leader, large(i))
	}
	c.settle()
	require.InDelta(t, 56<<10, leader.server.machine.Bytes(), 8<<10)
	next := 100
	for ; leader.server.obstacle(large(next)) == ""; next++ {
		c.result(large(next))
	}
	for _, request := range []Request{large(next), Hold{Name: "new", Value: large(0).Value, Ticket: ticket.Ticket}} {
		refusal := c.ask(leader, request).(Refusal)
		require.Equal(t, Overloaded, refusal.Reason)
		require.Contains(t, refusal.Detail, fmt.Sprintf("memory limit is reached: member %d ", small.id))
	}
	require.Equal(t, lockfsm.OK, c.result(renew(ann)).Status)
	repeated := c.result(large(0))
	require.Equal(t, lockfsm.OK, c.result(lockfsm.Release{Name: "0", Token: repeated.Token}).Status)
	require.Equal(t, lockfsm.OK, c.result(lockfsm.Close{Session: ann}).Status)
	c.grant(c.open(time.Hour), 1, "new")
}

func TestNoLockIsGrantedBeforeTheDelayIsOver(t *testing.T) {
	c := newCluster(t, 3)
	c.configure(lockfsm.Settings{GrantsFrom: 5 * time.Second})
	c.pass(4 * time.Second)
	ann := c.open(time.Hour)
	for _, request := range []Request{acquire(ann, 1, "a"), Hold{Name: "a"}} {
		require.Contains(t, c.ask(c.leader(), request).(Refusal).Detail, "grants no lock for another 1s")
	}
	c.pass(time.Second)
	c.grant(ann, 1, "a")
}
