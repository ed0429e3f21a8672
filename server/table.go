package server

import (
	"cmp"
	"maps"
	"slices"

	"lockd/lockfsm"
	"lockd/raft"
)

// table holds the calls that wait for consensus. Each is in exactly one of proposed, waiting, reading and closing.
type table struct {
	// proposed are commands that are in the log and not applied yet, in the order of their entries.
	proposed []proposal
	// waiting are the Acquires in queues, by place. A repeated Acquire waits beside the first one.
	waiting map[lockfsm.Place][]waiter
	// reading are queries that wait for a confirmed read. Zero: the caller has hung up. Such a query still counts as a
	// call in flight, because consensus still holds its read. Otherwise callers that hang up and call again could
	// exceed the bound.
	reading map[CallID]Call
	// closing are the answers of Close calls whose sessions are not cleared yet.
	closing map[CallID]lockfsm.Result

	// placeOf finds a proposed call by the index of its entry, and a waiting one by its place. A place is the index of
	// an entry that was applied, so the two can't be confused.
	placeOf map[CallID]lockfsm.Place
	// pages counts the queries in reading that ask for a page of a listing.
	pages int
	// blocking counts the Acquires that may wait for their lock, perhaps for ever.
	blocking int
	// growth bounds what the proposed commands add to the lock machine's bytes.
	growth int64
	// bytes is the size in the log of the commands that are proposed for clients, without renewals.
	bytes int
}

// proposal is a log entry that calls wait for.
type proposal struct {
	index raft.Index
	call  CallID // zero: the node proposed the entry for itself, or the caller has hung up
	// abandoned says that the caller of an Acquire without a sequence number has hung up. What it gets is withdrawn.
	abandoned bool
	growth    int64
	bytes     int
	command   lockfsm.Command // of a client, except for a Renew; or the Withdraw of a wait that was to be resumed
	renewals  []renewal       // of a Renew
	by        asker
	hold      *holdCall // whose Acquire this is
}

// waiter is a call that waits for a lock.
type waiter struct {
	call    CallID
	acquire lockfsm.Acquire
}

func newTable() table {
	return table{
		waiting: map[lockfsm.Place][]waiter{},
		reading: map[CallID]Call{},
		closing: map[CallID]lockfsm.Result{},
		placeOf: map[CallID]lockfsm.Place{},
	}
}

// size is the number of calls in flight.
func (t *table) size() int { return len(t.placeOf) + len(t.reading) + len(t.closing) }

// check panics if a counter contradicts the calls. A wrong one would refuse calls for ever, or admit too many.
func (t *table) check() {
	counted := len(t.waiting) <= t.blocking && t.blocking <= len(t.placeOf) && 0 <= t.pages && t.pages <= len(t.reading)
	if !counted || t.bytes < 0 || t.growth < 0 || len(t.proposed) == 0 && (t.growth != 0 || t.bytes != 0) {
		panic("server: the counters of the calls in flight are wrong")
	}
}

// addProposal files calls under the entry that they wait for.
func (t *table) addProposal(p proposal) {
	t.proposed = append(t.proposed, p)
	t.growth += p.growth
	t.bytes += p.bytes
	if p.call != 0 {
		t.placeOf[p.call] = lockfsm.Place(p.index)
		t.blocking += blockingCount(p.command)
	}
	for _, r := range p.renewals {
		t.placeOf[r.call] = lockfsm.Place(p.index)
	}
}

// blockingCount is one for a command that may wait for a lock, and zero for all others.
func blockingCount(command lockfsm.Command) int {
	if acquire, is := command.(lockfsm.Acquire); is && mayWait(acquire) {
		return 1
	}
	return 0
}

// takeProposal removes the proposal at an index. It must be the first one.
func (t *table) takeProposal(index raft.Index) (proposal, bool) {
	if len(t.proposed) == 0 || t.proposed[0].index > index {
		return proposal{}, false
	}
	if t.proposed[0].index < index {
		panic("server: an entry that calls wait for was passed over")
	}
	p := t.proposed[0]
	t.proposed[0] = proposal{}
	t.proposed = t.proposed[1:]
	t.growth -= p.growth
	t.bytes -= p.bytes
	if p.call != 0 {
		delete(t.placeOf, p.call)
		t.blocking -= blockingCount(p.command)
	}
	for _, r := range p.renewals {
		delete(t.placeOf, r.call)
	}
	return p, true
}

// addWaiter files a call under a place in a queue.
func (t *table) addWaiter(place lockfsm.Place, w waiter) {
	t.waiting[place] = append(t.waiting[place], w)
	t.placeOf[w.call] = place
	t.blocking++
}

// takeWaiters removes the calls that wait at a place.
func (t *table) takeWaiters(place lockfsm.Place) []waiter {
	settled := t.waiting[place]
	delete(t.waiting, place)
	t.blocking -= len(settled)
	for _, w := range settled {
		delete(t.placeOf, w.call)
	}
	return settled
}

// takeQuery removes a query, and returns it. Its request is nil if the caller has hung up.
func (t *table) takeQuery(id CallID) Call {
	call := t.reading[id]
	t.pages -= pageCount(call.Request)
	delete(t.reading, id)
	return call
}

// places are the places at which calls wait, in order.
func (t *table) places() []lockfsm.Place { return slices.Sorted(maps.Keys(t.waiting)) }

// hangup removes a call, and returns the Acquire that has to be withdrawn, if any.
func (t *table) hangup(id CallID) (abandoned lockfsm.Withdraw, found bool) {
	if call, reading := t.reading[id]; reading {
		t.pages -= pageCount(call.Request)
		t.reading[id] = Call{}
		return abandoned, false
	}
	delete(t.closing, id)
	place, known := t.placeOf[id]
	delete(t.placeOf, id)
	if !known {
		return abandoned, false
	}
	if p := t.proposalAt(raft.Index(place)); p != nil {
		t.detach(p, id)
		return abandoned, false
	}
	at := slices.IndexFunc(t.waiting[place], func(w waiter) bool { return w.call == id })
	gone := t.waiting[place][at].acquire
	t.blocking--
	t.waiting[place] = slices.Delete(t.waiting[place], at, at+1)
	if len(t.waiting[place]) == 0 {
		delete(t.waiting, place)
	}
	return lockfsm.Withdraw{Name: gone.Name, Place: place}, gone.Sequence == 0
}

// proposalAt returns the proposal with that index, or nil.
func (t *table) proposalAt(index raft.Index) *proposal {
	at, found := slices.BinarySearchFunc(t.proposed, index, func(p proposal, index raft.Index) int { return cmp.Compare(p.index, index) })
	if !found {
		return nil
	}
	return &t.proposed[at]
}

// detach removes the caller from a command that is not applied yet.
func (t *table) detach(p *proposal, id CallID) {
	if p.call != id {
		p.renewals[slices.IndexFunc(p.renewals, func(r renewal) bool { return r.call == id })].call = 0
		return
	}
	p.call = 0
	t.blocking -= blockingCount(p.command)
	acquire, is := p.command.(lockfsm.Acquire)
	p.abandoned = is && acquire.Sequence == 0
}
