package transport

import (
	"context"
	"net"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/health/grpc_health_v1"
)

// A connection for relayed calls can fall silent like a link (link_silence.go). The pings of gRPC can't be sent often
// enough to notice that within a lease of the default length. So a member that has written to the connection and hears
// nothing asks for a sign of life. If none comes, it closes the connection, but only when the other member has
// completed the handshake of a new one. gRPC then dials again.

const (
	// probeAfter is the number of checks without an answer after which the other member is asked. A call that waits for
	// a lock has no answer either.
	probeAfter = 2
	// longLived is for how long answers have to be prompt to undo the doublings.
	longLived = 2 * time.Minute
)

// watchedConnection knows for how long the other side has said nothing to what was written.
type watchedConnection struct {
	net.Conn
	unanswered  atomic.Int32 // as in silence
	extraChecks int32        // for the distance
	closed      context.Context
	markClosed  context.CancelFunc
}

func (w *watchedConnection) Write(data []byte) (int, error) {
	w.unanswered.CompareAndSwap(0, 1)
	return w.Conn.Write(data)
}

func (w *watchedConnection) Read(into []byte) (int, error) {
	n, err := w.Conn.Read(into)
	w.unanswered.Store(0)
	return n, err
}

func (w *watchedConnection) Close() error {
	w.markClosed()
	return w.Conn.Close()
}

// isSilent reports whether the present connection has had no answer for too long.
func (c *relayConnection) isSilent() bool {
	w := c.watched.Load()
	return w != nil && w.unanswered.Load() > silentChecks<<c.doublings.Load()+w.extraChecks && w.closed.Err() == nil
}

// watch returns a connection that is replaced when it is silent. A distant member gets as much more time as it took to
// dial it.
func (c *relayConnection) watch(connection net.Conn, dialTime time.Duration) net.Conn {
	interval := c.peers.config.Patience / checksInPatience
	w := &watchedConnection{Conn: connection, extraChecks: probeAfter + int32(dialTime/interval)}
	w.closed, w.markClosed = context.WithCancel(context.Background())
	c.watched.Store(w)
	go c.checkUntilClosed(w, interval)
	return w
}

func (c *relayConnection) checkUntilClosed(w *watchedConnection, interval time.Duration) {
	ticker, promptSince := time.NewTicker(interval), time.Now()
	defer ticker.Stop()
	for {
		select {
		case <-w.closed.Done():
			return
		case <-ticker.C:
		}
		checks := w.unanswered.Load()
		if checks <= 1 && time.Since(promptSince) > longLived { // a busy connection always has a recent write unanswered
			c.doublings.Store(0)
		}
		switch {
		case checks == 0 || !w.unanswered.CompareAndSwap(checks, checks+1):
		case checks == probeAfter:
			go c.probe(w.closed)
		case c.isSilent():
			c.closeIfReplaceable(w)
		case checks >= silentChecks:
			promptSince = time.Now()
		}
	}
}

// closeIfReplaceable closes a silent connection if a new one works. It gives the next one more time: the probe may have
// waited behind a large call on a thin link.
func (c *relayConnection) closeIfReplaceable(w *watchedConnection) {
	trial, err := c.peers.dialRelay(w.closed, c.leader)
	if err != nil {
		return
	}
	_ = trial.Close() // gRPC takes only connections that it has dialled
	if c.isSilent() {
		c.doublings.Store(min(c.doublings.Load()+1, maxDoublings))
		_ = w.Close() // its reader returns
	}
}

func (c *relayConnection) probe(ctx context.Context) {
	_, _ = grpc_health_v1.NewHealthClient(c).Check(ctx, new(grpc_health_v1.HealthCheckRequest)) // any answer will do
}
