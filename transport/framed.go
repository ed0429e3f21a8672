package transport

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"lockd/internal/product/connlimit"
	"lockd/internal/product/socket"
	"lockd/server"
	"lockd/wire"
)

const (
	// idleCheckInterval is how often the service looks for clients that have sent nothing since the last check. A
	// client that is silent for more than maxIdleChecks in a row is gone, and its connection is closed.
	idleCheckInterval = 5 * time.Second
	maxIdleChecks     = 6
	// maxKeptCalls and maxKeptReplies bound the buffers that the service and each connection keep after a burst.
	maxKeptCalls, maxKeptReplies = 1024, 4
	// maxUnsent bounds the bytes that wait to be written to a connection. Replies alone never reach it, because the
	// next ones are written only after the client has taken the last.
	maxUnsent = 2 * wire.MaxFrame
)

// framedService serves framed connections: see wire.FramedPreface.
type framedService struct {
	clients   *Clients
	poller    *socket.Poller
	outbox    outbox
	connected sync.WaitGroup
	ended     sync.Once

	posting  sync.Mutex // held while calls go to the node: a call must reach it before its hang-up
	gathered []Call     // calls from all connections that were read together

	mutex       sync.Mutex
	connections map[*framedConnection]struct{}
	ending      bool
}

func newFramedService(clients *Clients) *framedService {
	s := &framedService{clients: clients, connections: map[*framedConnection]struct{}{}}
	s.poller = socket.NewPoller(s.post)
	s.outbox = outbox{poller: s.poller, woken: make(chan struct{}, 1), ended: make(chan struct{})}
	go s.outbox.run()
	go s.watch()
	return s
}

// serve takes over a connection whose preface was read. With TLS, connection is the tls.Conn above the socket.
func (s *framedService) serve(connection net.Conn, client *clientConn, slot *connlimit.Slot) error {
	var first []byte
	if s.clients.authenticates() {
		first = readFirstFrame(connection)
	}
	f := &framedConnection{service: s, connection: connection, socket: client, frames: wire.Splitter{Most: MaxRequest}}
	from := server.Origin{Address: client.RemoteAddr().String()}
	f.conversation = s.clients.newConversation(slot, from, func() { s.outbox.add(f) })
	f.framed = true
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if s.ending {
		return errStopping
	}
	var err error
	client.polled, err = s.poller.Add(client.Conn, client.raw, socket.Handler{Receive: f.received, Sent: f.wake, Ended: f.end})
	if err != nil {
		return err
	}
	slot.OnEvict(client.polled.Close)
	s.connections[f] = struct{}{}
	s.connected.Add(1)
	s.clients.streams.Add(1)
	go f.start(first)
	return nil
}

// gather keeps the calls of a frame until every connection with new data was read. Then post hands them over together.
func (s *framedService) gather(from *conversation, frame []byte) (err error) {
	s.posting.Lock()
	defer s.posting.Unlock()
	s.gathered, err = from.take(s.gathered, frame)
	return err
}

// post hands the gathered calls to the node.
func (s *framedService) post() {
	s.posting.Lock()
	defer s.posting.Unlock()
	if len(s.gathered) > 0 {
		s.clients.config.Call(slices.Clone(s.gathered)) // the node keeps it
		s.gathered = emptied(s.gathered, maxKeptCalls)
	}
}

// emptied returns a buffer for its next use, unless a burst has made it larger than the limit.
func emptied[T any](buffer []T, limit int) []T {
	if cap(buffer) > limit {
		return nil
	}
	clear(buffer)
	return buffer[:0]
}

// watch closes the connections of clients that vanished without closing them.
func (s *framedService) watch() {
	ticker := time.NewTicker(idleCheckInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
		case <-s.clients.closing:
			return
		}
		s.closeWhere(func(f *framedConnection) bool { return f.idleChecks.Add(1) > maxIdleChecks })
	}
}

func (s *framedService) closeWhere(which func(*framedConnection) bool) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	for f := range s.connections {
		if which(f) {
			f.socket.polled.Close()
		}
	}
}

// close sends the answers that are ready, and waits until the clients have disconnected. When ctx ends, it disconnects
// them.
func (s *framedService) close(ctx context.Context) {
	s.mutex.Lock()
	s.ending = true
	for f := range s.connections {
		f.closing.Store(true)
		f.wake()
	}
	s.mutex.Unlock()
	cut := context.AfterFunc(ctx, func() { s.closeWhere(func(*framedConnection) bool { return true }) })
	defer cut()
	s.connected.Wait()
	s.ended.Do(func() { close(s.outbox.ended) })
}

