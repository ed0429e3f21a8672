package transport

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"time"

	"lockd/lockfsm"
	"lockd/raft"
	"lockd/wire"
)

// Limits of a link. The queue holds more than Raft has in flight to one member, so it overflows only when the member
// takes nothing.
const (
	maxQueued      = 4096     // messages
	maxQueuedBytes = 32 << 20 // of entries and snapshot chunks; a single message may exceed it

	batchBytes    = 512 << 10 // bytes that are written at once, even if more is queued
	maxKeptBuffer = 1 << 20   // bytes of buffer that are kept for the next batch
	maxWrite      = 64 << 10  // bytes for which one write deadline holds

	minRedialPause = 10 * time.Millisecond
	maxRedialPause = time.Second
)

// link sends messages to one member.
type link struct {
	peers   *Peers
	member  raft.ID
	running context.Context // ends when the member is removed, or all peers are closed
	hangUp  context.CancelFunc
	wake    chan struct{} // the queue is not empty
	redial  chan struct{} // dial at once: the member has just connected to this one
	silence silence

	mutex      sync.Mutex
	address    string // the member's configured address
	found      string // where it was reached last; empty if not since the address was set
	dialled    string // the last address that was tried; before the first attempt, the configured one
	connected  bool
	queue      []raft.Envelope
	queued     int  // bytes
	overflowed bool // messages were dropped since the last call of Lost
	counts     PeerStatistics
}

// outgoingConnection is a connection on which this member sends.
type outgoingConnection struct {
	net.Conn
	writeTimeout time.Duration   // how long a write may make no progress
	supports     lockfsm.Version // the latest version that the member can read, from its hello
	deadline     time.Time       // of writes
}

// extendDeadline gives the next write its timeout, or nearly all of it, so that few writes have to change a timer.
func (c *outgoingConnection) extendDeadline() error {
	if time.Until(c.deadline) > c.writeTimeout/16*15 {
		return nil
	}
	c.deadline = time.Now().Add(c.writeTimeout)
	return c.SetWriteDeadline(c.deadline)
}

// abort closes the connection without the closing alert of TLS, which would wait for seconds if the socket is full.
func (c *outgoingConnection) abort() {
	connection := c.Conn
	if secure, is := connection.(*tls.Conn); is {
		connection = secure.NetConn()
	}
	_ = connection.Close() // it may be closed already
}

func newLink(peers *Peers, member raft.ID, address string) *link {
	l := &link{
		peers: peers, member: member, address: address, dialled: address,
		wake: make(chan struct{}, 1), redial: make(chan struct{}, 1),
	}
	l.running, l.hangUp = context.WithCancel(peers.dialling)
	return l
}

func (l *link) add(envelope raft.Envelope) {
	size := payloadSize(envelope.Message)
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.silence.noteSent(envelope.Message)
	switch {
	case !l.connected:
		l.counts.Dropped++
	case len(l.queue) >= maxQueued || len(l.queue) > 0 && l.queued+size > maxQueuedBytes:
		l.counts.Dropped++
		l.counts.Overflows++
		l.overflowed = true
	default:
		l.queue = append(l.queue, envelope)
		l.queued += size
	}
}

// payloadSize is about how many bytes of payload a message holds.
func payloadSize(message raft.Message) int {
	switch m := message.(type) {
	case *raft.Append:
		bytes := 0
		for i := range m.Entries {
			bytes += len(m.Entries[i].Data)
		}
		return bytes
	case *raft.Chunk:
		return len(m.Data)
	case *raft.SnapshotPart:
		return len(m.Data)
	}
	return 0
}

func (l *link) wakeUp() {
	l.mutex.Lock()
	waiting := len(l.queue) > 0
	l.mutex.Unlock()
	if waiting {
		signal(l.wake)
	}
}

func (l *link) redialNow() { signal(l.redial) }

// signal wakes the receiver of a channel with a buffer of one. If a signal is pending already, one is enough.
func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// run keeps the member connected until the link is closed.
func (l *link) run() {
	pause := minRedialPause
	for {
		began := time.Now()
		connected, err := l.tryAddresses()
		l.peers.logState(l.member, "outgoing", err)
		l.recordError(err)
		if connected && time.Since(began) > maxRedialPause {
			pause = minRedialPause
		}
		timer := time.NewTimer(pause/2 + rand.N(pause))
		select {
		case <-l.running.Done():
			timer.Stop()
			return
		case <-l.redial:
			pause = minRedialPause
		case <-timer.C:
			pause = min(2*pause, maxRedialPause)
		}
		timer.Stop()
	}
}

// setAddress changes the member's configured address. It returns false if the link is connected to another address and
// must be replaced.
func (l *link) setAddress(address string) bool {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if address == l.address {
		return true
	}
	if l.connected && l.found != address {
		return false
	}
	l.address, l.found = address, ""
	if l.connected {
		l.found = address
	}
	l.redialNow()
	return true
}

// dialledAddress is the last address that was tried. While the link is connected, the member is there.
func (l *link) dialledAddress() string {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	return l.dialled
}

