package lockmodel

import "lockd/lockfsm"

// Observer is told what happens while the model applies an entry. The simulator uses it to check each such moment
// against true time and against what the clients believe.
type Observer interface {
	Opened(lockfsm.SessionID)
	Renewed(lockfsm.SessionID)
	Expires(*Session) // called before the session ends
	Upgraded(to lockfsm.Version)

	Granted(*Holder)
	ReleasedByOther(*Holder) // the Release came from another session or from none; called before GrantEnds
	MinimumEnds(*Holder)     // a kept lock is about to pass on; called before GrantEnds
	GrantEnds(*Holder)
	Passed(from, to *Holder) // a waiter was granted the lock

	Reached(Situation)
}

// Situation is a case of the rules that tests want to have reached.
type Situation uint8

// The situations.
const (
	WaiterTimedOut      Situation = iota
	WaiterEnded                   // a session ends while it waits
	HolderExpired                 // a session expires while it holds a lock
	RenewalTooLate                // a session that has ended is renewed
	ExpiryOvertaken               // an Expire names a deadline that no longer holds
	AnswerRemembered              // a repeated command gets its first answer
	GrantTakenBack                // a Cancel or a Withdraw ends a grant
	CancelFirst                   // a Cancel comes before its Acquire
	StaleReleaseRefused           // a Release has an old token
	LockKept                      // a lock is kept for its minimum time
	EndedInSteps                  // clearing a session takes more than one entry
	RefusedCopyRefused            // a late copy of an Acquire that found its session full is refused
	Situations                    // the number of situations
)

// nobody observes nothing.
type nobody struct{}

func (nobody) Opened(lockfsm.SessionID)  {}
func (nobody) Renewed(lockfsm.SessionID) {}
func (nobody) Expires(*Session)          {}
func (nobody) Upgraded(lockfsm.Version)  {}
func (nobody) Granted(*Holder)           {}
func (nobody) ReleasedByOther(*Holder)   {}
func (nobody) MinimumEnds(*Holder)       {}
func (nobody) GrantEnds(*Holder)         {}
func (nobody) Passed(_, _ *Holder)       {}
func (nobody) Reached(Situation)         {}
