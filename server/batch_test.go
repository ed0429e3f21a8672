package server

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"lockd/lockfsm"
	"lockd/raft"
)

func batchOf(wait bool, holds ...Hold) HoldBatch {
	b := HoldBatch{Wait: wait}
	for _, h := range holds {
		b.Items = append(b.Items, BatchItem{Hold: h})
	}
	return b
}

func statesIn(answer Answer) (states []HoldState) {
	for _, item := range answer.(BatchAnswered).Items {
		states = append(states, item.State)
	}
	return states
}

func (c *cluster) requireNothingInFlight() {
	s := c.leader().server
	require.Zero(c.t, s.calls.lists)
	require.Empty(c.t, s.calls.byID)
	require.Zero(c.t, [...]int{s.calls.inFlight, s.calls.blocking, s.calls.pages})
}

func (c *cluster) requireDeferred(code ItemCode, h Hold) {
	answer := c.ask(c.leader(), batchOf(false, h)).(BatchAnswered).Items[0]
	require.Equal(c.t, Holding{State: HoldDeferred, Ticket: h.Ticket, Token: h.Token, Next: holdRetry}, answer.Holding)
	require.Equal(c.t, code, answer.Code)
}

func TestEachItemOfABatchFailsAlone(t *testing.T) {
	c := newCluster(t, 3)
	holder := c.holder("a")
	items := map[ItemCode]BatchItem{
		"INVALID_NAME":     {},
		"INVALID_VALUE":    {Hold: Hold{Name: "b", Value: make([]byte, lockfsm.MaxValue+1)}},
		"INVALID_OWNER":    {Hold: Hold{Name: "b", Owner: strings.Repeat("o", lockfsm.MaxOwner+1)}},
		"INVALID_TTL":      {Hold: Hold{Name: "b", TTL: time.Millisecond}},
		"INVALID_AT_LEAST": {Hold: Hold{Name: "b"}, AtLeast: lockfsm.MaxTTL + 1},
		"MISSING_TICKET":   {Action: ReleaseTicket},
		"TICKET_REUSED":    {Hold: c.holder("c"), AtLeast: time.Second},
	}
	for code, item := range items {
		answer := c.ask(c.leader(), HoldBatch{Items: []BatchItem{item, {Hold: holder}}})
		require.Equal(t, []HoldState{HoldInvalid, HoldHeld}, statesIn(answer), code)
		require.Equal(t, code, answer.(BatchAnswered).Items[0].Code)
		require.NotEmpty(t, answer.(BatchAnswered).Items[0].Message, code)
	}
	c.requireNothingInFlight()
}

func TestATicketCountsOnceInABatch(t *testing.T) {
	c := newCluster(t, 3)
	c.holder("a")
	waiter := c.ticket(Hold{Name: "a"})
	answer := c.ask(c.leader(), batchOf(true, waiter, waiter))
	require.Equal(t, []HoldState{HoldWaiting, HoldInvalid}, statesIn(answer))
	require.EqualValues(t, "DUPLICATE_TICKET", answer.(BatchAnswered).Items[1].Code)
	c.requireNothingInFlight()
}

func TestASpareTicketFitsAnyNameButOnlyItsTTL(t *testing.T) {
	c := newCluster(t, 3)
	spare := c.ticket(Hold{Name: "a", TTL: time.Hour}).Ticket
	answer := c.ask(c.leader(), batchOf(false, Hold{Name: "b", Ticket: spare, TTL: time.Second}))
	require.EqualValues(t, "TICKET_REUSED", answer.(BatchAnswered).Items[0].Code)
	require.Equal(t, []HoldState{HoldHeld}, statesIn(c.ask(c.leader(), batchOf(false, Hold{Name: "b", Ticket: spare, TTL: time.Hour}))))
}

func TestTheSizeOfABatchIsLimited(t *testing.T) {
	c := newCluster(t, 3)
	for _, size := range []int{0, MaxBatch + 1} {
		refusal := c.ask(c.leader(), batchOf(false, slices.Repeat([]Hold{{Name: "a"}}, size)...)).(Refusal)
		require.Equal(t, Invalid, refusal.Reason)
		require.Contains(t, refusal.Detail, "1 to 256 tickets")
	}
	require.Zero(t, c.leader().server.machine.Counts().Sessions)
}

