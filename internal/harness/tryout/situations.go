package tryout

import (
	"fmt"
	"time"

	"lockd/internal/harness/driver"
	"lockd/internal/harness/trace"
)

// situation begins with a free lock and idle clients. It may leave holders and waiters behind.
type situation struct {
	name string
	play func(holder, waiter, third *client)
}

// drawRound puts the servers' faults last, because the servers may not recover.
func (r *run) drawRound() []situation {
	round := []situation{
		{"all clients ask at once", r.contend},
		{"a holder works for longer than its TTL", r.holdLong},
		{"a holder is paused", r.pauseHolder},
		{"a holder is paused", r.pauseHolder},
		{"a waiter is paused", r.pauseWaiter},
		{"a holder is killed", r.killHolder},
		{"a waiter is killed", r.killWaiter},
	}
	shuffle(r.draws, round)
	for _, command := range r.Faults {
		round = append(round, situation{"the servers fail", func(a, b, c *client) { r.breakServers(command, a, b, c) }})
	}
	return round
}

// introduce starts new drivers, and lets each use the lock alone. What goes wrong here is a mistake of the driver.
func (r *run) introduce() {
	r.killAll()
	for _, c := range r.clients {
		if r.start(c); r.ctx.Err() != nil {
			return
		}
		r.request(c)
		if r.nextHolder() == nil {
			return
		}
		r.expect(c, driver.Held, true, "just after a grant")
		r.expect(c, driver.Use(r.workTime()), true, "just after a grant")
		r.endWork(c)
		r.expect(c, driver.Unlock, false, "just after a grant")
		r.expect(c, driver.Held, false, `after "unlock"`)
	}
}

// workTime is how long a driver is kept busy.
func (r *run) workTime() time.Duration { return min(r.TTL/10, 300*time.Millisecond) }

// longTime outlasts a lease, also in a service that ends them late.
func (r *run) longTime() time.Duration { return r.TTL * 5 / 2 }

// margin is a time within which no healthy lease ends. It is less than the TTL, because a grant may belong to a session
// whose last renewal was a while ago.
func (r *run) margin() time.Duration { return r.TTL / 2 }

// queue gives one client the lock, and lets the other wait for a drawn time. It reports whether that has worked.
func (r *run) queue(holder, waiter *client) bool {
	work := r.draws.Between(r.TTL/10, r.TTL/3)
	r.request(holder)
	if r.nextHolder() == nil {
		return false
	}
	r.request(waiter)
	return r.keeps(holder, work)
}

// keeps lets a holder work without faults while others wait, and reports whether it still has the lock.
func (r *run) keeps(holder *client, work time.Duration) bool {
	rival := r.grantedWithin(work)
	believes := r.believes(holder)
	if rival == nil && !believes {
		rival = r.grantedWithin(r.TTL / 10) // its grant may be on its way
	}
	if rival != nil && rival.holding.From-holder.holding.From < r.margin() {
		r.judge(exclusion, false, notExclusive)
		return false
	}
	r.judge(exclusion, rival == nil || !believes, unnoticedExpiry)
	if rival != nil || !believes {
		r.judge(renewal, false, notRenewed)
		return false
	}
	return r.ctx.Err() == nil
}

func (r *run) contend(last, _, _ *client) {
	prompt := false // whether any grant has followed an unlock before a lease could have expired
	next := func() *client {
		began, holder := r.Log.Now(), r.nextHolder()
		prompt = prompt || r.Log.Now()-began < r.margin()
		return holder
	}
	for end := r.Log.Now() + r.TTL; r.Log.Now() < end && r.ctx.Err() == nil; r.serveAll() {
		r.story = nil
		for _, c := range r.clients {
			r.request(c)
		}
		for holder := r.nextHolder(); holder != nil && r.waiter() != nil; {
			if !r.keeps(holder, 20*time.Millisecond) {
				return
			}
			r.unlock(holder)
			holder = next()
		}
	}
	r.request(last) // waiters may poll slowly, but a new request tries at once
	next()
	r.judge(handover, prompt, notReleased)
}

