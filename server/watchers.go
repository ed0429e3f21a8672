package server

import (
	"maps"
	"slices"
	"strings"
	"time"

	"lockd/lockfsm"
)

// maxWatchers bounds the Watch calls in flight. They don't count towards the other calls.
const maxWatchers = 4096

// A watcher that calls again at once looks at the few events that it has missed meanwhile without waiting for its
// turn. One that is further behind looks at longScan events in each turn.
const (
	promptScan = 1024
	longScan   = 8 * promptScan
)

// Answers to watchers are paced, so that any number of them take a bounded share of the member. Each answer is charged
// with a time, and the charges may run ahead of the clock by watchBurst. While watchers wait for their turn, their
// answers collect more events, which is cheaper than more answers. This allows for 250 small answers a second, or
// 90,000 events.
const (
	answerCharge = 4 * time.Millisecond
	eventCharge  = 10 * time.Microsecond
	watchBurst   = 2 * time.Second
)

// watchTick is the grid on which paced and overdue watchers are answered. Several answers in a row cost less than
// single ones, and so does a timer that is seldom set.
const watchTick = 25 * time.Millisecond

// overdueEvents is the maximum number of events in an answer out of turn.
const overdueEvents = 8

// watchers holds the Watch calls in flight, and the events for them.
type watchers struct {
	buffer eventBuffer
	calls  map[CallID]*watcher

	// An event finds its watchers by one lookup for each length that a prefix has.
	byPrefix map[string][]*watcher
	lengths  []int                    // sorted
	prefixes [lockfsm.MaxName + 1]int // how many keys of byPrefix have each length

	// Both queues may contain watchers that are answered already.
	ready        []*watcher // in the order of their turns
	byDue        []*watcher
	chargedUntil time.Duration
}

// check panics if the index or the buffer keeps what it should have dropped. Such a leak would change no answer.
func (all *watchers) check(stopping bool) {
	b := &all.buffer
	indexed := len(all.lengths) <= len(all.byPrefix) && len(all.byPrefix) <= len(all.calls)
	if !indexed || b.bytes > b.maxBytes && b.end-b.first > 1 || stopping && len(all.calls) > 0 {
		panic("server: a watcher or an event is kept for too long")
	}
}

func (all *watchers) add(w *watcher) {
	all.calls[w.call] = w
	all.byDue = append(all.byDue, w)
}

// remove forgets a watcher, and returns its call.
func (all *watchers) remove(w *watcher) CallID {
	call := w.call
	all.unindex(w)
	delete(all.calls, call)
	w.call, w.found = 0, nil
	return call
}

// all returns the watchers in the order of their calls.
func (all *watchers) all() (sorted []*watcher) {
	for _, call := range slices.Sorted(maps.Keys(all.calls)) {
		sorted = append(sorted, all.calls[call])
	}
	return sorted
}

func (all *watchers) makeReady(w *watcher) {
	if !w.ready {
		w.ready, all.ready = true, append(all.ready, w)
	}
}

// scan lets a watcher look at up to limit events of the buffer. If it comes to the end, it is indexed.
func (all *watchers) scan(w *watcher, limit uint64) {
	if w.indexed {
		return
	}
	for end := min(all.buffer.end, w.next+limit); w.next < end && !w.isFull(); w.next++ {
		if e := all.buffer.at(w.next); strings.HasPrefix(e.Name, w.Prefix) {
			w.offer(w.next, e)
		}
	}
	if w.next == all.buffer.end && !w.isFull() {
		all.index(w)
	}
}

func (all *watchers) index(w *watcher) {
	if len(all.byPrefix[w.Prefix]) == 0 {
		all.countPrefix(len(w.Prefix), 1)
	}
	w.indexed, all.byPrefix[w.Prefix] = true, append(all.byPrefix[w.Prefix], w)
}

func (all *watchers) unindex(w *watcher) {
	if !w.indexed {
		return
	}
	w.indexed, w.next = false, all.buffer.end
	group := all.byPrefix[w.Prefix]
	last := len(group) - 1
	group[slices.Index(group, w)], group[last] = group[last], nil
	if all.byPrefix[w.Prefix] = group[:last]; last == 0 {
		delete(all.byPrefix, w.Prefix)
		all.countPrefix(len(w.Prefix), -1)
	}
}

func (all *watchers) countPrefix(length, change int) {
	all.prefixes[length] += change
	switch at, listed := slices.BinarySearch(all.lengths, length); {
	case !listed:
		all.lengths = slices.Insert(all.lengths, at, length)
	case all.prefixes[length] == 0:
		all.lengths = slices.Delete(all.lengths, at, at+1)
	}
}

// publish adds an event to the buffer, and to the answers of its indexed watchers.
func (all *watchers) publish(e *lockfsm.Event) {
	all.buffer.add(e)
	var full []*watcher
	for _, length := range all.lengths {
		if length > len(e.Name) {
			break
		}
		for _, w := range all.byPrefix[e.Name[:length]] {
			if w.offer(all.buffer.end-1, e); len(w.found) > 0 {
				all.makeReady(w)
			}
			if w.isFull() {
				full = append(full, w)
			}
		}
	}
	for _, w := range full {
		all.unindex(w)
	}
}

// nextTurn returns from when on the pace allows for another answer.
func (all *watchers) nextTurn() time.Duration {
	return (all.chargedUntil - watchBurst + watchTick - 1).Truncate(watchTick)
}

// deadline returns when answerWatchers has something to do.
func (all *watchers) deadline(now time.Duration) (due time.Duration, found bool) {
	if len(all.byDue) > 0 {
		due, found = all.byDue[0].due, true
	}
	if turn := max(now, all.nextTurn()); len(all.ready) > 0 && (!found || turn < due) {
		return turn, true
	}
	return due, found
}

// answerWatchers serves watchers as far as their pace and the work of one Drain allow, and then those that are
// overdue.
func (s *Server) answerWatchers() {
	all := &s.watchers
	for left := drainItems; len(all.ready) > 0 && left > 0 && all.nextTurn() <= s.now; {
		w := all.ready[0]
		all.ready[0], all.ready, w.ready = nil, all.ready[1:], false
		if w.call != 0 {
			events := s.serveWatcher(w)
			left -= events + drainItems/64
			all.chargedUntil = max(all.chargedUntil, s.now) + answerCharge + time.Duration(events)*eventCharge
		}
	}
	for len(all.byDue) > 0 && (all.byDue[0].call == 0 || all.byDue[0].due <= s.now) {
		w := all.byDue[0]
		all.byDue[0], all.byDue = nil, all.byDue[1:]
		if w.call != 0 {
			s.answerOverdue(w)
		}
	}
}

// dismissWatchers refuses all watchers of a member that stops, so that they go on at another one.
func (s *Server) dismissWatchers() {
	for _, w := range s.watchers.all() {
		s.refuseWatcher(w, Stopping, "")
	}
}
