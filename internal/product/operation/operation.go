// Package operation tells the traits of a request: how a member executes it, whether it may wait, and whether it is
// safe to retry. The transports, the relay and the server all ask here, so that each trait is decided in one place.
//
// That place is the table in server/operations.go, which defines each operation when the program starts. The table
// can't be in this package, because the types of the requests belong to package server, which needs their traits too.
package operation

import (
	"fmt"
	"reflect"

	"lockd/internal/product/access"
	"lockd/lockfsm"
	"lockd/raft"
)

// Traits describe one request. The zero value stands for a request that is not defined.
type Traits struct {
	Path  Path
	Retry Retry

	// Needs is what the caller must be allowed, if the member has access rules.
	Needs access.Need
	// Since is the cluster version that must be in force. Zero means any. Only requests on the path Log may need one.
	Since lockfsm.Version
	// MayWait says that the request may wait for a lock, perhaps for hours. Such calls have limits of their own, so
	// that they leave room for renewals and releases.
	MayWait bool
	// Renews says that the request keeps a session or a ticket alive. The shell has room for such calls that no other
	// kind can use up.
	Renews bool
	// ByLease says that the leader's lease is enough to confirm the answer of a Read.
	ByLease bool
	// HasLock says that a Read is about the lock with the name Lock, and is refused if that name is invalid.
	HasLock bool
	Lock    string
	// Page says that the answer is a page of a listing, which costs as much as hundreds of other answers.
	Page bool
	// Streams says that the answer consists of many messages, and so needs a gRPC call of its own.
	Streams bool
	// Bytes is the size of the request's value, which counts towards the memory of its connection.
	Bytes int
	// Items is how many requests a batch carries. It is zero for all other requests.
	Items int
}

// Weight is for how many calls the request counts towards each limit on calls.
func (t Traits) Weight() int { return max(t.Items, 1) }

// Path says how a request is executed.
type Path uint8

const (
	// Log is for requests that lead to commands in the log, which only the leader can propose.
	Log Path = iota + 1
	// Read is for queries. Any member answers them, after consensus has confirmed how far it must have applied the log.
	Read
	// Leader is for other requests that only the leader can execute.
	Leader
	// Local is for requests that each member answers at once, from its own view.
	Local
)

// Retry says what happens if a request is repeated after an attempt whose outcome is unknown.
type Retry uint8

const (
	// Unsafe requests may take effect a second time, or get a misleading answer.
	Unsafe Retry = iota
	// Deduplicated requests change the state once, and a retry gets the answer of the first attempt.
	Deduplicated
	// Idempotent requests may be repeated after any outcome, which makes no difference to their caller.
	Idempotent
)

// defined does not change once all packages are initialized.
var defined = map[reflect.Type]func(request any) Traits{}

// Define adds the operation whose requests have the type R. Call it only while a package is initialized.
func Define[R any](traits func(R) Traits) {
	if defined[reflect.TypeFor[R]()] != nil {
		panic(fmt.Sprintf("operation: %v is defined twice", reflect.TypeFor[R]()))
	}
	defined[reflect.TypeFor[R]()] = func(request any) Traits { return traits(request.(R)) }
}

// Of returns the traits of a request.
func Of(request any) Traits {
	if traits := defined[reflect.TypeOf(request)]; traits != nil {
		return traits(request)
	}
	return Traits{}
}

// Unobserved is an input of the server. With it a shell says that nobody waits for a report on the lock machine,
// so that a follower's next Drain may leave committed entries for later. What the shell logs is then late by up to a
// heartbeat interval, and it must read Output.Events before the next Step.
type Unobserved struct{}

// HandOver is an input of the server. With it a shell that can't serve every client asks a leader to hand over to one
// of the members that can. It may be repeated in every turn.
type HandOver struct{ To []raft.ID }

// RelayLost takes the place of a server.Hangup if the member that has relayed the call is gone. Its client may still be
// there, and is not marked as away.
type RelayLost struct{ Call uint64 }
