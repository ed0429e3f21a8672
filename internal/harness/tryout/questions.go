package tryout

import "lockd/internal/harness/report"

// Question is one property of a lock. The good answer is yes.
type Question struct {
	Name, Text string
	Liveness   bool // a no means that a client was not served
}

// The names are promised, because --require takes them.
var (
	exclusion  = &Question{Name: "exclusion", Text: "Is there one holder at a time, without faults?"}
	renewal    = &Question{Name: "renewal", Text: "Does a running holder keep the lock beyond its TTL?"}
	handover   = &Question{Name: "handover", Text: "Does a waiter get the lock after an unlock?", Liveness: true}
	crash      = &Question{Name: "crash", Text: "Does the lock come back after a client is killed?", Liveness: true}
	pause      = &Question{Name: "pause", Text: "Does a paused client know that it has lost the lock?"}
	lateUnlock = &Question{Name: "late-unlock", Text: "Does a late unlock leave the next holder alone?"}
	unguarded  = &Question{Name: "unguarded", Text: "Does a resource that checks nothing keep every update?"}
	tokens     = &Question{Name: "tokens", Text: "Are there fencing tokens, and do they always rise?"}
	fencing    = &Question{Name: "fencing", Text: "Does a resource that checks them refuse every late write?"}
	outage     = &Question{Name: "outage", Text: "Is there one holder at a time when the servers fail?"}
	recovery   = &Question{Name: "recovery", Text: "Does the lock come back after the servers' fault?", Liveness: true}
)

// Questions are in the order of a report.
var Questions = []*Question{exclusion, renewal, handover, crash, pause, lateUnlock, unguarded, tokens, fencing, outage, recovery}

// Answer is what a run has seen of a question.
type Answer struct {
	*Question
	Yes, No int // how often
	// Remark explains the first no. Without one, it says what could not be tested, if anything.
	Remark   string
	Evidence []report.Line // of the first no
	void     bool          // no yes counts, because the run was too short or too gentle for this lock
	faults   []string      // the commands that have had a yes
}

// Word returns "yes", "no" or "not tested".
func (a Answer) Word() string {
	switch {
	case a.No > 0:
		return "no"
	case a.Yes > 0:
		return "yes"
	}
	return "not tested"
}

func (a *Answer) add(seen Answer) {
	if a.No == 0 && seen.Remark != "" {
		a.Remark, a.Evidence = seen.Remark, seen.Evidence
	}
	a.Yes, a.No, a.faults = a.Yes+seen.Yes, a.No+seen.No, append(a.faults, seen.faults...)
	if a.void = a.void || seen.void; a.void {
		a.Yes = 0
	}
}

// What each no means, and what to do about it.
const (
	notExclusive = "A second client got the lock long before the first one's TTL was over. If that nearly always happens, " +
		"the lock is local to a process, or all processes use one owner ID. Otherwise checking and taking it are not " +
		"one atomic step, or its lease is far shorter than --ttl."
	unnoticedExpiry = "The lock passed on, and its running holder did not notice. A holder must count its lease on its " +
		"own clock, from the sending of the last renewal that succeeded, and stop when that time is over."
	notRenewed = "A running holder lost the lock, so its lease is not renewed, or too late. Renew it in the background, " +
		"or keep all work far shorter than the TTL."
	notRenewedAgain = "This client held the lock during the servers' fault, and no longer renews its leases. An error " +
		"must not end the thread or the timer that renews."
	lostOnArrival = "After a long wait, a client lost the lock as soon as it was granted. Count the lease from the " +
		"attempt that succeeded, and not from the first one."
	notHandedOver = "A client hangs, although nobody should hold the lock. Check that an unlock releases it, that " +
		"the unlock of a lost lock is not retried for ever, and that waiters can't miss their wakeup."
	notReleased = "After each unlock, the lock stayed taken for more than half its TTL. It seems that an unlock releases " +
		"nothing, and that the lease runs out instead."
	noExpiry = "A client that died blocks the lock. Give the lock, and each place in its queue, an expiry that a living " +
		"client renews. If they have one, set --ttl to it, and check that waiters don't extend it."
	unnoticedPause = "After a pause, as by garbage collection or a VM migration, the client works beside the next holder. " +
		"It should compare the end of its lease with the clock at each check, and not wait for a timer. Even then a " +
		"pause may come just after the check, so the resource must check a fencing token."
	releasedByName = "A former holder has released the lock of the next one. Store a unique ID with each grant, and " +
		"compare it and delete the lock in one atomic step."
	lostUpdate = "An update was lost. That can happen with every lock that can be taken from a living holder, lockd's " +
		"too. Only the resource can prevent it, by checking a fencing token or a version: see docs/use/fencing.md."
	noTokens = "The driver reports no tokens. If the service has a number that rises with each grant, such as a " +
		"revision, report that. Otherwise make each write conditional on the version that was read."
	fallingToken = "A token was not above all earlier ones, so a resource would refuse a current holder, or admit a former " +
		"one. Draw tokens in the same atomic step as the grant, from one counter that survives restarts."
	admittedLate = "The late write passed the check, because the next holder's token was not higher."
	forgotten    = "The lock was granted twice within its TTL: the servers forgot the holder, or ended the lock with its " +
		"connection. Make grants durable before they are acknowledged, or keep a restarted server down for a TTL, or " +
		"let the resource refuse the former holder."
	notExclusiveAgain = "After the servers were back, two clients held the lock. Check that an error does not make a " +
		"client fall back to a local lock, or stop its renewals."
	notRecovered = "A client hangs after the fault. Check that the command of --fault leaves the servers running, and " +
		"that clients time out and reconnect."
)
