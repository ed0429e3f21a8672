package service

import (
	"crypto/tls"
	"net"
	"time"
)

// Secured returns the system with TLS, between its members and for its clients. Clients check the servers' certificates
// and have none themselves.
func (s *System) Secured() *System {
	other := *s
	other.secured = true
	return &other
}

// dial connects to a server as a client does.
func (c *Cluster) dial(network, address string, timeout time.Duration) (net.Conn, error) {
	plain := &net.Dialer{Timeout: timeout}
	if c.identity.Trust == nil {
		return plain.Dial(network, address)
	}
	return (&tls.Dialer{NetDialer: plain, Config: c.identity.Trust}).Dial(network, address)
}