// framedConnection is the framed connection of one client.
type framedConnection struct {
	*conversation
	service    *framedService
	connection net.Conn // the socket, or the tls.Conn above it
	socket     *clientConn
	frames     wire.Splitter
	unsent     connlimit.Meter // used by the outbox alone
	idleChecks atomic.Int32    // in a row that found no new data
	pinged     atomic.Bool     // an empty frame, which is a ping, must be answered
	closing    atomic.Bool     // close the connection for writing once all answers are sent
	queued     atomic.Bool     // in the outbox
}

// start handles the first data, and begins to read. Package tls may have read further data already.
func (f *framedConnection) start(first []byte) {
	if f.receive(first) != nil || f.received(nil) != nil {
		f.socket.polled.Close()
	}
	f.service.post()
	f.socket.polled.Start()
}

// received handles new data. It pauses reading while the client does not read its replies, because further requests
// would only add to them.
func (f *framedConnection) received(data []byte) error {
	f.idleChecks.Store(0)
	if err := f.decrypt(data); err != nil {
		return err
	}
	if f.socket.polled.Unsent() > maxUnsent {
		return errors.New("the client requests new TLS keys but does not read the answers")
	}
	f.mutex.Lock()
	defer f.mutex.Unlock()
	if f.full() {
		f.socket.polled.Pause(true) // until the replies are taken: see write
	}
	return nil
}

// decryptBuffers are where package tls puts decrypted data.
var decryptBuffers = sync.Pool{New: func() any { return new([4 << 10]byte) }}

// decrypt passes new data through package tls, if the connection uses it, and on to receive.
func (f *framedConnection) decrypt(arrived []byte) error {
	if f.connection == f.socket {
		return f.receive(arrived)
	}
	f.socket.arrived = arrived
	buffer := decryptBuffers.Get().(*[4 << 10]byte)
	defer decryptBuffers.Put(buffer)
	for {
		n, err := f.connection.Read(buffer[:])
		if n > 0 {
			err = f.receive(buffer[:n])
		}
		switch err {
		case nil:
		case errNoData:
			return nil
		default:
			return err
		}
	}
}

// receive decodes calls. Those before a damaged frame are executed.
func (f *framedConnection) receive(data []byte) error {
	incomplete := len(data)
	defer func() { f.slot.Received(incomplete) }()
	return f.frames.Split(data, func(frame []byte) error {
		incomplete = 0
		if err := f.authenticate(frame); err != nil {
			return err
		}
		err := f.service.gather(f.conversation, frame)
		if len(frame) == 0 {
			f.pinged.Store(true)
			f.wake()
		}
		return err
	})
}

// authenticate takes the client's credential from its first frame, and later checks that the result still stands.
func (f *framedConnection) authenticate(frame []byte) error {
	if f.proof != nil || !f.clients.authenticates() {
		return f.proof.check()
	}
	var state *tls.ConnectionState
	if secure, is := f.connection.(interface{ ConnectionState() tls.ConnectionState }); is {
		state = new(secure.ConnectionState())
	}
	credential := wire.CredentialIn(frame)
	f.slot.Hold(min(len(credential), maxCredential))
	f.proof = f.clients.prove(f.slot, f.from.Address, state, credential)
	f.from = f.proof.origin(f.from.Address)
	return nil
}

// end hangs up the calls that have no answer yet.
func (f *framedConnection) end() {
	f.slot.Release()
	f.service.post()
	f.hangUp()
	f.clients.streams.Add(-1)
	f.service.mutex.Lock()
	delete(f.service.connections, f)
	f.service.mutex.Unlock()
	f.service.connected.Done()
}

// write sends the next replies, unless the client has not taken the last ones yet. It returns how many bytes
// it has written, and whether there are more replies.
func (f *framedConnection) write(b *buffers, withPage bool) (written int, more bool) {
	if f.socket.polled.Blocked() {
		return 0, false // the poller calls wake when there is room
	}
	b.frames = b.frames[:0]
	if f.pinged.Swap(false) {
		b.frames = wire.AppendFrame(b.frames, nil)
	}
	replies, more := f.next(withPage)
	for frame := range frames(replies) {
		b.payload = wire.EncodeReplies(b.payload[:0], frame)
		b.frames = wire.AppendFrame(b.frames, b.payload)
	}
	if written = len(b.frames); written > 0 {
		f.unsent.Set(f.slot, written)
		_ = f.send(replies, func() error { // it fails only if the connection has ended
			_, err := f.connection.Write(b.frames)
			return err
		})
	}
	f.spare = emptied(replies, maxKeptReplies)
	if cap(b.frames) > maxKeptBuffer {
		*b = buffers{}
	}
	f.socket.polled.Pause(false)
	if !more && f.idle() && f.closing.Swap(false) {
		f.closeWrite()
	}
	return written, more
}

// closeWrite tells the client that no more replies come. The client then disconnects, or close does it.
func (f *framedConnection) closeWrite() {
	if secure, is := f.connection.(interface{ CloseWrite() error }); is {
		_ = secure.CloseWrite() // as above
	}
	f.socket.polled.CloseWrite()
}
