package main

import (
	"context"
	"slices"
	"sync"
	"time"
)

// event is something that a copy did, or that was done to it or to the service.
type event struct {
	at    time.Time
	copy  string
	kind  string
	token string
}

// What is done to a copy, or to the service.
const (
	told      = "told" // to exit, by SIGTERM
	killed    = "killed"
	stopped   = "stopped" // by SIGSTOP, as a long pause
	continued = "continued"
	away      = "away"
	back      = "back"
)

// record has the events of a trial, in the order in which they happened.
type record struct {
	mutex   sync.Mutex
	events  []event
	changed chan struct{} // closed when there is another event
}

func newRecord() *record { return &record{changed: make(chan struct{})} }

func (r *record) add(e event) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.events = append(r.events, e)
	close(r.changed)
	r.changed = make(chan struct{})
}

// length is the number of events so far.
func (r *record) length() int {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	return len(r.events)
}

func (r *record) all() []event {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	return slices.Clone(r.events)
}

// await waits for an event after the first ones, and reports whether it came before ctx ended.
func (r *record) await(ctx context.Context, first int, match func(event) bool) (event, bool) {
	for {
		r.mutex.Lock()
		seen, changed := r.events, r.changed
		r.mutex.Unlock()
		for ; first < len(seen); first++ {
			if match(seen[first]) {
				return seen[first], true
			}
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return event{}, false
		}
	}
}
