// Package freeport finds ports for servers that tests start, and stop for a while.
package freeport

import (
	"fmt"
	"math/rand/v2"
	"net"
	"sync/atomic"
)

// Ports are tried one after the other, so that none is given out twice in this process. The first one is random,
// because other processes do the same.
const lowest, ports = 12_000, 20_000

var (
	first = rand.Int64N(ports)
	tried atomic.Int64
)

// Addresses finds loopback ports on which no process listens at the moment. They lie below those that systems use for
// the near ends of connections: one of these might otherwise have a server's port when that server starts again.
func Addresses(count int) ([]string, error) {
	addresses := make([]string, 0, count)
	for range ports {
		listener, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", lowest+(first+tried.Add(1))%ports))
		if err != nil {
			continue
		}
		defer listener.Close() //nolint:errcheck // it was never used
		if addresses = append(addresses, listener.Addr().String()); len(addresses) == count {
			return addresses, nil
		}
	}
	return nil, fmt.Errorf("no %d free ports are to be found between %d and %d", count, lowest, lowest+ports)
}
