package lockfsm_test

import "lockd/lockfsm"

// growth is what the machine has said before a command.
type growth struct {
	before, most int64
	needsMemory  bool
}

// expectGrowth checks that a server would refuse a command for lack of memory only if the model allows that.
func (d *drill) expectGrowth(command lockfsm.Command) growth {
	if command == nil {
		return growth{before: d.machine.Bytes()}
	}
	g := growth{before: d.machine.Bytes(), most: d.machine.Growth(command), needsMemory: d.NeedsMemory(command)}
	bare, _, _ := lockfsm.Unwrap(command)
	acquire, _ := bare.(lockfsm.Acquire)
	mayFree := acquire.Acknowledged != 0
	if g.most < 0 || g.most > 0 && !g.needsMemory || g.most == 0 && g.needsMemory && !mayFree {
		d.fail("the Growth of %T%+v is %d; it needs memory: %v", command, command, g.most, g.needsMemory)
	}
	return g
}

// checkGrowth checks that the state has grown by no more than was announced, and by that much in the worst case: an
// Acquire with a minimum time that waits, and whose answer is stored.
func (d *drill) checkGrowth(g growth) {
	grown := max(0, d.machine.Bytes()-g.before)
	_, opens := d.bareCommand().(lockfsm.Open)
	acquire, acquires := d.bareCommand().(lockfsm.Acquire)
	result := d.applied.Result
	worst := acquire.Sequence != 0 && acquire.AtLeast > 0 && result.Status == lockfsm.Waiting && result.Revision == d.Revision && d.applied.Work == 0
	if (opens || acquires || g.needsMemory) && grown > g.most || worst && grown != g.most {
		d.fail("the state has grown by %d bytes, and Growth has said %d", grown, g.most)
	}
}

// fillQueue lets one session queue for a lock until the queue is full. The model is too slow for that many waiters, so
// this ends the drill.
func (d *drill) fillQueue() {
	d.apply(0, lockfsm.Open{TTL: lockfsm.MinTTL})
	acquire := lockfsm.Acquire{Request: lockfsm.Request{Session: d.applied.Result.Session}, Name: "a", Wait: lockfsm.Forever}
	d.apply(0, acquire)
	m, data := d.machine, d.encode(acquire)
	for range lockfsm.MaxWaiters + 1 {
		d.must("Apply", m.Apply(m.Revision()+1, m.Time(), data, &d.applied))
	}
	refusal := lockfsm.Result{Status: lockfsm.TooManyWaiters, Session: acquire.Session, Current: d.Last, Last: d.Last, Revision: m.Revision()}
	d.same("the answer at a full queue", d.applied.Result, refusal)
	d.same("the length of a full queue", m.Lock(acquire.Name).Waiters, lockfsm.MaxWaiters)
	d.must("Check", m.Check())
	d.reached.statuses[refusal.Status]++
}
