package workload

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"syscall"
	"time"

	"lockd/bench/report"
	"lockd/bench/service"
	"lockd/internal/harness/testbed/load"
)

// Figures are a point's values, by the names of metrics.
type Figures = map[string]float64

// warmUp is how long a load runs before it is measured, and warmUpEach the additional time for each client. By then all
// are at work, and queues have their full length. Then measuring begins when the next operation has ended, at most
// warmUpMost later.
const (
	warmUp     = time.Second
	warmUpEach = time.Millisecond
	warmUpMost = 10 * time.Second
)

// overtime is how long after its end a load may still wait for answers.
const overtime = 30 * time.Second

// Names of the metrics.
const (
	PairsPerSecond     = "pairs/s"
	HandOversPerSecond = "hand-overs/s"
	P50                = "p50 ms"
	P99                = "p99 ms"
	CPU                = "server CPU µs"
	ClientCPU          = "client CPU µs"
)

// Pairs lets each client acquire and release a lock of its own, again and again.
func Pairs(ctx context.Context, c *service.Cluster, clients int, duration time.Duration) (Figures, error) {
	group, err := c.Connect(ctx, clients)
	if err != nil {
		return nil, err
	}
	defer group.Close()
	return PairsOf(ctx, c, group, duration)
}

// PairsOf is Pairs for clients that are connected already.
func PairsOf(ctx context.Context, c *service.Cluster, group *service.SessionGroup, duration time.Duration) (Figures, error) {
	ctx, cancel := context.WithTimeout(ctx, warmUp+duration+overtime)
	defer cancel()
	load := newLoad(c, duration)
	for i, session := range group.Sessions {
		mutex := session.Mutex(fmt.Sprintf("own-%d", i))
		load.worker(func() (time.Duration, error) { return pair(ctx, mutex) })
	}
	return load.figures(PairsPerSecond)
}

// pair acquires and releases a lock, and returns how long that took.
func pair(ctx context.Context, mutex service.Mutex) (time.Duration, error) {
	begin := time.Now()
	if err := mutex.Lock(ctx); err != nil {
		return 0, err
	}
	err := mutex.Unlock(ctx)
	return time.Since(begin), err
}

// timedLoad is a load whose latencies are measured.
type timedLoad struct {
	*load.Load
	cluster   *service.Cluster
	duration  time.Duration
	measuring atomic.Bool
	latencies []*[]time.Duration // of each client
}

func newLoad(c *service.Cluster, duration time.Duration) *timedLoad {
	return &timedLoad{Load: load.New(context.Background()), cluster: c, duration: duration}
}

// worker repeats an operation until the load is over. The operation returns its latency. A negative one is not counted.
func (l *timedLoad) worker(operation func() (time.Duration, error)) {
	var latencies []time.Duration
	l.latencies = append(l.latencies, &latencies)
	l.Go(func(context.Context) error {
		latency, err := operation()
		if err == nil && latency >= 0 && l.measuring.Load() {
			latencies = append(latencies, latency)
		}
		return err
	})
}

func (l *timedLoad) warmUp() {
	time.Sleep(warmUp + time.Duration(len(l.latencies))*warmUpEach)
	const look = 10 * time.Millisecond
	before := l.Done()
	for waited := time.Duration(0); waited < warmUpMost && l.Done() == before; waited += look {
		time.Sleep(look)
	}
}

// figures measures for as long as it was told to.
func (l *timedLoad) figures(rate string) (Figures, error) {
	l.warmUp()
	before, errBefore := l.cluster.CPU()
	clientsBefore := ownCPU()
	began := time.Now()
	l.measuring.Store(true)
	time.Sleep(l.duration)
	took := time.Since(began)
	l.measuring.Store(false)
	l.Stop()
	after, errAfter := l.cluster.CPU()
	clientsAfter := ownCPU()
	if err := errors.Join(l.Wait(), errBefore, errAfter); err != nil {
		return nil, fmt.Errorf("%s: %w", l.cluster.System.Name, err)
	}
	var latencies []time.Duration
	for _, own := range l.latencies {
		latencies = append(latencies, *own...)
	}
	done := float64(len(latencies))
	if done == 0 {
		return nil, fmt.Errorf("%s did nothing in %v", l.cluster.System.Name, took)
	}
	return Figures{
		rate: done / took.Seconds(),
		CPU:  float64((after - before).Microseconds()) / done, ClientCPU: float64((clientsAfter - clientsBefore).Microseconds()) / done,
		P50: milliseconds(report.Quantile(latencies, 0.50)), P99: milliseconds(report.Quantile(latencies, 0.99)),
	}, nil
}

// ownCPU is the processor time, user and system, that this process has taken so far: that of all clients.
func ownCPU() time.Duration {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage) // it fails for bad arguments only
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

func milliseconds(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }
