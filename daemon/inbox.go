package daemon

import (
	"sync"

	"lockd/internal/product/operation"
	"lockd/raft"
	"lockd/transport"
)

// maxInbox is how many events may wait before post blocks. Each item of a batch counts as one.
const maxInbox = 16 << 10

// inbox holds the events that the server has not been told yet.
type inbox struct {
	wake chan struct{} // signals that the inbox is not empty

	mutex  sync.Mutex
	room   sync.Cond
	events []event
	weight int // of the events
	// durable is the sequence of the newest durable record, and stands for all earlier ones. So the disk needs no room
	// in the inbox, and never waits for it. If it did, the disk and the loop could wait for each other.
	durable   uint64
	delivered uint64 // the value of durable that the server was told last
	closed    bool
}

// event is a server.Input, a transport.Call, a viewRequest or a queuesRequest.
type event any

func newInbox() *inbox {
	i := &inbox{wake: make(chan struct{}, 1)}
	i.room.L = &i.mutex
	return i
}

// post adds events, and blocks while the inbox is full. False: the inbox is closed, and nothing was added.
func (i *inbox) post(events ...event) bool {
	i.mutex.Lock()
	for i.weight >= maxInbox && !i.closed {
		i.room.Wait()
	}
	return i.add(events)
}

// postUrgent adds events without blocking, even to a full inbox. It is for the node's own goroutines, each of which has
// only a few events at a time, and for probes, which must get through when calls are held up. A probe waits for its
// answer, so that there is at most one such event for each open probe.
func (i *inbox) postUrgent(events ...event) bool {
	i.mutex.Lock()
	return i.add(events)
}

func (i *inbox) add(events []event) bool {
	defer i.mutex.Unlock()
	if i.closed {
		return false
	}
	i.events = append(i.events, events...)
	for _, e := range events {
		i.weight += weightOf(e)
	}
	i.signal()
	return true
}

func weightOf(e event) int {
	if call, is := e.(transport.Call); is {
		return operation.Of(call.Request).Weight()
	}
	return 1
}

// persisted records up to which record the disk is durable.
func (i *inbox) persisted(sequence uint64) {
	i.mutex.Lock()
	defer i.mutex.Unlock()
	i.durable = max(i.durable, sequence)
	i.signal()
}

func (i *inbox) signal() {
	select {
	case i.wake <- struct{}{}:
	default: // it is awake already
	}
}

// take empties the inbox. The slice that it is given becomes the inbox's own. False: the inbox is closed.
func (i *inbox) take(empty []event) ([]event, bool) {
	i.mutex.Lock()
	defer i.mutex.Unlock()
	taken := i.events
	i.events = empty[:0]
	if i.durable > i.delivered {
		i.delivered = i.durable
		taken = append(taken, raft.Persisted{Sequence: i.durable})
	}
	if i.weight >= maxInbox {
		i.room.Broadcast()
	}
	i.weight = 0
	return taken, !i.closed
}

// depth is the number of events that wait.
func (i *inbox) depth() int {
	i.mutex.Lock()
	defer i.mutex.Unlock()
	return len(i.events)
}

// close rejects all further events. Those in the inbox can still be taken.
func (i *inbox) close() {
	i.mutex.Lock()
	defer i.mutex.Unlock()
	i.closed = true
	i.room.Broadcast()
	i.signal()
}
