// Package freeport finds ports for servers that tests start, and stop for a while.
package freeport

import (
	"errors"
	"fmt"
	"io"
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
	addresses, release, err := Reserve(count)
	if err == nil {
		release()
	}
	return addresses, err
}

// Reserve is like Addresses, but until release is called, this package gives the ports to no other process, even while
// their servers are stopped.
func Reserve(count int) (addresses []string, release func(), err error) {
	var claims []io.Closer
	release = func() {
		for _, c := range claims {
			_ = c.Close() // it was never used
		}
	}
	for attempts := 0; len(addresses) < count; attempts++ {
		if attempts == ports {
			release()
			return nil, nil, fmt.Errorf("no %d free ports are to be found between %d and %d: %w", count, lowest, lowest+ports, err)
		}
		port := int(lowest + (first+tried.Add(1))%ports)
		if c, failure := claim(port); failure != nil {
			err = failure
		} else {
			addresses, claims = append(addresses, loopback(port)), append(claims, c)
		}
	}
	return addresses, release, nil
}

// claim reserves a free TCP port by binding the UDP port with the same number. That excludes other claims, leaves the
// TCP port to its server, and ends with the process at the latest.
func claim(port int) (io.Closer, error) {
	claimed, err := net.ListenPacket("udp", loopback(port))
	if err != nil {
		return nil, err
	}
	if err := probe(port); err != nil {
		return nil, errors.Join(err, claimed.Close())
	}
	return claimed, nil
}

func loopback(port int) string { return fmt.Sprintf("127.0.0.1:%d", port) }
