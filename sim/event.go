package sim

// kind is the kind of an event.
type kind uint8

const (
	peerMessage   kind = iota + 1 // an encoded raft.Envelope arrives at a member
	peerLost                      // a member learns that its messages to another member were lost
	callsArrive                   // encoded calls of a client arrive at a member
	repliesArrive                 // encoded replies arrive at a client
	peerClosed                    // a member learns that the connection from another member was closed
	linkBroken                    // one end learns that a client's connection has ended
	memberTimer                   // a member's deadline may have passed
	memberDrain                   // a member has waited long enough for more inputs
	diskDone                      // a member's disk has synced
	snapshotDone                  // a member's snapshot is encoded and saved
	memberStarts
	memberResumes
	clientTimer
	clientStarts
	clientResumes
	workerActs // a client's worker takes its next step
	resourceAsked
	resourceAnswers
	faultStrikes
	faultEnds
	leaderStruck
	voteWriteLosesPower
	clockFaultSteps // a clock fault changes the clock's rate, or ends
	voterKilled     // a follower that has promised a lease is killed
	scrubDue        // a member scrubs the next part of its disk
	hoarderActs
	bulkHolderActs
)

// event is something that happens at a place at an instant. The meaning of its fields depends on the kind. An event
// that is meant for one process carries its boot number, so that a later process at the same place ignores the event.
type event struct {
	kind              kind
	duplicate         bool // a duplicated call, which arrives whatever became of its connection
	late              bool // a call that arrives after its connection has ended, or a delayed resource call
	place             int32
	from              int32
	boot              uint32
	number            uint64
	bytes             []byte
	senderIncarnation uint64 // of the member that sent the bytes
}
