package socket

import (
	"bytes"
	"errors"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

const testTimeout = 20 * time.Second

// echoes is a server that sends back what it receives.
type echoes struct {
	t       *testing.T
	poller  *Poller
	address string
	wrap    func(net.Conn) net.Conn // below; identity for the system's own
	rounds  atomic.Int64
	ended   atomic.Int64
	echoed  atomic.Int64 // bytes

	mutex sync.Mutex
	heard []*Conn // in this round
	conns []*Conn
}

// each runs a test with each way in which connections are served on this system.
func each(t *testing.T, test func(*testing.T, *echoes)) {
	for name, prepare := range map[string]func(*echoes){
		"by the system": func(*echoes) {},
		"one by one": func(e *echoes) {
			e.poller.once.Do(func() { e.poller.system = newSystem(e.poller) })
			forbidRings(e.poller)
		},
		"by goroutines": func(e *echoes) { e.wrap = func(c net.Conn) net.Conn { return foreign{c} } },
	} {
		t.Run(name, func(t *testing.T) {
			e := &echoes{t: t, wrap: func(c net.Conn) net.Conn { return c }}
			e.poller = NewPoller(e.round)
			prepare(e)
			e.serve()
			test(t, e)
		})
	}
}

// foreign is a connection that the system's poller can't serve.
type foreign struct{ net.Conn }

func (f foreign) CloseWrite() error { return f.Conn.(*net.TCPConn).CloseWrite() }

func (e *echoes) serve() {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(e.t, err)
	e.address = listener.Addr().String()
	e.t.Cleanup(func() {
		_ = listener.Close()
		e.mutex.Lock()
		conns := e.conns
		e.mutex.Unlock()
		for _, c := range conns {
			c.Close()
		}
		require.Eventually(e.t, func() bool { return e.ended.Load() == int64(len(conns)) }, testTimeout, time.Millisecond)
		e.poller.Close()
	})
	go func() {
		for {
			connection, err := listener.Accept()
			if err != nil {
				return
			}
			e.join(connection)
		}
	}()
}

func (e *echoes) join(connection net.Conn) {
	e.mutex.Lock()
	defer e.mutex.Unlock()
	var c *Conn
	c, err := e.poller.Add(connection, e.wrap(connection), Handler{
		Receive: func(data []byte) error {
			e.mutex.Lock()
			defer e.mutex.Unlock()
			if bytes.Equal(data, []byte("away with you")) {
				return errors.New("as it wished")
			}
			_, _ = c.Write(data)
			e.echoed.Add(int64(len(data)))
			e.heard = append(e.heard, c)
			return nil
		},
		Sent:  func() { e.flush(c) },
		Ended: func() { e.ended.Add(1) },
	})
	require.NoError(e.t, err)
	e.conns = append(e.conns, c)
	c.Start()
}

func (e *echoes) round() {
	e.rounds.Add(1)
	e.mutex.Lock()
	heard := e.heard
	e.heard = nil
	e.mutex.Unlock()
	e.flush(heard...)
}

var flushing sync.Mutex

func (e *echoes) flush(conns ...*Conn) {
	flushing.Lock()
	defer flushing.Unlock()
	e.poller.Flush(conns)
}

func (e *echoes) dial() net.Conn {
	connection, err := net.Dial("tcp", e.address)
	require.NoError(e.t, err)
	require.NoError(e.t, connection.SetDeadline(time.Now().Add(testTimeout)))
	e.t.Cleanup(func() { _ = connection.Close() })
	return connection
}

func TestEachConnectionReceivesItsOwnData(t *testing.T) {
	each(t, func(t *testing.T, e *echoes) {
		var talking sync.WaitGroup
		for i := range 3 * 64 {
			connection := e.dial()
			talking.Go(func() {
				message, answer := bytes.Repeat([]byte{byte(i)}, 100+i), make([]byte, 100+i)
				for range 20 {
					_, err := connection.Write(message)
					if err == nil {
						_, err = io.ReadFull(connection, answer)
					}
					if err != nil || !bytes.Equal(message, answer) {
						t.Errorf("connection %d: %v", i, err)
						return
					}
				}
			})
		}
		talking.Wait()
	})
}

// What the other side does not take at once arrives later, complete and in order.
func TestASlowReaderMissesNothing(t *testing.T) {
	each(t, func(t *testing.T, e *echoes) {
		connection := e.dial()
		const size = 12 << 20 // more than sockets hold
		sent := make([]byte, size)
		for i := range sent {
			sent[i] = byte(i >> 10)
		}
		written := make(chan error, 1)
		go func() {
			_, err := connection.Write(sent)
			written <- err
		}()
		require.NoError(t, <-written)
		require.Eventually(t, func() bool { return e.echoed.Load() == size }, testTimeout, time.Millisecond)
		received := make([]byte, size)
		_, err := io.ReadFull(connection, received) // from here on the server hears nothing that could remind it
		require.NoError(t, err)
		require.True(t, bytes.Equal(sent, received))
	})
}

func TestEndedIsCalledOnce(t *testing.T) {
	each(t, func(t *testing.T, e *echoes) {
		leaves, misbehaves, stays := e.dial(), e.dial(), e.dial()
		_, err := misbehaves.Write([]byte("away with you"))
		require.NoError(t, err)
		_, err = misbehaves.Read(make([]byte, 1))
		require.Equal(t, io.EOF, err)
		_, err = leaves.Write([]byte("goodbye")) // its last words and its end may come together
		require.NoError(t, err)
		require.NoError(t, leaves.Close())
		require.Eventually(t, func() bool { return e.ended.Load() == 2 }, testTimeout, time.Millisecond)
		_, err = stays.Write([]byte("a"))
		require.NoError(t, err)
		_, err = stays.Read(make([]byte, 1))
		require.NoError(t, err)
		require.Equal(t, int64(2), e.ended.Load())
	})
}

func TestAPausedConnectionIsNotRead(t *testing.T) {
	each(t, func(t *testing.T, e *echoes) {
		connection := e.dial()
		speak := func() {
			_, err := connection.Write([]byte("a"))
			require.NoError(t, err)
		}
		speak()
		_, err := connection.Read(make([]byte, 1))
		require.NoError(t, err)
		e.mutex.Lock()
		served := e.conns[0]
		e.mutex.Unlock()
		served.Pause(true)
		speak() // a goroutine that reads already may take this
		other := e.dial()
		_, err = other.Write([]byte("b"))
		require.NoError(t, err)
		_, err = other.Read(make([]byte, 1))
		require.NoError(t, err, "the others are read")
		rounds := e.rounds.Load()
		speak()
		require.LessOrEqual(t, e.rounds.Load(), rounds+1)
		served.Pause(false)
		_, err = io.ReadFull(connection, make([]byte, 2))
		require.NoError(t, err)
	})
}

func TestNothingIsWrittenAfterCloseWrite(t *testing.T) {
	each(t, func(t *testing.T, e *echoes) {
		connection := e.dial()
		_, err := connection.Write([]byte("a"))
		require.NoError(t, err)
		_, err = connection.Read(make([]byte, 1))
		require.NoError(t, err)
		e.mutex.Lock()
		served := e.conns[0]
		_, _ = served.Write([]byte("the end"))
		served.CloseWrite()
		e.mutex.Unlock()
		e.flush(served)
		last, err := io.ReadAll(connection)
		require.NoError(t, err)
		require.Equal(t, "the end", string(last))
		require.Zero(t, e.ended.Load(), "the other side may still speak")
	})
}
