package client

import (
	"errors"
	"net"
	"sync/atomic"
	"time"
)

// alertTimeout limits the wait for an alert. If there is one, it has arrived before the write failed.
const alertTimeout = 100 * time.Millisecond

// alertReporter is a TLS connection whose failed writes tell why the server refused it. In TLS 1.3 the client's
// handshake ends before the server has checked the client's certificate. The server then sends an alert and closes the
// connection, and gRPC, which writes before it reads, would often report only a broken pipe.
type alertReporter struct {
	net.Conn
	accepted atomic.Bool // the server has sent data
}

func (c *alertReporter) Read(data []byte) (int, error) {
	n, err := c.Conn.Read(data)
	if n > 0 {
		c.accepted.Store(true)
	}
	return n, err
}

func (c *alertReporter) Write(data []byte) (int, error) {
	n, err := c.Conn.Write(data)
	if err == nil || c.accepted.Load() || c.SetReadDeadline(time.Now().Add(alertTimeout)) != nil {
		return n, err
	}
	_, reason := c.Conn.Read(make([]byte, 1))
	if alert, is := errors.AsType[*net.OpError](reason); is && alert.Op == "remote error" {
		return n, alert
	}
	return n, err
}
