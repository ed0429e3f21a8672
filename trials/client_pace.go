package trials

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"lockd/client"
)

// Throughput is what clients get done that take and release locks of their own as fast as they can.
type Throughput struct {
	Rate    float64       // pairs a second, of all
	Pair    time.Duration // the median of one
	Longest time.Duration // between two grants, of any clients
}

// connect makes clients that the sessions of a trial share.
func connect(c *Cluster, count int) ([]*client.Client, error) {
	clients := make([]*client.Client, 0, count)
	for range count {
		one, err := client.New(c.Endpoints())
		if err != nil {
			return nil, err
		}
		clients = append(clients, one)
	}
	return clients, nil
}

// closeAll closes clients, whose sessions end with them.
func closeAll(clients []*client.Client) {
	for _, c := range clients {
		_ = c.Close() // nothing is left to do for a session that can't be closed
	}
}

// openTimeout is how long it may take until all clients have a session.
const openTimeout = 30 * time.Second

// measureThroughput lets clients work for a while.
func (c *Cluster) measureThroughput(ctx context.Context, workers int, span time.Duration) (p Throughput, err error) {
	clients, err := connect(c, min(workers, 8))
	if err != nil {
		return p, err
	}
	defer closeAll(clients)
	mutexes := make([]*client.Mutex, workers)
	err = runParallel(workers, func(i int) error {
		ctx, cancel := context.WithTimeout(ctx, openTimeout)
		defer cancel()
		session, err := clients[i%len(clients)].NewSession(ctx, sessionTTL)
		if err == nil {
			mutexes[i] = session.Mutex(fmt.Sprintf("pace/%d/%d", workers, i))
		}
		return err
	})
	if err != nil {
		return p, err
	}
	ctx, stop := context.WithTimeout(ctx, span)
	defer stop()
	began := time.Now()
	grants := make([][]time.Duration, workers)
	err = runParallel(workers, func(i int) (err error) {
		grants[i], err = lockRepeatedly(ctx, began, mutexes[i])
		return err
	})
	return throughputOf(grants, time.Since(began)), err
}

// runParallel calls a function the given number of times concurrently, and returns when all calls have.
func runParallel(times int, what func(i int) error) error {
	failures := make([]error, times)
	var doing sync.WaitGroup
	for i := range times {
		doing.Go(func() { failures[i] = what(i) })
	}
	doing.Wait()
	return errors.Join(failures...)
}

// lockRepeatedly takes and releases a lock until the context ends, and returns when each grant came.
func lockRepeatedly(ctx context.Context, began time.Time, mutex *client.Mutex) (grants []time.Duration, err error) {
	for {
		err := mutex.Lock(ctx)
		if err == nil {
			grants = append(grants, time.Since(began))
			err = mutex.Unlock(ctx)
		}
		if ctx.Err() != nil {
			return grants, nil
		}
		if err != nil {
			return grants, err
		}
	}
}

// throughputOf computes it from the times of all grants of each client, within a span.
func throughputOf(grants [][]time.Duration, span time.Duration) (p Throughput) {
	var pairs []time.Duration
	for _, own := range grants {
		for i := 1; i < len(own); i++ {
			pairs = append(pairs, own[i]-own[i-1])
		}
	}
	all := slices.Sorted(slices.Values(slices.Concat(grants...)))
	p.Rate = float64(len(all)) / span.Seconds()
	if len(pairs) > 0 {
		slices.Sort(pairs)
		p.Pair = Median(pairs)
	}
	last := time.Duration(0)
	for _, moment := range append(all, span) {
		p.Longest = max(p.Longest, moment-last)
		last = moment
	}
	return p
}
