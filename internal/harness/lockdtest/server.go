// Package lockdtest runs a real lockd service in a test, and takes it or its network away for a while. It also runs
// copies of a program that uses the service, as processes that are stopped and killed.
package lockdtest

import (
	"context"
	"log/slog"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"lockd/client"
	"lockd/daemon"
	"lockd/internal/harness/freeport"
	"lockd/raft"
)

// Server is a cluster on 127.0.0.1, whose members run in the process of the test.
type Server struct {
	t       testing.TB
	members []*member
}

type member struct {
	config daemon.Config
	node   *daemon.Daemon // nil: it is stopped
}

// Start starts a cluster of one member, which stops at the end of the test.
func Start(t testing.TB) *Server { return start(t, 1) }

// StartThree starts a cluster of three members.
func StartThree(t testing.TB) *Server { return start(t, 3) }

func start(t testing.TB, size int) *Server {
	addresses, err := freeport.Addresses(2 * size)
	require.NoError(t, err)
	s, peers := &Server{t: t}, map[raft.ID]string{}
	for i, address := range addresses[:size] {
		peers[raft.ID(i+1)] = address
	}
	for i, address := range addresses[size:] {
		s.members = append(s.members, &member{config: daemon.Config{
			Member: raft.ID(i + 1), Members: peers, ClientAddress: address, Directory: t.TempDir(), Logger: slog.New(slog.DiscardHandler),
		}})
	}
	s.start()
	t.Cleanup(s.stop)
	return s
}

// start starts the members that are stopped.
func (s *Server) start() {
	for _, m := range s.members {
		if m.node == nil {
			node, err := daemon.Start(m.config)
			require.NoError(s.t, err)
			m.node = node
		}
	}
}

func (s *Server) stop() {
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	var stopping sync.WaitGroup
	for _, m := range s.members {
		stopping.Go(func() { assert.NoError(s.t, m.stop(ctx)) })
	}
	stopping.Wait()
}

func (m *member) stop(ctx context.Context) error {
	if m.node == nil {
		return nil
	}
	defer func() { m.node = nil }()
	return m.node.Stop(ctx)
}

// kill stops a member without time to hand its leadership over.
func (m *member) kill() {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	_ = m.stop(ctx) // it says that it had no time
}

// Outage stops the service until every lock with that lease is lost, and starts it again with its data.
func (s *Server) Outage(lease time.Duration) {
	c, _ := s.Client()
	witness, err := c.Locks(client.TTL(lease+lease/4)).Lock(context.Background(), "outage")
	require.NoError(s.t, err)
	s.stop()
	s.t.Log("the service is away")
	<-witness.Context().Done()
	s.start()
	s.t.Log("the service is back")
	_ = witness.Unlock(context.Background())
}

// Endpoints are the addresses for clients.
func (s *Server) Endpoints() (addresses []string) {
	for _, m := range s.members {
		addresses = append(addresses, m.config.ClientAddress)
	}
	return addresses
}

// Client returns a client with a network of its own. It is closed at the end of the test.
func (s *Server) Client() (*client.Client, *Network) {
	network := &Network{}
	c, err := client.New(s.Endpoints(), client.WithDialer(network.dial))
	require.NoError(s.t, err)
	s.t.Cleanup(func() { _ = c.Close() })
	return c, network
}

// Clients returns clients of several processes that run side by side.
func (s *Server) Clients(count int) (clients []*client.Client) {
	for range count {
		c, _ := s.Client()
		clients = append(clients, c)
	}
	return clients
}
