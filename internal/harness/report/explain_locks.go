package report

import (
	"fmt"
	"slices"
	"strings"

	"lockd/internal/harness/trace"
)

// The lock machine sees nothing but the committed entries. If it goes wrong, the story is that of those entries and of
// the queues. How the entries were replicated does not matter, nor which server happened to apply them first.

const maxLockStates = 2

// isOfLockMachine reports whether the violation is one of the lock machine.
func isOfLockMachine(log *trace.Log) bool { return isMachineAssertion(log) || isFoundInEntry(log) }

// isMachineAssertion reports whether an assertion of a server's lock machine has failed.
func isMachineAssertion(log *trace.Log) bool {
	stack := log.Violation.Stack
	return len(stack) > 0 && strings.Contains(stack[0], "(lockfsm/")
}

// isFoundInEntry reports whether the violation was found in what a committed entry has done, and concerns no server.
func isFoundInEntry(log *trace.Log) bool {
	v := log.Violation
	for topic := range trace.Topics(v.Message) {
		if topic.Kind == trace.ServerTopic {
			return false
		}
	}
	cause := log.Event(log.Event(v.Event).Causes[0])
	return cause != nil && cause.Kind == trace.Lock
}

// isRoutineReplication reports whether an event is one of those by which every entry gets into the servers' logs.
func isRoutineReplication(e *trace.Event) bool {
	if e.Level != trace.Detail && e.Level != trace.Heartbeat {
		return false
	}
	switch e.Kind {
	case trace.Entry, trace.Disk, trace.Timeout:
		return true
	case trace.Send, trace.Receive, trace.Drop:
		return isServer(e.Place) && isServer(e.Peer)
	}
	return false
}

func isServer(place trace.Place) bool { return strings.HasPrefix(string(place), "server ") }

// failedEntries returns the events that tell of the entry at which the lock machine has gone wrong. A failed assertion
// stops a server before the record learns what it has applied, so the entry is any that it was about to apply.
func failedEntries(log *trace.Log) (events []trace.ID) {
	violation := log.Event(log.Violation.Event)
	if isFoundInEntry(log) {
		for id := violation.Causes[0]; id < log.Violation.Event; id++ {
			events = append(events, id)
		}
		return events
	}
	state := log.StatesBefore(log.Violation.Event)[violation.Place]
	if !isMachineAssertion(log) || state == nil {
		return nil
	}
	for id, index := log.Violation.Event, state.Commit; id >= log.First() && index > state.Applied; id-- {
		if appended := appendedEntry(log.Event(id)); appended > state.Applied && appended <= index {
			events, index = append(events, id), appended-1
		}
	}
	slices.Reverse(events)
	return events
}

// appendedEntry returns the index of the entry if the event shows a leader appending it, and otherwise 0.
func appendedEntry(e *trace.Event) (index uint64) {
	if e.Kind == trace.Entry && strings.Contains(e.Text, "at cluster time") {
		for topic := range trace.Topics(e.Text) {
			if topic.Kind == trace.EntryTopic {
				return topic.From
			}
		}
	}
	return 0
}

// locksOfFailedEntries returns the locks that the failedEntries name or have changed.
func locksOfFailedEntries(log *trace.Log) (locks []trace.Topic) {
	for _, id := range failedEntries(log) {
		for topic := range trace.Topics(log.Event(id).Text) {
			if topic.Kind == trace.LockTopic {
				locks = append(locks, topic)
			}
		}
	}
	return locks
}

// offerPendingEntries offers what a failed assertion of the lock machine follows from: the entries that were to be
// applied, though they are routine, and what the last ones before them have decided.
func (c *chooser) offerPendingEntries() {
	c.keep(c.log.Event(c.log.Violation.Event).Causes[0], causes.first)
	for position, id := range failedEntries(c.log) {
		c.keep(id, pending.at(position))
	}
	next := countSeries()
	for id := c.log.Violation.Event; id >= c.log.First(); id-- {
		if e := c.log.Event(id); isDecision(e) {
			c.offer(id, next(series{offer: lastDecided, kind: e.Kind}))
		}
	}
}

// describeLockStates describes the holders and the waiters of the locks that the violation concerns, as they were then.
func describeLockStates(log *trace.Log) (lines []Line) {
	for _, topic := range topicsOf(log) {
		if topic.Kind != trace.LockTopic || len(lines) == maxLockStates {
			continue
		}
		prefix := fmt.Sprintf("lock %s, ", trace.LockName(topic.Name))
		for id := log.Focus(); id >= log.First(); id-- {
			if e := log.Event(id); e.Kind == trace.LockState && strings.HasPrefix(e.Text, prefix) {
				lines = append(lines, Line{Text: e.Text})
				break
			}
		}
	}
	return lines
}
