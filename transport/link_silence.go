package transport

import (
	"errors"
	"io"
	"os"
	"sync/atomic"
	"syscall"
	"time"

	"lockd/raft"
	"lockd/wire"
)

// A proxy or a tunnel may accept bytes and deliver none, and the kernel then sees nothing wrong. But Raft pings every
// member once a second, also between followers, and the answer comes back on that member's own connection. So a link
// dials again if a Ping is followed by no answer of any kind.
//
// A very slow link looks the same at first. So each connection that is closed for a timeout doubles that timeout.

const (
	// Silence is counted in checks, not by the clock, so that a pause of this process counts only once.
	checksInPatience = 2  // checks in each PeersConfig.Patience
	silentChecks     = 4  // checks without an answer after which the connection is closed
	oneWayChecks     = 16 // the same, whatever the doublings, while the member has no connection to this one
	calmChecks       = 6  // checks in a row with prompt answers, which undo the doublings
	maxDoublings     = 6
	longLived        = 2 * time.Minute

	// bulkBytes is the payload from which a message may hold up the answers that follow it.
	bulkBytes = 16 << 10
)

var errSilent = errors.New("it does not answer what is sent on the connection")

// silence tells whether the messages of a link arrive.
type silence struct {
	unanswered atomic.Int32 // zero: no Ping waits; otherwise one more than the checks since the oldest one was queued
	stalls     atomic.Int32 // connections in a row that were closed because their writes made no progress

	// Only the watcher of the present connection uses these.
	doublings, calm, oneWay int
}

func (s *silence) noteSent(message raft.Message) {
	if _, is := message.(*raft.Ping); is {
		s.unanswered.CompareAndSwap(0, 1)
	}
}

func (s *silence) noteReceived(batch []raft.Envelope) {
	for i := 0; i < len(batch) && s.unanswered.Load() != 0; i++ {
		if isAnswer(batch[i].Message) {
			s.unanswered.Store(0)
		}
	}
}

// isAnswer reports whether a message shows that its sender hears this member. Heartbeats and requests for votes don't.
// Bulk data does, because a leader stops sending it unless it is acknowledged.
func isAnswer(message raft.Message) bool {
	switch message.(type) {
	case *raft.Pong, *raft.Appended, *raft.ChunkReceived:
		return true
	}
	return payloadSize(message) >= bulkBytes
}

// check reports whether the connection has been silent for too long. Without an inbound connection no answer can
// arrive, but this one may be dead as well, and the two members must not wait for each other.
func (s *silence) check(hasInbound bool) bool {
	checks := s.unanswered.Load()
	if checks != 0 {
		s.unanswered.CompareAndSwap(checks, checks+1)
	}
	if s.oneWay++; hasInbound || checks == 0 {
		s.oneWay = 0
	}
	switch {
	case checks >= silentChecks<<s.doublings:
		if hasInbound || silentChecks<<s.doublings < oneWayChecks { // a link that no answer can come back on is not slow
			s.doublings = min(s.doublings+1, maxDoublings)
		}
		fallthrough
	case s.oneWay >= oneWayChecks:
		s.calm, s.oneWay = 0, 0
		return true
	case checks > silentChecks/2:
		s.calm = 0
	case s.calm < calmChecks:
		s.calm++
	default:
		s.doublings = 0
	}
	return false
}

// noteEnd records why a connection has ended, and after how long. One that has worked for long was not too slow.
func (s *silence) noteEnd(err error, lifetime time.Duration) {
	stalled := isStall(err)
	switch {
	case lifetime > longLived || !stalled && err != errSilent:
		s.stalls.Store(0)
	case stalled:
		s.stalls.Store(min(s.stalls.Load()+1, maxDoublings))
	}
}

// isStall reports whether a connection has timed out, by its deadline or in the kernel (see setAckTimeout).
func isStall(err error) bool {
	return errors.Is(err, os.ErrDeadlineExceeded) || errors.Is(err, syscall.ETIMEDOUT)
}

// writeTimeout returns how long the next connection may leave written data unacknowledged.
func (l *link) writeTimeout() time.Duration {
	return l.peers.config.Patience << l.silence.stalls.Load()
}

// watch returns when the connection has ended or is silent. The other member never sends on it, so a read returns only
// when it ends, or when the next check is due.
func (l *link) watch(connection *outgoingConnection) error {
	answersPings := wire.Speaks(l.peers.versionFor(connection.supports), (*raft.Ping)(nil))
	for buffer := make([]byte, 1); ; {
		// If the connection is closed, the read says so.
		_ = connection.SetReadDeadline(time.Now().Add(l.peers.config.Patience / checksInPatience))
		switch _, err := connection.Read(buffer); {
		case err == nil:
			return errors.New("it sent data on a connection on which it may only receive")
		case err == io.EOF:
			return errors.New("it closed the connection")
		case !errors.Is(err, os.ErrDeadlineExceeded):
			return err
		case answersPings && l.silence.check(l.peers.hasInbound(l.member)):
			return errSilent
		}
	}
}
