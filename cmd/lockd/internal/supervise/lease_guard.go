package supervise

import "time"

// ending is how a guard wants a command to end. Each is sent once, and in this order.
type ending uint8

const (
	terminate ending = iota + 1 // the last quarter of the lease has begun, or the lock is lost: TERM
	kill                        // another holder may be granted the lock soon: KILL
)

// maxSleep bounds how long a guard does not look at the clock: timers stand still while the machine sleeps.
const maxSleep = 200 * time.Millisecond

// margins are how much of the lease is left when the command gets TERM and KILL.
type margins struct{ terminate, kill time.Duration }

// marginsFor leaves the kill a twentieth of the TTL, but at least what a busy machine may need, and no more than a
// second; and the command the rest of a quarter to exit by itself, at most ten seconds.
func marginsFor(ttl time.Duration) margins {
	last := min(max(ttl/20, 100*time.Millisecond), time.Second)
	return margins{terminate: min(ttl/4, last+10*time.Second), kill: last}
}

// leaseGuard watches a lease. It reads nothing but the clock, so that no network can hold it up.
type leaseGuard struct {
	left    func() time.Duration // of the lease, by a clock that counts while the machine sleeps; zero when it is over
	margins margins
	healthy func()          // is called at each look at the clock, while enough of the lease is left
	lost    <-chan struct{} // closed when the lock is known to be lost; nil once that was noticed
	isLost  bool
	endings chan<- ending
	stop    <-chan struct{}
}

// watch returns when both endings are sent, or at stop.
func (g *leaseGuard) watch() {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for g.wait(timer) {
		left := g.left()
		if g.isLost || left <= g.margins.terminate {
			g.finish(min(left, g.margins.terminate))
			return
		}
		g.healthy()
		timer.Reset(min(left-g.margins.terminate, maxSleep))
	}
}

// finish sends both endings. A renewal after the first one does not put the second one off: the command is exiting.
func (g *leaseGuard) finish(left time.Duration) {
	g.send(terminate)
	began := time.Now()
	grace := left - g.margins.kill
	timer := time.NewTimer(0)
	defer timer.Stop()
	for g.wait(timer) {
		rest := min(grace-time.Since(began), g.left()-g.margins.kill)
		if rest <= 0 {
			g.send(kill)
			return
		}
		timer.Reset(min(rest, maxSleep))
	}
}

// wait returns when the timer fires or the lock is lost. It is false at stop.
func (g *leaseGuard) wait(timer *time.Timer) bool {
	select {
	case <-timer.C:
		return true
	case <-g.lost:
		g.lost, g.isLost = nil, true
		return true
	case <-g.stop:
		return false
	}
}

func (g *leaseGuard) send(e ending) {
	select {
	case g.endings <- e:
	case <-g.stop:
	}
}
