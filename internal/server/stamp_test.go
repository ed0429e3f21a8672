package server

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"lockd/internal/api"
	"lockd/lockfsm"
	"lockd/raft"
)

const in2027 lockfsm.UnixTime = 1_800_000_000_000

// setClocks tells all members the true time of day, and returns its floor.
func (c *cluster) setClocks() lockfsm.Token {
	now := in2027 + unixTime(c.now)
	for _, m := range c.members {
		m.inbox = append(m.inbox, TimeOfDay{At: now})
	}
	c.settle()
	return lockfsm.Floor(0, now)
}

func (c *cluster) stamps() (count int) {
	for _, e := range c.leader().server.node.Entries(2) {
		if command, _ := lockfsm.Decode(e.Data); e.Kind == raft.KindCommand {
			if _, is := command.(lockfsm.Stamp); is {
				count++
			}
		}
	}
	return count
}

func TestALeaderThatGrantsRaisesTheFloorWithinAMinute(t *testing.T) {
	c := newCluster(t, 1)
	c.setClocks()
	holder, waiter := c.open(time.Hour), c.open(time.Hour)
	c.pass(time.Second)
	elsewhere := c.setClocks()
	c.pass(time.Minute)
	require.Equal(t, 1, c.stamps(), "nobody asks for a lock")
	token := c.grant(holder, 1, "a")
	require.Greater(t, token, elsewhere)

	c.send(c.leader(), acquire(waiter, 1, "a"))
	c.pass(time.Second)
	elsewhere = c.setClocks()
	c.pass(time.Minute)
	require.Greater(t, c.result(lockfsm.Release{Name: "a", Token: token}).Current, elsewhere, "the waiter's token")
}

func TestTheFirstGrantAfterTheUpgradeIsAboveTheFloor(t *testing.T) {
	c := newCluster(t, 3, withOldProgram(1, 2, 3))
	old, next := c.leader(), c.followers()[0]
	for _, m := range c.followers() {
		require.NoError(t, c.install(m, lockfsm.Newest))
	}
	c.pass(electionTimeout)
	c.send(old, api.Transfer{To: next.id})
	c.until(func() bool { return c.leader() == next })
	floor, leader, session := c.setClocks(), c.leader(), c.open(time.Hour)
	require.Equal(t, lockfsm.Token(1), c.grant(session, 1, "a"))
	require.NoError(t, c.install(old, lockfsm.Newest))
	c.until(func() bool { return c.inForce(lockfsm.Newest) })
	require.Same(t, leader, c.leader())
	require.Greater(t, c.grant(session, 2, "b"), floor)
}

// The Clock would fit where the Stamp does not, and could pass a lock on.
func TestNoCommandOvertakesAStampThatAFullLogRefuses(t *testing.T) {
	for room := 64; room < 128; room++ {
		c := newCluster(t, 1, func(config *Config) { config.Raft.MaxUncommittedBytes = room })
		s := c.leader().server
		require.NoError(t, s.propose(lockfsm.Clock{}, proposal{}))
		s.Step(c.now, TimeOfDay{At: in2027})
		if s.propose(lockfsm.Clock{}, proposal{}) == nil {
			require.Equal(t, 1, c.stamps(), "with room for %d bytes", room)
		}
	}
}

func TestSmallTokensLeaveTheTimesOfDay(t *testing.T) {
	c := newCluster(t, 1, func(config *Config) { config.SmallTokens = true })
	c.setClocks()
	require.Equal(t, lockfsm.Token(1), c.grant(c.open(time.Hour), 1, "a"))
	require.Equal(t, in2027+unixTime(c.now), c.history("a").Grants[0].GrantedAt)
}
