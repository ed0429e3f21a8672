package trials

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"lockd/client"
)

// throughputLoad is a number of clients that take and release locks of their own as fast as they can.
type throughputLoad struct {
	pairs   atomic.Int64
	stop    context.CancelFunc
	clients []*client.Client
	ended   chan error
	workers int
}

func startThroughputLoad(ctx context.Context, c *Cluster, workers int, options ...client.MutexOption) (*throughputLoad, error) {
	clients, err := connect(c, 8)
	if err != nil {
		return nil, err
	}
	ctx, stop := context.WithCancel(ctx)
	m := &throughputLoad{stop: stop, clients: clients, ended: make(chan error, workers), workers: workers}
	for number := range workers {
		go func() { m.ended <- m.run(ctx, clients[number%len(clients)], fmt.Sprintf("load/%d", number), options) }()
	}
	return m, nil
}

func (m *throughputLoad) run(ctx context.Context, c *client.Client, name string, options []client.MutexOption) error {
	session, err := c.NewSession(ctx, sessionTTL)
	if err != nil {
		return err
	}
	for mutex := session.Mutex(name, options...); ctx.Err() == nil; m.pairs.Add(1) {
		if err := acquireAndRelease(ctx, mutex); err != nil && ctx.Err() == nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return nil
}

// longestGap is the longest time without a pair until the context ends.
func (m *throughputLoad) longestGap(ctx context.Context) (longest time.Duration) {
	last, done := time.Now(), m.pairs.Load()
	for ctx.Err() == nil {
		sleep(ctx, time.Millisecond)
		longest = max(longest, time.Since(last))
		if now := m.pairs.Load(); now != done {
			last, done = time.Now(), now
		}
	}
	return longest
}

// watchGaps observes the load until the function that it returns is called. That returns the longest gap.
func (m *throughputLoad) watchGaps(ctx context.Context) func() time.Duration {
	watching, stop := context.WithCancel(ctx)
	gap := make(chan time.Duration, 1)
	go func() { gap <- m.longestGap(watching) }()
	return sync.OnceValue(func() time.Duration {
		stop()
		return <-gap
	})
}

// loadSample is how a load fared over a period.
type loadSample struct {
	rate       float64       // pairs a second
	cpuPerPair time.Duration // of the leader
}

// measure observes the load and the leader while period runs.
func (m *throughputLoad) measure(ctx context.Context, leader *Node, period func() error) (loadSample, error) {
	cpuBefore, err := leader.cpuTime(ctx)
	if err != nil {
		return loadSample{}, err
	}
	start, done := time.Now(), m.pairs.Load()
	err = period()
	cpuAfter, cpuErr := leader.cpuTime(ctx)
	pairs := m.pairs.Load() - done
	return loadSample{
		rate:       float64(pairs) / time.Since(start).Seconds(),
		cpuPerPair: (cpuAfter - cpuBefore) / time.Duration(max(1, pairs)),
	}, errors.Join(err, cpuErr)
}

// end stops the clients, and returns their errors.
func (m *throughputLoad) end() (trouble error) {
	m.stop()
	for range m.workers {
		trouble = errors.Join(trouble, <-m.ended)
	}
	closeAll(m.clients)
	return trouble
}
