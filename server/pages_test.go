package server

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"lockd/lockfsm"
)

func TestLargeListingsArePacedAndDelayNoSmallOne(t *testing.T) {
	c := newCluster(t, 1, func(c *Config) { c.MaxCalls = 10_000 })
	ann, leader := c.open(time.Hour), c.leader()
	const locks, listings = 250, 200
	for i := range locks {
		request := acquire(ann, 0, fmt.Sprint("a/", i))
		request.Value = make([]byte, lockfsm.MaxValue)
		c.result(request)
	}
	var last CallID
	for range listings {
		last = c.send(leader, List{})
	}
	began, small := c.now, []CallID{c.send(leader, List{Limit: 1}), c.send(leader, List{Prefix: "a/249"}), c.send(leader, Show{Name: "a/1"})}
	c.until(func() bool {
		return c.answers[small[0]] != nil && c.answers[small[1]] != nil && c.answers[small[2]] != nil
	})
	require.Less(t, c.now-began, 100*time.Millisecond)

	c.pass(5 * time.Second)
	require.True(t, c.answers[last] == nil, "200 MB take longer")
	c.pass(5 * time.Second)
	require.Len(t, c.answers[last].(Listed).Locks, locks)
}
