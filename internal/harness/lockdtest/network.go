package lockdtest

import (
	"context"
	"errors"
	"net"
	"sync"
)

// Network is the network between one client and the server.
type Network struct {
	mutex       sync.Mutex
	cut         bool
	connections []net.Conn
}

var errCut = errors.New("the test has cut this network")

func (n *Network) dial(ctx context.Context, address string) (net.Conn, error) {
	connection, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	n.mutex.Lock()
	defer n.mutex.Unlock()
	if n.cut {
		connection.Close()
		return nil, errCut
	}
	n.connections = append(n.connections, connection)
	return connection, nil
}

// Cut breaks all connections of the client, and refuses others until Restore.
func (n *Network) Cut() {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	n.cut = true
	for _, connection := range n.connections {
		connection.Close()
	}
	n.connections = nil
}

// Restore lets the client connect again.
func (n *Network) Restore() {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	n.cut = false
}
