package transport

import (
	"net"
	"sync"
	"sync/atomic"

	"lockd/internal/connlimit"
	"lockd/internal/socket"
)

// trackedListener is a listener that can close all connections that it has accepted. A gRPC server can't do that
// itself: it learns of a connection only after the handshake, and waits for handshakes when it stops.
type trackedListener struct {
	net.Listener
	pool *connlimit.Pool // nil: the connections come from members, and are not limited

	mutex sync.Mutex
	ended bool
	open  map[net.Conn]struct{}
}

func newTrackedListener(listener net.Listener, pool *connlimit.Pool) *trackedListener {
	return &trackedListener{Listener: listener, pool: pool, open: map[net.Conn]struct{}{}}
}

// Accept implements net.Listener.
func (a *trackedListener) Accept() (net.Conn, error) {
	connection, err := a.Listener.Accept()
	if err != nil {
		return nil, err
	}
	connection = socket.Raw(connection)
	tracked := &trackedConnection{Conn: connection, listener: a}
	if a.pool != nil {
		tracked.slot = a.pool.Admit(connection)
	}
	a.mutex.Lock()
	defer a.mutex.Unlock()
	if a.ended {
		_ = connection.Close() // its reader returns
	} else {
		a.open[connection] = struct{}{}
	}
	return tracked, nil
}

// closeConnections closes all accepted connections, and those that are still to come.
func (a *trackedListener) closeConnections() {
	a.mutex.Lock()
	defer a.mutex.Unlock()
	a.ended = true
	for connection := range a.open {
		_ = connection.Close() // its reader returns
	}
	clear(a.open)
}

type trackedConnection struct {
	net.Conn
	listener   *trackedListener
	slot       *connlimit.Slot
	handedOver atomic.Bool // another owner releases the slot
}

// LocalAddr implements net.Conn.
func (c *trackedConnection) LocalAddr() net.Addr { return slotAddress{c.Conn.LocalAddr(), c.slot} }

// handOver returns the slot, which the caller must release. A poller keeps the socket open after it has closed this
// connection.
func (c *trackedConnection) handOver() *connlimit.Slot {
	c.handedOver.Store(true)
	return c.slot
}

// Close implements net.Conn.
func (c *trackedConnection) Close() error {
	c.listener.mutex.Lock()
	delete(c.listener.open, c.Conn)
	c.listener.mutex.Unlock()
	if !c.handedOver.Load() {
		defer c.slot.Release()
	}
	return c.Conn.Close()
}
