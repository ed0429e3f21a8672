package trials

import (
	"bufio"
	"io"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// echo answers every line with the same line, and keeps what it has read.
func echo(t *testing.T) (address string, heard <-chan string) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { _ = listener.Close() })
	lines := make(chan string, 100)
	go func() {
		for {
			connection, err := listener.Accept()
			if err != nil {
				return
			}
			go func() {
				defer connection.Close() //nolint:errcheck // a test's
				for reader := bufio.NewReader(connection); ; {
					line, err := reader.ReadString('\n')
					if err != nil {
						lines <- "end"
						return
					}
					lines <- line
					_, _ = io.WriteString(connection, line)
				}
			}()
		}
	}()
	return listener.Addr().String(), lines
}

// through is a network of two members, with a connection that the first has dialled, and what the second hears.
func through(t *testing.T) (n *Network, connection net.Conn, heard <-chan string, answers <-chan string) {
	address, heard := echo(t)
	n, err := newNetwork([]string{"127.0.0.1:1", address}, [][]string{{"127.0.0.1:1", address}})
	require.NoError(t, err)
	t.Cleanup(n.Close)
	connection, err = net.Dial("tcp", n.address(member(1), member(2)))
	require.NoError(t, err)
	t.Cleanup(func() { _ = connection.Close() })
	lines := make(chan string, 100)
	go func() {
		for reader := bufio.NewReader(connection); ; {
			line, err := reader.ReadString('\n')
			if err != nil {
				close(lines)
				return
			}
			lines <- line
		}
	}()
	return n, connection, heard, lines
}

func say(t *testing.T, connection net.Conn, line string) {
	_, err := io.WriteString(connection, line)
	require.NoError(t, err)
}

// held waits until the impairment has held bytes back, and requires that nothing has come.
func held(t *testing.T, h *Impairment, nothing <-chan string) {
	require.Eventually(t, func() bool { return h.Effects() > 0 }, 5*time.Second, time.Millisecond)
	require.Empty(t, nothing)
}

func TestEachDirectionIsCutByItself(t *testing.T) {
	n, connection, heard, answers := through(t)
	say(t, connection, "one\n")
	require.Equal(t, "one\n", <-heard)
	require.Equal(t, "one\n", <-answers)

	deaf := &Impairment{Dead: true}
	back := n.link(direction{member(2), member(1)})
	back.Impair(deaf)
	say(t, connection, "two\n")
	require.Equal(t, "two\n", <-heard, "the link there is open")
	held(t, deaf, answers)

	mute := &Impairment{Dead: true}
	out := n.link(direction{member(1), member(2)})
	out.Impair(mute)
	back.Restore(deaf)
	require.Equal(t, "two\n", <-answers, "what was held back comes late, and is not lost")
	say(t, connection, "three\n")
	held(t, mute, heard)
	out.Restore(mute)
	require.Equal(t, "three\n", <-heard)
	require.Equal(t, "three\n", <-answers)
}

// The end of a connection does not pass a cut, as data does not.
func TestACutHidesTheEndOfAConnection(t *testing.T) {
	n, connection, heard, _ := through(t)
	say(t, connection, "one\n")
	require.Equal(t, "one\n", <-heard)
	cut := &Impairment{Dead: true}
	out := n.link(direction{member(1), member(2)})
	out.Impair(cut)
	require.NoError(t, connection.Close())
	held(t, cut, heard)
	out.Restore(cut)
	require.Equal(t, "end", <-heard)
}

func TestANewConnectionDoesNotPassACut(t *testing.T) {
	n, _, heard, _ := through(t)
	cut := &Impairment{Dead: true}
	n.link(direction{member(1), member(2)}).Impair(cut)
	second, err := net.Dial("tcp", n.address(member(1), member(2)))
	require.NoError(t, err)
	defer second.Close() //nolint:errcheck // a test's
	say(t, second, "hello\n")
	held(t, cut, heard)
}

func TestALinkIsSlowInItsDirectionAlone(t *testing.T) {
	const delay = 50 * time.Millisecond
	n, connection, heard, answers := through(t)
	n.link(direction{member(2), member(1)}).Impair(&Impairment{Delay: delay})
	for range 3 {
		began := time.Now()
		say(t, connection, "line\n")
		require.Equal(t, "line\n", <-heard)
		require.Equal(t, "line\n", <-answers)
		require.GreaterOrEqual(t, time.Since(began), delay)
	}
}

func TestALostPacketComesLate(t *testing.T) {
	n, connection, heard, _ := through(t)
	loss := &Impairment{Loss: 999_999}
	n.link(direction{member(1), member(2)}).Impair(loss)
	began := time.Now()
	say(t, connection, "line\n")
	require.Equal(t, "line\n", <-heard)
	require.GreaterOrEqual(t, time.Since(began), retransmission)
	require.NotZero(t, loss.Effects())
}

func TestAResetEndsBothSides(t *testing.T) {
	n, connection, heard, answers := through(t)
	say(t, connection, "one\n")
	require.Equal(t, "one\n", <-heard)
	require.Equal(t, "one\n", <-answers)
	require.Equal(t, 1, n.reset(member(2)), "it is reset from either end")
	require.Equal(t, "end", <-heard)
	_, open := <-answers
	require.False(t, open)
	require.Zero(t, n.reset(host{true, 1}), "the group has no connection")
}

// far is a connection through a proxy to the other end of a long cable.
func far(t *testing.T, delay time.Duration) (near, other net.Conn, proxy *Proxy) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { _ = listener.Close() })
	proxy, err = NewDelayedProxy(listener.Addr().String(), delay)
	require.NoError(t, err)
	t.Cleanup(proxy.Close)
	near, err = net.Dial("tcp", proxy.Address())
	require.NoError(t, err)
	t.Cleanup(func() { _ = near.Close() })
	other, err = listener.Accept()
	require.NoError(t, err)
	t.Cleanup(func() { _ = other.Close() })
	return near, other, proxy
}

// The near end's handshake takes one round trip, and the data half of another.
func TestConnectingTakesARoundTrip(t *testing.T) {
	const delay = 10 * time.Millisecond
	began := time.Now()
	near, other, _ := far(t, delay)
	say(t, near, "x")
	_, err := other.Read(make([]byte, 1))
	require.NoError(t, err)
	require.GreaterOrEqual(t, time.Since(began), 3*delay)
}

func TestLaterDataDoesNotWaitForEarlierDataToArrive(t *testing.T) {
	near, _, proxy := far(t, 0)
	distance := &Impairment{Delay: time.Hour}
	proxy.out.Impair(distance)
	for sent := uint64(1); sent <= 3; sent++ {
		say(t, near, "x")
		require.Eventually(t, func() bool { return distance.Effects() == sent }, 5*time.Second, time.Millisecond, "chunk %d has left", sent)
	}
}

// A write to an end that is gone succeeds until the end of the connection can have come back.
func TestTheEndOfAConnectionTakesAsLongAsData(t *testing.T) {
	const delay = 50 * time.Millisecond
	near, other, _ := far(t, delay)
	go func() {
		for range time.Tick(time.Millisecond) {
			if _, err := io.WriteString(other, "x"); err != nil {
				return
			}
		}
	}()
	_, err := near.Read(make([]byte, 1))
	require.NoError(t, err)
	closed := time.Now()
	require.NoError(t, near.Close())
	_, err = other.Read(make([]byte, 1))
	require.Error(t, err)
	require.GreaterOrEqual(t, time.Since(closed), delay)
}
