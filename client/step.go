package client

import (
	"fmt"
	"maps"
	"time"

	"lockd/client/session"
)

// step passes an input to the session at the present time, and carries out the output. The goroutine that has the input
// makes the step: the caller of Lock, the reader of a connection or the timer. A step waits neither for the network nor
// for another goroutine.
func (s *Session) step(input session.Input) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.advance(s.client.settings.clock(), input)
}

// begin is the step that starts an attempt.
func (s *Session) begin(a *attempt, acquire session.Acquire) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if s.over || s.closedLocally {
		return // the caller finds the session or the client closed
	}
	s.attempts[a.handle] = a
	s.advance(s.client.settings.clock(), acquire)
	a.caller.sent() // unless the step has rejected it
}

// onTimer is the step of the timer.
func (s *Session) onTimer() {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.timerAt = session.Never
	s.advance(s.client.settings.clock(), session.Timeout{})
}

func (s *Session) advance(now time.Duration, input session.Input) {
	if s.over {
		return
	}
	if _, answered := input.(session.Answer); answered && s.denial.Load() != nil {
		s.denial.Store(nil)
	}
	s.logic.Step(now, input)
	s.logic.Drain(&s.output)
	s.endRevoked()
	s.publish()
	for _, event := range s.output.Events {
		s.tell(event)
	}
	for _, sending := range s.output.Sends {
		s.client.link(sending.Endpoint).send(now, s, sending)
	}
	s.setTimer(now)
	s.checkSettled()
}

// timerSlots is the number of instants in a timer interval at which the timers of idle sessions fire.
const timerSlots = 10

// setTimer sets the timer to the next deadline or earlier. A timer that fires too early does no harm, and changing it
// with every request would cost more. If its time has passed, it stood still while the machine slept, and is set again.
func (s *Session) setTimer(now time.Duration) {
	interval := s.client.settings.timerInterval
	// Idle sessions fire at the same instants. Otherwise a thousand of them would wake the process as many times.
	due := min(s.logic.Deadline(), now+interval-now%max(1, interval/timerSlots))
	if s.over || now <= s.timerAt && s.timerAt <= due {
		return
	}
	s.timerAt = due
	s.timer.Reset(due - now)
}

// end is the last step of a session.
func (s *Session) end() {
	s.over = true
	s.timer.Stop()
	s.client.removeSession(s)
	close(s.ended)
	s.checkSettled()
}

// publish stores the present status for all goroutines.
func (s *Session) publish() {
	if s.closedLocally {
		return
	}
	now := sessionStatus{state: s.logic.State(), until: s.logic.Until(), id: uint64(s.logic.ID())}
	if before := s.status.Load(); before == nil || *before != now {
		s.status.Store(new(now))
	}
}

func (s *Session) tell(event session.Event) {
	switch e := event.(type) {
	case session.Changed:
		s.changed(e.State)
	case session.NotOpened:
		s.err = fromSession(opening, "", e.Err)
	case session.Ended:
		s.end()
	default:
		s.answer(s.asForbidden(event))
	}
}

func (s *Session) changed(state State) {
	if s.closedLocally {
		return
	}
	switch state {
	case StateHeld:
		s.open()
	case StateLost:
		why := s.withDenial(ErrLost)
		if s.logic.Dismissed() {
			why = ErrClosedByOthers
		}
		s.client.settings.logger.Warn("session lost", "session", s.ID(), "reason", why)
		s.finish(why)
	case StateClosed:
		s.finish(ErrClosed)
	}
	s.announce(state)
}

func (s *Session) open() {
	select {
	case <-s.opened: // back from jeopardy
	default:
		close(s.opened)
	}
}

// finish ends all grants for good.
func (s *Session) finish(why error) {
	if s.err == nil {
		s.err = why
	}
	for _, a := range s.attempts {
		a.endGrant(why)
	}
	close(s.done)
}

// announce puts a state into the channel of Changes, and replaces one that was not read.
func (s *Session) announce(state State) {
	select {
	case <-s.changes:
	default:
	}
	s.changes <- state
	if state == StateLost || state == StateClosed {
		close(s.changes)
	}
}

// settle ends waiting calls and all grants, because the client is being closed. For the application the session is
// closed at once. The channel is closed when the servers have answered what was given back. A lock that was not
// unlocked is not given back: its holder may still be at work.
func (s *Session) settle() <-chan struct{} {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.closeLocally()
	for handle, a := range maps.Clone(s.attempts) {
		if a.grant == nil || a.claim() {
			s.advance(s.client.settings.clock(), session.Cancel{Handle: handle})
		}
	}
	settled := make(chan struct{})
	s.settled = settled // only now: the first Cancel may be over before the next one begins
	s.checkSettled()
	return settled
}

// closeLocally closes the session for the application, but not at the servers.
func (s *Session) closeLocally() {
	if !s.closedLocally && s.reason() == nil {
		s.status.Store(&sessionStatus{state: StateClosed, id: s.ID()})
		s.finish(ErrClosed)
		s.announce(StateClosed)
	}
	s.closedLocally = true
}

// checkSettled tells settle's caller when nothing that was given back waits for an answer.
func (s *Session) checkSettled() {
	if s.settled != nil && (s.over || !s.logic.GivesBack()) {
		close(s.settled)
		s.settled = nil
	}
}

// abandon ends the session here without telling the servers.
func (s *Session) abandon() {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if s.over {
		return
	}
	s.closeLocally()
	s.end()
}

// answer passes an event to the attempt that it belongs to, if that still exists.
func (s *Session) answer(event session.Event) {
	handle, last := recipient(event)
	a, found := s.attempts[handle]
	if !found {
		return
	}
	if granted, is := event.(session.Granted); is {
		a.begin(granted.Result)
	}
	if last {
		delete(s.attempts, handle)
		a.endGrant(s.loss())
	}
	a.tellQueue(event)
	a.events <- event
}

// loss is why a lock was lost: its session has ended, or another client has released it.
func (s *Session) loss() error {
	if err := s.reason(); err != nil {
		return err
	}
	return ErrReleasedByOthers
}

// recipient returns the handle of an event, and whether the event is its last one.
func recipient(event session.Event) (handle session.Handle, last bool) {
	switch e := event.(type) {
	case session.Granted:
		return e.Handle, false
	case session.Refused:
		return e.Handle, true
	case session.Released:
		return e.Handle, true
	case session.Canceled:
		return e.Handle, true
	case session.Rejected:
		return e.Handle, true
	case session.Lost:
		return e.Handle, true
	case session.Unknown:
		return e.Handle, true
	}
	panic(fmt.Sprintf("client: %T belongs to no attempt", event))
}
