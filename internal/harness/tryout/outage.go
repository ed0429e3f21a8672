package tryout

import (
	"cmp"
	"context"
	"slices"
	"time"

	"lockd/internal/harness/driver"
	"lockd/internal/harness/trace"
)

func (r *run) breakServers(command string, holder, waiter, third *client) {
	if !r.queue(holder, waiter) {
		return
	}
	r.ifStuck = Answer{Question: recovery, Remark: notRecovered}
	exclusive := r.watchFault(command, holder, third)
	r.serveAll()
	for _, c := range r.clients {
		r.request(c)
		r.serveAll()
	}
	r.judge(recovery, true, "")
	if exclusive { // which would mean nothing if nobody could have been granted the lock
		r.find(Answer{Question: outage, Yes: 1, faults: []string{command}})
	}
	sleep(r.ctx, r.TTL) // sessions that have barely survived the fault may still end
	if r.answer(renewal).Word() == "yes" {
		r.renewAgain(holder, waiter)
	}
}

// renewAgain checks that the client whose renewals have met the fault still renews its next lock.
func (r *run) renewAgain(holder, waiter *client) {
	r.story = nil
	if r.request(holder); r.nextHolder() == nil {
		return
	}
	r.request(waiter)
	overtaken := r.grantedWithin(r.TTL*5/4) != nil
	early, believes := r.heldFor(holder) < r.margin(), r.believes(holder)
	if overtaken && (early || believes) {
		r.judge(outage, false, notExclusiveAgain)
	}
	if !early {
		r.judge(renewal, !overtaken && believes, notRenewedAgain)
	}
}

// demandAllFaults withdraws a yes for outage unless every fault command has had one, and the lock always came back.
func (r *run) demandAllFaults() {
	if r.answer(recovery).No > 0 {
		r.answer(outage).add(Answer{void: true, Remark: "The run has ended early, because the lock did not come back."})
	}
	for _, command := range r.Faults {
		if a := r.answer(outage); !slices.Contains(a.faults, command) {
			a.add(Answer{void: true, Remark: cmp.Or(a.Remark, "There is no result for --fault "+command)})
		}
	}
}

// watchFault runs a fault command, and waits for a second grant until a TTL after its end.
func (r *run) watchFault(command string, holder, third *client) (exclusive bool) {
	began := r.Log.Now()
	running, awaitEnd := r.startFault(command)
	overtaken := r.granted(running) != nil
	if !overtaken {
		r.request(third) // the waiter may be backing off, or sit on a dead connection
		overtaken = r.grantedWithin(r.TTL) != nil
	}
	if overtaken && r.Log.Now()-began < r.margin() {
		r.judge(outage, false, forgotten)
		awaitEnd()
		return false
	}
	withinTTL := overtaken && r.heldFor(holder) < r.TTL*9/10
	holder.Send(driver.Held)
	took := awaitEnd() // the answer may need the servers
	switch believes := r.tell(holder, r.receive(holder, driver.Held)); {
	case believes && withinTTL:
		r.judge(outage, false, forgotten)
	case believes && overtaken:
		r.judge(outage, false, unnoticedExpiry)
	case !believes && !overtaken:
		r.remark(outage, "After the fault, nobody had the lock. Either the servers were not back yet, or the holder's "+
			"check failed on an old connection and needs a retry.")
	case !believes && (withinTTL || took > r.TTL/4):
		r.remark(outage, "The holder lost the lock and knew it, but its lease may have been over. To see whether the "+
			"servers forget a lock, use --ttl %v.", max(4*took, 2*r.TTL).Truncate(time.Second)+time.Second)
	default:
		return true
	}
	return false
}

func (r *run) startFault(command string) (running context.Context, awaitEnd func() (took time.Duration)) {
	r.say(trace.Fault, "the fault begins: %s", trace.Shorten(command, 80))
	span := r.Log.BeginSpan(trace.Span{Kind: trace.FaultSpan, Label: command})
	running, returned := context.WithCancel(r.ctx)
	ended := make(chan time.Duration)
	r.Progress("waiting for the command of --fault")
	go func() {
		if r.faultError = r.System.runFault(command); r.faultError != nil {
			r.abort(r.faultError)
		}
		returned()
		ended <- r.Log.Now()
	}()
	return running, func() time.Duration {
		span.To = <-ended
		r.Progress("the servers recover")
		return span.To - span.From
	}
}
