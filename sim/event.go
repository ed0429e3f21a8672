package sim

import "lockd/sim/internal/environment"

// These are the kinds of events beside those of package environment. Their numbers enter the hash of a run. A number
// that is used twice does not compile, because world.handle has a case for each kind.
const (
	memberTimer  environment.Kind = iota + 7 // a member's deadline may have passed
	memberDrain                              // a member has waited long enough for more inputs
	diskDone                                 // a member's fsync has returned
	snapshotDone                             // a member's snapshot is encoded and saved
	memberStarts
	memberResumes
	clientTimer
	clientStarts
	clientResumes
	workerActs // a client's worker takes its next step
	resourceAsked
	resourceAnswers
	faultStrikes
	_ // environment.PartitionSteps
	leaderStruck
	voteWriteLosesPower
	_           // environment.ClockFaultSteps
	voterKilled // a follower that has promised a lease is killed
	scrubDue    // a member scrubs the next part of its disk
	hoarderActs
	bulkHolderActs
)
