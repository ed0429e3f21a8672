package tryout

import (
	"slices"

	"lockd/internal/harness/report"
)

// Question is one property of a lock. The good answer is yes.
type Question struct {
	Name, Text string
	fails      string // completes "It fails when"
	// If the oracle blames this question's faults, these explain two holders and a client that hangs.
	twoHolders, stuck string
}

// The names are promised, because --require takes them.
var (
	exclusion = &Question{Name: "exclusion", Text: "Is there one holder at a time, without faults?",
		fails: "clients compete", twoHolders: notExclusive}
	renewal = &Question{Name: "renewal", Text: "Does a running holder keep the lock beyond its TTL?",
		fails: "work takes longer than the TTL"}
	handover = &Question{Name: "handover", Text: "Does a waiter get the lock after an unlock?", fails: "clients wait for it"}
	crash    = &Question{Name: "crash", Text: "Does the lock pass to one client after another is killed?",
		fails: "a client crashes", twoHolders: racedForStaleLock, stuck: noExpiry}
	pause = &Question{Name: "pause", Text: "Does a paused client know that it has lost the lock?",
		fails: "a client pauses", twoHolders: racedInPause}
	lateUnlock = &Question{Name: "late-unlock", Text: "Does a late unlock leave the next holder alone?", fails: "an unlock comes late"}
	network    = &Question{Name: "network", Text: "Does the lock work when messages are late or lost?",
		fails: "messages are late or lost", twoHolders: trustsMessages, stuck: lostWithMessage}
	unguarded = &Question{Name: "unguarded", Text: "Does a resource that checks nothing keep every update?"}
	tokens    = &Question{Name: "tokens", Text: "Are there fencing tokens, and do they always rise?", fails: "a resource relies on its tokens"}
	fencing   = &Question{Name: "fencing", Text: "Does a resource that checks them refuse every late write?"}
	outage    = &Question{Name: "outage", Text: "Is there one holder at a time when the servers fail?", fails: "its servers fail"}
	recovery  = &Question{Name: "recovery", Text: "Does the lock come back after the servers' fault?", fails: "its servers come back"}
)

// Questions are in the order of a report.
var Questions = []*Question{exclusion, renewal, handover, crash, pause, lateUnlock, network, unguarded, tokens, fencing, outage, recovery}

// Answer is what a run has seen of a question.
type Answer struct {
	*Question
	Yes, No int  // how often
	Unsafe  bool // a no means more than that a client was not served
	// Remark explains the first no, or the first unsafe one. Without one, it may say what could not be tested.
	Remark   string
	Evidence []report.Line // of that no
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

// IsInherent reports whether the answer is a no that every lock with a lease gets.
func (a Answer) IsInherent() bool { return a.Question == unguarded && a.No > 0 }

func (a *Answer) add(seen Answer) {
	if seen.Remark != "" && (a.No == 0 || seen.Unsafe && !a.Unsafe) {
		a.Remark, a.Evidence = seen.Remark, seen.Evidence
	}
	a.Yes, a.No, a.Unsafe, a.faults = a.Yes+seen.Yes, a.No+seen.No, a.Unsafe || seen.Unsafe, append(a.faults, seen.faults...)
	if a.void = a.void || seen.void; a.void {
		a.Yes = 0
	}
}

// Answers has one Answer for each of the Questions.
type Answers []Answer

func newAnswers() (all Answers) {
	for _, q := range Questions {
		all = append(all, Answer{Question: q})
	}
	return all
}

func (all Answers) of(q *Question) *Answer { return &all[slices.Index(Questions, q)] }

func (all Answers) add(found ...Answer) {
	for _, seen := range found {
		all.of(seen.Question).add(seen)
	}
}

// What each no means, and what to do about it.
const (
	notExclusive = "A second client got the lock long before the first one's TTL was over. If that nearly always happens, " +
		"the lock is local to a process, or all processes use one owner ID. Otherwise checking and taking it are not " +
		"one atomic step, an unlock lets in both a waiter and a newcomer, or its lease is far shorter than --ttl."
	unnoticedExpiry = "The lock passed on, and its running holder did not notice. A holder must count its lease on its " +
		"own clock, from the sending of the last renewal that succeeded, and stop when that time is over."
	notRenewed = "A running holder lost the lock, so its lease is not renewed, or too late. Renew it in the background, " +
		"or keep all work far shorter than the TTL."
	notRenewedAgain = "This client held the lock during the servers' fault, and no longer renews its leases. An error " +
		"must not end the thread or the timer that renews."
	lostOnArrival = "After a long wait, a client lost the lock as soon as it was granted. Count the lease from the " +
		"attempt that succeeded, and not from the first one."
	lostEarly = "A holder said that it had lost the lock long before its TTL was over, without a fault and without another " +
		"holder. Check that no timer or renewal of an earlier grant acts on the next one."
	notJudged     = "A fault can't be blamed for anything while the lock has two holders without one."
	notHandedOver = "A client hangs, although nobody should hold the lock. Check that an unlock releases it, that " +
		"the unlock of a lost lock is not retried for ever, and that waiters can't miss their wakeup."
	notReleased = "After each unlock, the lock stayed taken for more than half its TTL. It seems that an unlock releases " +
		"nothing, and that the lease runs out instead."
	noExpiry = "A client that died blocks the lock. Give the lock, and each place in its queue, an expiry that a living " +
		"client renews. If they have one, set --ttl to it, and check that waiters don't extend it."
	unnoticedPause = "After a pause, as by garbage collection or a VM migration, the client works beside the next holder. " +
		"It should compare the end of its lease with the clock at each check, and not wait for a timer. Even then a " +
		"pause may come just after the check, so the resource must check a fencing token."
	resumedGrant = "After a pause, the client says that it still holds the lock, although another has had it meanwhile. A " +
		"renewal that finds the lock gone must not take it again."
	racedInPause = "While clients were paused, two held the lock. If a pause outlasted the lease, the client should " +
		"compare its end with the clock at each check. Otherwise taking or releasing the lock is not one atomic step."
	releasedByName = "A former holder has released the lock of the next one. Store a unique ID with each grant, and " +
		"compare it and delete the lock in one atomic step."
	racedForStaleLock = "After a client's death, two clients took the lock. Finding a lock stale and replacing it must be " +
		"one atomic step, or the slower waiter removes the lock of the faster one."
	trustsMessages = "A late or lost message gave the lock two holders, or took it from a healthy one. Each request must " +
		"check the owner and change the lock in one atomic step. A client must count its lease from the sending of a " +
		"request, and stop when that time is over, also while it waits for an answer."
	lostWithMessage = "A client hangs after a message was late or lost. A request may have taken effect although it " +
		"failed, so its retry must recognise its own lock or place in the queue. An unlock must stop the renewals even if " +
		"it fails, and a waiter must look at the lock again after it has subscribed."
	bypassed = "Situations were left out, because the driver's lock did not go through its proxies. Its command or " +
		"environment must have each address exactly as --proxy has it, and the library must not learn others from the servers."
	outranked = "A client says that it holds the lock, although a token at least as high as its own has been granted. " +
		"Either it has missed the end of its lease, or tokens are not drawn in the same atomic step as the grant."
	lostUpdate = "As with every lease, lockd's too, only a fencing token or a version protects the resource."
	noTokens   = "The driver reports no tokens. If the service has a number that rises with each grant, such as a " +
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
