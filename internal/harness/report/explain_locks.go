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

// isOfLockMachine reports whether the violation was found in what a committed entry has done, and concerns no server,
// or whether an assertion of the lock machine has failed.
func isOfLockMachine(log *trace.Log) bool {
	v := log.Violation
	if len(v.Stack) > 0 && strings.Contains(v.Stack[0], "(lockfsm/") {
		return true
	}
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

// locksOfFailedEntry returns the locks that the entry has named or changed in which the violation was found.
func locksOfFailedEntry(log *trace.Log) (locks []trace.Topic) {
	for id := max(log.First(), log.Event(log.Violation.Event).Causes[0]); id < log.Violation.Event; id++ {
		for topic := range trace.Topics(log.Event(id).Text) {
			if topic.Kind == trace.LockTopic && !slices.Contains(locks, topic) {
				locks = append(locks, topic)
			}
		}
	}
	return locks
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