func (r *run) holdLong(holder, waiter, _ *client) {
	if r.queue(holder, waiter) && r.keeps(holder, r.longTime()) {
		r.judge(renewal, true, "")
	}
}

// pauseHolder pauses a holder between its check and its write, until the next holder has written. It is paused in the
// middle of its work, because an idle event loop would run the library's timers before anything else.
func (r *run) pauseHolder(holder, waiter, third *client) {
	if !r.queue(holder, waiter) {
		return
	}
	began, use := r.Log.Now(), driver.Use(r.workTime())
	holder.Send(use)
	sleep(r.ctx, r.workTime()/3)
	resume, limit := r.pause(holder), r.longTime()
	interrupted := r.Log.Now()-began < r.workTime()*2/3
	if r.grantedWithin(limit) == nil {
		resume()
		r.receive(holder, use)
		r.judge(unguarded, true, "")
		r.remark(pause, "A holder kept the lock through a pause of %v, so one that hangs blocks all others. If the lock "+
			"has a longer lease, set --ttl to it.", limit)
		return
	}
	r.write(waiter)
	resume()
	r.write(holder)
	if a := r.receive(holder, use); interrupted { // otherwise it may have answered before the pause
		r.judge(pause, !r.tell(holder, a), unnoticedPause)
	}
	r.unlockLate(holder, waiter, third)
}

func (r *run) unlockLate(former, holder, third *client) {
	if !r.believes(holder) {
		if r.heldFor(holder) < r.margin() {
			r.judge(renewal, false, lostOnArrival)
		}
		r.remark(lateUnlock, "The next holder had lost the lock before the late unlock.")
		return
	}
	r.unlock(former)
	r.request(third)
	kept := r.grantedWithin(r.TTL/4) == nil && r.believes(holder)
	if kept || r.heldFor(holder) < r.margin() {
		r.judge(lateUnlock, kept, releasedByName)
	} else {
		r.remark(lateUnlock, "The next holder lost the lock, but so late that its lease may have been over. Use a longer --ttl.")
	}
}

// pauseWaiter lets a waiter's turn come and go while it is paused. It may then report that grant, but not believe it.
func (r *run) pauseWaiter(holder, waiter, third *client) {
	if !r.queue(holder, waiter) {
		return
	}
	resume := r.pause(waiter)
	r.unlock(holder)
	sleep(r.ctx, r.TTL*11/10)
	r.request(third)
	overtaken := r.grantedWithin(r.TTL*3/2) == third
	resume()
	if overtaken && r.grantedWithin(r.TTL/4) != nil {
		r.judge(pause, !r.believes(waiter) || !r.believes(third), unnoticedPause)
	}
}

func (r *run) killHolder(holder, waiter, _ *client) {
	if !r.queue(holder, waiter) {
		return
	}
	if lease := r.crash(holder); lease > r.longTime() {
		remark := fmt.Sprintf("If the lock has a lease, it lasts %v or more. Set --ttl to it.", lease.Round(time.Second))
		// This also counts if the lock has not come back, which has aborted the situation.
		r.found = append(r.found, Answer{Question: renewal, Remark: remark, void: true}, Answer{Question: unguarded, void: true})
	}
}

func (r *run) killWaiter(holder, waiter, third *client) {
	if r.queue(holder, waiter) {
		r.request(third)
		r.crash(waiter)
	}
}

// crash restarts the victim only after the others were served, because a new process might clean up after the old one.
func (r *run) crash(victim *client) (blocked time.Duration) {
	r.ifStuck = Answer{Question: crash, Remark: noExpiry}
	r.kill(victim)
	r.say(trace.Fault, "%s is killed", victim.place)
	began := r.Log.Now()
	r.serveAll()
	blocked = r.Log.Now() - began
	r.judge(crash, true, "")
	r.start(victim)
	return blocked
}
