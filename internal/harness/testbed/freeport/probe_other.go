//go:build !linux

package freeport

import "net"

// probe returns an error unless a server could listen on the loopback port.
func probe(port int) error {
	listener, err := net.Listen("tcp", loopback(port))
	if err != nil {
		return err
	}
	return listener.Close()
}