// connect dials the member, sends on the connection until it ends, and returns why it ended.
func (l *link) connect() (connected bool, err error) {
	connection, writeTimeout, err := l.dial(l.running)
	switch {
	case l.running.Err() != nil:
		if err == nil {
			_ = connection.Close() // the link was closed in the meantime
		}
		return false, net.ErrClosed
	case err != nil:
		return false, err
	}
	defer l.peers.closeTracked(connection)
	defer context.AfterFunc(l.running, func() { _ = connection.Close() })() // its reader and writer return
	introductions, ok := l.peers.track(connection)
	if !ok {
		return false, net.ErrClosed
	}
	other, err := l.handshake(connection, l.peers.config.Hello(l.member))
	if err != nil {
		return false, err
	}
	if !l.peers.isCurrent(introductions) {
		return false, net.ErrClosed
	}
	l.peers.logState(l.member, "outgoing", nil)
	l.setConnected(true)
	if l.peers.config.Reached != nil {
		l.peers.config.Reached(l.member, l.dialledAddress())
	}
	began := time.Now()
	err = l.send(&outgoingConnection{Conn: connection, writeTimeout: writeTimeout, supports: other.Supports})
	l.silence.noteEnd(err, time.Since(began))
	l.setConnected(false)
	l.peers.config.Lost(l.member)
	return true, err
}

// handshake introduces this member, and returns the other one's hello.
func (l *link) handshake(connection net.Conn, own wire.Hello) (wire.Hello, error) {
	config := &l.peers.config
	g := handshake{connection: connection, frames: wire.NewFrameReader(connection), patience: config.Patience}
	g.judge = func(other wire.Hello) error {
		if other.From != l.member {
			return fmt.Errorf("member %d answers at %s, where member %d should", other.From, l.dialledAddress(), l.member)
		}
		if err := confirmAddress(connection, own, other); err != nil {
			return err
		}
		return config.Judge(other)
	}
	other, err := g.dial(own)
	if refused := new(Refused); errors.As(err, &refused) {
		l.peers.refusals.Add(1)
		if refused.ByPeer && config.Refused != nil {
			config.Refused(other, refused.Reason)
		}
	}
	if err != nil {
		return other, err
	}
	return other, connection.SetDeadline(time.Time{})
}

// send writes queued messages until the connection ends.
func (l *link) send(to *outgoingConnection) error {
	l.silence.unanswered.Store(0)
	ended, watching := make(chan error, 1), sync.WaitGroup{}
	watching.Go(func() {
		ended <- l.watch(to)
		to.abort() // a write that is blocked returns
	})
	defer watching.Wait()
	defer to.abort()
	var batch []raft.Envelope
	var b buffers
	for {
		select {
		case err := <-ended:
			return err
		case <-l.wake:
		}
		batch = l.take(batch)
		if err := l.writeBatch(to, batch, &b); errors.Is(err, net.ErrClosed) {
			return <-ended
		} else if err != nil {
			return err
		}
		clear(batch)
	}
}

// buffers are used to encode messages, and kept for the next ones.
type buffers struct{ frames, payload []byte }

// writeBatch writes messages in as few writes as batchBytes allows. So the first chunks of a snapshot are on their way
// while the next ones are encoded. Messages that the member can't read are left out.
func (l *link) writeBatch(to *outgoingConnection, batch []raft.Envelope, b *buffers) error {
	b.frames = b.frames[:0]
	messages, v := 0, l.peers.versionFor(to.supports)
	for i := range batch {
		if wire.Speaks(v, batch[i].Message) {
			b.payload = wire.AppendEnvelope(b.payload[:0], v, batch[i])
			b.frames = wire.AppendFrame(b.frames, b.payload)
			messages++
		}
		if messages > 0 && (i == len(batch)-1 || len(b.frames) >= batchBytes) {
			if err := l.write(to, b.frames, messages); err != nil {
				return err
			}
			b.frames, messages = b.frames[:0], 0
		}
	}
	if cap(b.frames) > maxKeptBuffer {
		*b = buffers{} // don't hold the memory of a burst for ever
	}
	return nil
}

// write fails if the member takes nothing for writeTimeout. Slow progress, over a thin link, may take as long as it
// needs.
func (l *link) write(to *outgoingConnection, frames []byte, messages int) error {
	for piece := range slices.Chunk(frames, maxWrite) {
		if err := to.extendDeadline(); err != nil {
			return err
		}
		if _, err := to.Write(piece); err != nil {
			return err
		}
	}
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.counts.Sent += uint64(messages)
	l.counts.SentBytes += uint64(len(frames))
	return nil
}

// take returns the queue and puts an empty one in its place. It calls Lost if messages had found no room.
func (l *link) take(empty []raft.Envelope) []raft.Envelope {
	l.mutex.Lock()
	batch, missed := l.queue, l.overflowed
	l.queue, l.queued, l.overflowed = empty[:0], 0, false
	l.mutex.Unlock()
	if missed {
		l.peers.config.Lost(l.member)
	}
	return batch
}

func (l *link) setConnected(connected bool) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.counts.Dropped += uint64(len(l.queue))
	clear(l.queue)
	l.queue, l.queued, l.overflowed, l.connected = l.queue[:0], 0, false, connected
	if connected {
		l.found, l.counts.Refusal, l.counts.Trouble = l.dialled, "", ""
	}
}

// recordError keeps the reason why the member is not connected, for Statistics.
func (l *link) recordError(err error) {
	refused := new(Refused)
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.counts.Refusal, l.counts.Trouble = "", ""
	if errors.As(err, &refused) {
		l.counts.Refusal = refused.Error()
	}
	if !errors.Is(err, net.ErrClosed) { // otherwise this side closed the connection, to dial again
		l.counts.Trouble = err.Error()
	}
}

func (l *link) statistics() PeerStatistics {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	s := l.counts
	s.Member, s.Connected, s.Queued, s.Address = l.member, l.connected, len(l.queue), l.address
	if l.connected {
		s.Address = l.found
	}
	return s
}
