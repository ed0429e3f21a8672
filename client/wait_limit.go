package client

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"lockd/lockfsm"
)

// When more callers want a lock than it can serve, the head of its queue is always about to reach its deadline. If
// callers left the queue only then, most grants would go to one that gives up while the grant travels. So the servers
// are asked to end the wait a little before the deadline.

const (
	// marginRoundTrips and marginSlack make up that margin. The request and the grant take one round trip together, and
	// the rest allows for delays.
	marginRoundTrips = 3
	marginSlack      = 10 * time.Millisecond
)

// serverWait returns the wait to ask the servers for, which is less than wait if the deadline of ctx comes first.
func (m *Mutex) serverWait(ctx context.Context, wait time.Duration) time.Duration {
	deadline, limited := ctx.Deadline()
	if !limited || wait == lockfsm.NoWait {
		return wait
	}
	left := time.Until(deadline)
	if left <= 0 || left > lockfsm.MaxWait || wait != lockfsm.Forever && wait < left {
		return wait
	}
	return left - min(m.margin(), left/4)
}

func (m *Mutex) margin() time.Duration {
	return time.Duration(marginRoundTrips+m.laterRoundTrips)*m.session.client.roundTrips.typical() + marginSlack
}

// awaitDeadline keeps a caller until its deadline, after the servers have ended its wait, unless that was the limit of
// MaxWait. It returns errAskAgain if the clocks disagree: far more than the margin is left, or ctx outlives its
// deadline, as one of a fake clock does.
func (m *Mutex) awaitDeadline(ctx context.Context, margin time.Duration) error {
	if left, limited := waitLeft(ctx); limited && left <= 0 {
		return waitRanOut(m.name)
	}
	deadline, limited := ctx.Deadline()
	left := time.Until(deadline)
	if !limited || left > 2*margin {
		return errAskAgain
	}
	select {
	case <-time.After(left + marginSlack):
		return errAskAgain
	case <-ctx.Done():
		return about("lock", m.name, contextError(ctx))
	case <-m.session.client.closing:
		return about("lock", m.name, ErrClosed)
	}
}

// roundTrips has the durations of the latest commands that waited for no lock.
type roundTrips struct {
	median atomic.Int64

	mutex  sync.Mutex
	latest [5]time.Duration
	count  int
}

// typical returns the lower median, which an election or a lost packet does not change. It is zero at first.
func (r *roundTrips) typical() time.Duration { return time.Duration(r.median.Load()) }

func (r *roundTrips) add(took time.Duration) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.latest[r.count%len(r.latest)] = took
	r.count++
	sorted, known := r.latest, min(r.count, len(r.latest))
	slices.Sort(sorted[:known])
	r.median.Store(int64(sorted[(known-1)/2]))
}
