package transport

import (
	"io"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"lockd/wire"
	"lockd/wire/lockdv1"
)

// stream is a conversation over a Connect stream. One goroutine reads, and the handler's goroutine writes.
type stream struct {
	*conversation
	rpc        grpc.ServerStream // of wire.Frames
	leadership <-chan struct{}   // closed when another member leads, which ends the stream; nil: never
	woken      chan struct{}     // there are replies to send
}

// Connect carries all traffic of a client over one stream.
func (c *Clients) Connect(stream grpc.BidiStreamingServer[lockdv1.ClientFrame, lockdv1.ServerFrame]) error {
	c.streams.Add(1)
	defer c.streams.Add(-1)
	if c.relay != nil && asksForRelay(stream.Context()) {
		return c.connectToLeader(stream)
	}
	return c.converse(stream, nil)
}

// converse answers the calls of a stream until the client ends it, the node stops or the leadership ends. A nil
// leadership never ends.
func (c *Clients) converse(rpc grpc.ServerStream, leadership <-chan struct{}) error {
	s := c.newStream(rpc, leadership)
	ended := make(chan error, 1)
	go func() { ended <- s.read() }()
	err := s.write(ended)
	s.hangUp()
	return err
}

func (c *Clients) newStream(rpc grpc.ServerStream, leadership <-chan struct{}) *stream {
	woken := make(chan struct{}, 1)
	return &stream{c.newConversation(slotIn(rpc.Context()), func() { signal(woken) }), rpc, leadership, woken}
}

// read handles frames until the stream ends, at the latest when the handler returns. A nil error means that the client
// sends no more calls, but may wait for answers.
func (s *stream) read() error {
	for {
		s.awaitReader()
		var frame wire.Frame
		err := s.rpc.RecvMsg(&frame)
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
		calls, err := s.take(frame)
		if err != nil {
			return status.Error(codes.InvalidArgument, err.Error())
		}
		s.post(calls)
	}
}

// write sends replies until the stream breaks or the node stops. If the client has closed its direction, write returns
// when all of its calls are answered.
func (s *stream) write(ended <-chan error) error {
	for last := false; !last || !s.idle(); {
		select {
		case <-s.woken:
			if err := s.flush(); err != nil {
				return err
			}
		case err := <-ended:
			if err != nil {
				return err
			}
			last, ended = true, nil
		case <-s.rpc.Context().Done():
			return s.rpc.Context().Err()
		case <-s.leadership:
			if err := s.flush(); err != nil {
				return err
			}
			return errLeaderChanged
		case <-s.clients.closing:
			if err := s.flush(); err != nil {
				return err
			}
			return errStopping
		}
	}
	return nil
}

func (s *stream) flush() error {
	for more := true; more; {
		var replies []wire.Reply
		replies, more = s.next(true)
		for frame := range frames(replies) {
			encoded, err := s.encode(frame)
			if err != nil {
				return err
			}
			if err := s.send(frame, func() error { return s.rpc.SendMsg(wire.Frame(encoded)) }); err != nil {
				return err
			}
		}
	}
	return nil
}

// encode encodes a frame, and charges the connection with it.
func (s *stream) encode(frame []wire.Reply) ([]byte, error) {
	if isPage(frame[len(frame)-1].Answer) {
		if err := s.clients.awaitPageTurn(s.rpc.Context()); err != nil {
			return nil, err
		}
		defer func() { <-s.clients.pageTurn }()
	}
	encoded := wire.EncodeReplies(make([]byte, 0, roomForReply*len(frame)), frame)
	s.slot.Queue(len(encoded))
	return encoded, nil
}