func TestABatchWaitsOnlyWhileAllItsTicketsDo(t *testing.T) {
	c := newCluster(t, 3)
	a, b := c.holder("a"), c.holder("b")
	forA, forB := c.ticket(Hold{Name: "a", TTL: 3 * time.Second}), c.ticket(Hold{Name: "b", TTL: time.Hour})
	require.Equal(t, []HoldState{HoldWaiting, HoldHeld}, statesIn(c.ask(c.leader(), batchOf(true, forA, b))))
	require.Equal(t, time.Second, c.ask(c.leader(), batchOf(false, forA)).(BatchAnswered).Items[0].Next)

	call := c.send(c.leader(), batchOf(true, forB, forA))
	c.settle()
	c.pass(time.Second - time.Millisecond)
	require.Nil(t, c.answers[call])
	c.pass(time.Millisecond)
	require.Equal(t, []HoldState{HoldWaiting, HoldWaiting}, statesIn(c.answers[call]), "after a third of the shorter TTL")

	call = c.send(c.leader(), batchOf(true, forB, forA))
	c.settle()
	c.ask(c.leader(), Unhold{a.Ticket})
	require.Equal(t, []HoldState{HoldWaiting, HoldHeld}, statesIn(c.answers[call]))
	require.Equal(t, 1, c.leader().server.machine.Lock("b").Waiters, "the other ticket keeps its place")
	c.requireNothingInFlight()
}

func TestAWaitingBatchEndsTheEarlierOneWithItsTicket(t *testing.T) {
	c := newCluster(t, 3)
	c.holder("a")
	first, second := c.ticket(Hold{Name: "a"}), c.ticket(Hold{Name: "a"})
	earlier := c.send(c.leader(), batchOf(true, first))
	c.ask(c.leader(), batchOf(false, first))
	require.Nil(t, c.answers[earlier], "a call that does not wait replaces nothing")

	later := c.send(c.leader(), batchOf(true, second, first))
	c.settle()
	require.Equal(t, []HoldState{HoldWaiting}, statesIn(c.answers[earlier]))
	require.Nil(t, c.answers[later])

	c.leader().inbox = append(c.leader().inbox, Hangup{ID: later})
	c.settle()
	c.requireNothingInFlight()
	require.Equal(t, 2, c.leader().server.machine.Lock("a").Waiters)
}

func TestOnlyACancelEndsATicketsMinimumTime(t *testing.T) {
	for action, kept := range map[TicketAction]bool{ReleaseTicket: true, CancelTicket: false} {
		c := newCluster(t, 3)
		item := BatchItem{Hold: c.ticket(Hold{Name: "a"}), AtLeast: time.Minute}
		require.Equal(t, []HoldState{HoldHeld}, statesIn(c.ask(c.leader(), HoldBatch{Items: []BatchItem{item}})))
		end := BatchItem{Hold: Hold{Ticket: item.Ticket}, Action: action}
		require.Equal(t, []HoldState{HoldReleased}, statesIn(c.ask(c.leader(), HoldBatch{Items: []BatchItem{end}})))
		require.Equal(t, kept, c.leader().server.machine.Current("a") != 0)
	}
}

func TestNewRequestsInABatchMeetALimitBeforeItsRenewals(t *testing.T) {
	c := newCluster(t, 3)
	holder := c.holder("a")
	c.leader().server.config.MaxCalls = 16
	answer := c.ask(c.leader(), batchOf(false, append(slices.Repeat([]Hold{{Name: "b"}}, MaxBatch-1), holder)...))
	items := answer.(BatchAnswered).Items
	require.Equal(t, HoldWaiting, items[0].State)
	require.Equal(t, ItemAnswer{Holding: Holding{State: HoldDeferred, Next: holdRetry}, Code: "TOO_MANY_CALLS", Message: crowded}, items[MaxBatch-2])
	require.Equal(t, HoldHeld, items[MaxBatch-1].State)
	c.requireNothingInFlight()
}

func TestARenewalDoesNotWaitForTheBacklogOfItsBatch(t *testing.T) {
	c := newCluster(t, 3)
	holder, large := c.holder("a"), c.ticket(Hold{Name: "b", Value: make([]byte, lockfsm.MaxValue)})
	c.leader().server.config.Raft.MaxUncommittedBytes = backlogDivisor * lockfsm.MaxValue
	require.Equal(t, []HoldState{HoldHeld, HoldDeferred, HoldHeld}, statesIn(c.ask(c.leader(), batchOf(false, large, Hold{Name: "c"}, holder))))
}

func TestAFullDiskDefersTheItems(t *testing.T) {
	c := newCluster(t, 1)
	holder := c.holder("a")
	c.leader().inbox = append(c.leader().inbox, raft.Room{Full: true})
	c.requireDeferred("DISK_FULL", holder)
	require.EqualValues(t, 1, c.leader().server.Statistics().Refused[DiskFull])
}

func TestABatchFailsAsAWholeWithItsLeader(t *testing.T) {
	c := newCluster(t, 3)
	holder, cut := c.holder("a"), c.leader()
	waiting := c.send(cut, batchOf(true, c.ticket(Hold{Name: "a", TTL: time.Hour})))
	c.settle()
	cut.cut = true
	renewing := c.send(cut, batchOf(false, Hold{}, holder))
	c.until(func() bool { return cut.server.node.Leader() == 0 })
	require.Equal(t, Unknown, c.answers[waiting].(Refusal).Reason)
	require.Equal(t, Unknown, c.answers[renewing].(Refusal).Reason)
	require.Zero(t, cut.server.calls.lists)
}
