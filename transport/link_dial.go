package transport

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"lockd/internal/product/socket"
)

const dialTimeout = 2 * time.Second

// tryAddresses dials the member's addresses in order until one connects. It returns when that connection has ended.
func (l *link) tryAddresses() (connected bool, err error) {
	var missed error
	for _, address := range l.candidates() {
		l.mutex.Lock()
		l.dialled = address
		l.mutex.Unlock()
		switch connected, err := l.connect(); {
		case connected || errors.Is(err, net.ErrClosed):
			return connected, err
		case missed == nil:
			missed = fmt.Errorf("%s: %w", address, withoutAddresses(err))
		default:
			missed = fmt.Errorf("%w; %s: %w", missed, address, withoutAddresses(err))
		}
	}
	return false, missed
}

// withoutAddresses removes the addresses from a network error. The local port differs each time, so the same failure
// would be logged again.
func withoutAddresses(err error) error {
	if network, is := errors.AsType[*net.OpError](err); is && network.Addr != nil {
		return network.Err
	}
	return err
}

// candidates are the addresses at which the member may be, beginning with the one where it was reached last.
func (l *link) candidates() []string {
	l.mutex.Lock()
	all := []string{cmp.Or(l.found, l.address), l.address}
	l.mutex.Unlock()
	if l.peers.config.Elsewhere != nil {
		all = append(all, l.peers.config.Elsewhere(l.member)...)
	}
	var distinct []string
	for _, address := range all {
		if !slices.Contains(distinct, address) {
			distinct = append(distinct, address)
		}
	}
	return distinct
}

// dial connects to dialledAddress. It also returns how long a write on the connection may make no progress.
func (l *link) dial(ctx context.Context) (net.Conn, time.Duration, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	address := l.dialledAddress()
	connection, err := socket.NetworkOf(l.peers.config.Listener).Dial(ctx, address)
	if err != nil {
		return nil, 0, err
	}
	writeTimeout := setAckTimeout(connection, l.writeTimeout())
	connection = socket.Raw(connection)
	config := l.peers.config.TLS
	if l.peers.config.DialTLS != nil {
		config = l.peers.config.DialTLS()
	}
	if config != nil {
		config = config.Clone()
		if config.ServerName == "" {
			config.ServerName, _, _ = net.SplitHostPort(address)
		}
		return tls.Client(connection, config), writeTimeout, nil
	}
	return connection, writeTimeout, nil
}
