package trials

import (
	"time"

	"lockd/internal/harness/driver"
)

// closeTime is how long a client may take to close, or a process to exit, on a machine that is fast enough.
const closeTime = 2 * time.Second

func (r *ruleRun) closeWithWaiters() {
	r.queue(5, driver.Call{})
	began := monotonic()
	r.tell(driver.Close)
	r.should(monotonic()-began < closeTime+r.soon(), "closing took %v", monotonic()-began)
	for _, o := range r.allOutcomes(r.soon()) {
		r.must(o.Error != "", "%v", o)
	}
	r.leftTheQueue()
}

func (r *ruleRun) exitWithWaiters() {
	r.queue(6, driver.Call{TTL: r.ttl})
	r.driver.EndInput()
	r.should(!sleepUnless(r.driver.Ended(), closeTime+r.soon()), "the process did not exit")
	r.passOn(r.ttl * 7 / 4)
}

func (r *ruleRun) stuckLoop() {
	const count = 6
	stuck := r.ttl * 9 / 4
	held := r.ask(driver.Lock(r.otherName(1), r.ttl, true))
	r.need(held.Token != 0, "the client did not get a free lock (error %q)", held.Error)
	r.queue(count, driver.Call{TTL: r.ttl})
	r.driver.Send(driver.Use(stuck))
	sleep(r.ctx, r.ttl/10) // the driver reads the request
	r.passOn(r.ttl * 7 / 4)
	kept := r.receive(driver.Use(stuck)).IsHeld() && r.holder(r.otherName(1)).Token == held.Token
	r.should(kept, "it lost a lock that a caller had received")

	queued := r.hasWaiters(count, r.ttl)
	for _, o := range r.collect() {
		r.need(o.Took() > stuck, "%v, before the loop was blocked", o)
		r.must(!o.Granted(), "%v, although another client holds it", o)
		r.should(false, "%v", o)
	}
	r.should(queued, "the callers did not queue again")
	r.release()
	r.allServed(r.ttl)
	r.inOrder()
}
