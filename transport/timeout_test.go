package transport

import (
	"context"
	"io"
	"log/slog"
	"net"
	"os"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"lockd/raft"
	"lockd/wire"
)

// idlePeers returns peers whose goroutines do not run.
func idlePeers() *Peers {
	p := &Peers{
		config: PeersConfig{
			Self: 1, Patience: 3 * time.Second, Logger: slog.New(slog.DiscardHandler),
			Hello: func(to raft.ID) wire.Hello { return wire.Hello{From: 1, To: to} },
			Judge: func(wire.Hello) error { return nil },
		},
		open: map[net.Conn]struct{}{}, dialling: context.Background(),
	}
	p.links.Store(new([]*link))
	return p
}

func TestAWriteThatMakesNoProgressTimesOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		connection, _ := net.Pipe()
		began := time.Now()
		err := newLink(idlePeers(), 2, "two:1").write(&outgoingConnection{Conn: connection, writeTimeout: 3 * time.Second}, []byte("a frame"), 1)
		require.ErrorIs(t, err, os.ErrDeadlineExceeded)
		require.Equal(t, 3*time.Second, time.Since(began))
	})
}

// Over a thin link, a snapshot takes longer than a member may be silent.
func TestASlowWriteDoesNotTimeOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		connection, other := net.Pipe()
		var reader sync.WaitGroup
		reader.Go(func() {
			for range 10 {
				<-time.After(2 * time.Second)
				_, _ = io.ReadFull(other, make([]byte, maxWrite)) // the length is checked below
			}
		})
		began := time.Now()
		require.NoError(t, newLink(idlePeers(), 2, "two:1").write(&outgoingConnection{Conn: connection, writeTimeout: 3 * time.Second}, make([]byte, 10*maxWrite), 1))
		require.Equal(t, 20*time.Second, time.Since(began))
		reader.Wait()
	})
}

func TestAHandshakeTimesOut(t *testing.T) {
	for side, greet := range map[string]func(*Peers, net.Conn) error{
		"the dialler's": func(p *Peers, connection net.Conn) error {
			_, err := newLink(p, 2, "two:1").handshake(connection, wire.Hello{})
			return err
		},
		"the acceptor's": func(p *Peers, connection net.Conn) error {
			in := &incoming{peers: p, connection: connection}
			in.frames = wire.NewFrameReader(in)
			_, err := in.handshake()
			return err
		},
	} {
		t.Run(side, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				connection, _ := net.Pipe() // the other end stays silent
				began := time.Now()
				require.ErrorIs(t, greet(idlePeers(), connection), os.ErrDeadlineExceeded)
				require.Equal(t, handshakeTimeout, time.Since(began))
			})
		})
	}
}

func TestReintroduceVoidsHandshakesInProgress(t *testing.T) {
	p := idlePeers()
	connection, _ := net.Pipe()
	before, ok := p.track(connection)
	require.True(t, ok)
	require.True(t, p.isCurrent(before))
	p.Reintroduce()
	require.False(t, p.isCurrent(before))
	after, _ := p.track(connection)
	require.True(t, p.isCurrent(after))
}
