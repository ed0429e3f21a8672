package client

import (
	"math"
	"time"

	"lockd/lockfsm"
	"lockd/server"
	"lockd/wire"
)

// A request that waits for a lock is not answered until its grant, and with a long TTL no renewal shows in time that
// its server has stopped or is cut off. So a stream that has been quiet probes its server.
const (
	// probeAfter is how long a stream with waiting requests or releases may be quiet; other streams have pingAfter.
	// Renewals at the default TTL come more often, so they need no probe.
	probeAfter = 3500 * time.Millisecond
	// A probe's timeout follows the time that the server takes to answer, within these bounds.
	minProbeTimeout, maxProbeTimeout = time.Second, 16 * time.Second
	// probeTicks is in how many parts that timeout is counted. A pause of this process then uses up only one, and the
	// answer that has arrived meanwhile is read before the next.
	probeTicks = 4
)

// probe is answered by every release, on both kinds of channel, and without the log. Unlike a ping of the connection,
// it passes the server's loop and any relay.
var probe = wire.Call{ID: math.MaxUint64, Request: server.Inspect{}}

// prober is the state of a stream's probes. The link's mutex guards it.
type prober struct {
	timer   *time.Timer   // nil: the stream is not open
	heardAt time.Time     // when the server last sent something
	sentAt  time.Time     // of the probe, if the server has sent nothing since
	tick    time.Duration // a part of its timeout
	ticks   int           // that have passed
}

func (s *stream) startProbing() (stop func()) {
	s.link.mutex.Lock()
	defer s.link.mutex.Unlock()
	s.prober = prober{timer: time.AfterFunc(probeAfter, s.checkServer), heardAt: time.Now()}
	return func() {
		s.link.mutex.Lock()
		defer s.link.mutex.Unlock()
		s.prober.timer.Stop()
		s.prober = prober{}
	}
}

// heard records a sign of life. The caller holds the link's mutex.
func (s *stream) heard() {
	p := &s.prober
	if p.heardAt = time.Now(); !p.sentAt.IsZero() {
		s.link.noteAnswerTime(p.heardAt.Sub(p.sentAt))
		p.sentAt = time.Time{}
		p.timer.Reset(probeAfter)
	}
}

// noteAnswerTime makes the timeout of probes twice took. It shrinks by a quarter at most, because a server that is slow
// at times would otherwise be dropped again and again.
func (l *link) noteAnswerTime(took time.Duration) {
	l.probeTimeout.Note(max(took, l.probeTimeout.Limit()*3/8))
}

// checkServer is the timer's function.
func (s *stream) checkServer() {
	if s.probeIfQuiet() {
		s.link.noteAnswerTime(s.link.probeTimeout.Limit())
		s.cancel(errNoAnswer)
		s.link.abandonServer()
	}
}

// probeIfQuiet sends a probe if one is due, and reports whether the previous one has failed.
func (s *stream) probeIfQuiet() (failed bool) {
	s.link.mutex.Lock()
	defer s.link.mutex.Unlock()
	p := &s.prober
	if p.timer == nil {
		return false
	}
	if !p.sentAt.IsZero() {
		if p.ticks++; p.ticks < probeTicks {
			p.timer.Reset(p.tick)
		}
		return p.ticks == probeTicks
	}
	patience, timeout := probeAfter, s.link.probeTimeout.Limit()
	if s.waits == 0 && !s.givesBack() {
		patience, timeout = pingAfter, max(timeout, pingTimeout)
	}
	if left := patience - time.Since(p.heardAt); left > 0 {
		p.timer.Reset(min(left, probeAfter)) // a request may begin to wait meanwhile
		return false
	}
	p.sentAt, s.urgent = time.Now(), append(s.urgent, probe)
	p.tick, p.ticks = timeout/probeTicks, 0
	p.timer.Reset(p.tick)
	wakeUp(s.wake)
	return false
}

// givesBack reports whether a pending call frees a lock, for which other clients may be waiting.
func (s *stream) givesBack() bool {
	for _, call := range s.pending {
		switch call.command.(type) {
		case lockfsm.Release, lockfsm.Cancel, lockfsm.Close:
			return true
		}
	}
	return false
}

// abandonServer moves all sessions, unary calls and watches away from a server that has failed.
func (l *link) abandonServer() {
	l.client.passOver(l)
	l.connections.replace()
	l.mutex.Lock()
	for _, w := range l.watchLinks {
		w.connections.replace()
	}
	l.mutex.Unlock()
	l.client.disconnectSessions(l)
}
