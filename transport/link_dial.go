package transport

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"

	"lockd/internal/product/hostnames"
	"lockd/internal/product/socket"
	"lockd/raft"
	"lockd/wire"
)

// tryAddresses dials the member's addresses in order until one connects.
func (l *link) tryAddresses() (missed error) {
	candidates := l.candidates()
	l.peers.names.Prefetch(candidates...)
	for _, address := range candidates {
		switch err := l.connect(address); {
		case err == nil || errors.Is(err, net.ErrClosed) || l.running.Err() != nil:
			return err
		case missed == nil:
			missed = fmt.Errorf("%s: %w", address, withoutAddresses(err))
		default:
			missed = fmt.Errorf("%w; %s: %w", missed, address, withoutAddresses(err))
		}
	}
	return missed
}

// withoutAddresses removes the addresses from a network error. The local port differs each time, so the same failure
// would be logged again. An error that includes a failed lookup has no local port, and stays whole.
func withoutAddresses(err error) error {
	_, unresolved := errors.AsType[*net.DNSError](err)
	if network, is := errors.AsType[*net.OpError](err); is && network.Addr != nil && !unresolved {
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

// dial connects to an address of the member.
func (l *link) dial(ctx context.Context, address string) (net.Conn, error) {
	config := l.peers.config.TLS
	if l.peers.config.DialTLS != nil {
		config = l.peers.config.DialTLS()
	}
	// A member without a cluster can't recognise a foreign one, which might admit it just for its hello.
	var confirm hostnames.Confirm
	verified := hostnames.VerifiedBy(config, address)
	if verified || hostnames.IsName(address) && isFormed(l.peers.config.Hello(l.member)) {
		confirm = hostnames.Later
	}
	connection, remembered, err := l.peers.names.Dial(ctx, address, confirm)
	if err != nil {
		return nil, err
	}
	connection = socket.Raw(connection)
	if config != nil {
		config = config.Clone()
		if config.ServerName == "" {
			config.ServerName, _, _ = net.SplitHostPort(address)
		}
		connection = tls.Client(connection, config)
	}
	if remembered && !verified {
		connection = unconfirmed{connection}
	}
	return connection, nil
}

// unconfirmed is a connection to an address that a name had earlier. Another cluster may have got the address since.
type unconfirmed struct{ net.Conn }

// confirmAddress returns an error if the connection is unconfirmed, and the other hello does not come from this
// member's cluster. Nothing may be learned from such a hello, or from the verdict that follows it. A member that is
// about to join has no cluster yet, and is recognised by its incarnation.
func confirmAddress(connection net.Conn, own, other wire.Hello) error {
	isOther := func(m raft.Member) bool { return m.ID == other.From && m.Incarnation == other.Incarnation }
	if _, is := connection.(unconfirmed); !is || other.Cluster == own.Cluster ||
		!isFormed(other) && slices.ContainsFunc(own.Membership.All(), isOther) {
		return nil
	}
	return fmt.Errorf("member %d can't look up the name of member %d, and the node at its last address is not of the same cluster",
		own.From, other.From)
}

func isFormed(hello wire.Hello) bool { return hello.Cluster != [16]byte{} }
