package fence

import (
	"errors"
	"fmt"
)

// Errors with which a Guard refuses an operation. The operation was not run.
var (
	// ErrNoToken refuses token zero, which no grant has.
	ErrNoToken = errors.New("fence: no fencing token (zero is never one)")

	// ErrStale is wrapped by every *StaleError.
	ErrStale = errors.New("fence: stale fencing token")

	// ErrBroken means that the marks on disk are no longer reliable: a sync or a rename failed, or the file is damaged.
	// The guard refuses everything from then on. To recover, close the guard, check the disk, and open the directory
	// again.
	ErrBroken = errors.New("fence: guard out of service")

	// ErrClosed refuses operations after Close.
	ErrClosed = errors.New("fence: guard is closed")
)

// StaleError refuses a token that is lower than one which the resource has seen. The lock was granted to another client
// since, and the client with this token must stop. If every holder is refused, the mark is that of an earlier lock
// cluster: a new one begins with token 1, unless it is founded above the old tokens.
type StaleError struct {
	Resource string
	Token    Token // the one presented
	Highest  Token // the highest one seen
}

func (e *StaleError) Error() string {
	return fmt.Sprintf("%v: resource %q has seen token %d, which is higher than %d "+
		"(the lock was lost; or its cluster is new, and must be founded with --above %d)",
		ErrStale, e.Resource, e.Highest, e.Token, e.Highest)
}

// Unwrap lets errors.Is(err, ErrStale) hold.
func (e *StaleError) Unwrap() error { return ErrStale }

// DamageError says where a file of marks is damaged. A crash does not cause this; a faulty disk or a manual change
// does. Restore the directory from a copy, or start with a new one and tokens above all that were granted so far.
type DamageError struct {
	File   string
	Offset int64 // bytes from the file's beginning
	Reason string
}

func (e *DamageError) Error() string {
	return fmt.Sprintf("fence: %s is damaged at byte %d: %s", e.File, e.Offset, e.Reason)
}

// Unwrap lets errors.Is(err, ErrBroken) hold.
func (e *DamageError) Unwrap() error { return ErrBroken }
