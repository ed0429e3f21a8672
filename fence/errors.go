package fence

import (
	"errors"
	"fmt"
)

// Errors with which a Guard refuses an operation. The operation was not run.
var (
	// ErrNoToken means that the token is zero, which is never granted.
	ErrNoToken = errors.New("fence: no fencing token (zero is never one)")

	// ErrStale is wrapped by every *StaleError.
	ErrStale = errors.New("fence: stale fencing token")

	// ErrBroken means that the marks on disk are no longer reliable: an fsync or a rename failed, or the file is
	// damaged. The guard refuses everything from then on. To recover, close the guard, check the disk, and open the
	// directory again.
	ErrBroken = errors.New("fence: guard out of service")

	// ErrClosed means that the guard has been closed.
	ErrClosed = errors.New("fence: guard is closed")
)

// StaleError reports that a token is lower than one that the resource has already seen. The lock has since been granted
// to another client, and the client with this token must stop. If every holder is refused, the mark comes from
// another lockd cluster: see "stale fencing token, for every holder" in docs/troubleshooting.md.
type StaleError struct {
	Resource string
	Token    Token // the token that was presented
	Highest  Token // the highest token that the resource has seen
}

func (e *StaleError) Error() string {
	return fmt.Sprintf("%v: resource %q has seen token %d, which is higher than %d "+
		"(the lock was lost, or the higher token is from another cluster)",
		ErrStale, e.Resource, e.Highest, e.Token)
}

// Unwrap returns ErrStale.
func (e *StaleError) Unwrap() error { return ErrStale }

// DamageError reports where a file of marks is damaged. A crash does not cause this; a faulty disk or a manual change
// does. Restore the directory from a copy, or start with a new one and tokens above all earlier tokens.
type DamageError struct {
	File   string
	Offset int64 // in bytes from the start of the file
	Reason string
}

func (e *DamageError) Error() string {
	return fmt.Sprintf("fence: %s is damaged at byte %d: %s", e.File, e.Offset, e.Reason)
}

// Unwrap returns ErrBroken.
func (e *DamageError) Unwrap() error { return ErrBroken }
