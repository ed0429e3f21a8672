package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"lockd/client/session"
	"lockd/lockfsm"
	"lockd/server"
	"lockd/wire/lockdv1"
)

// The errors of this package. Test for them with errors.Is.
var (
	// ErrBusy means that the lock has another holder and the caller chose not to wait. Every such error is a
	// *RefusedError.
	ErrBusy = errors.New("another client holds the lock")
	// ErrTimedOut means that the caller's bounded wait timed out. Every such error is a *RefusedError.
	ErrTimedOut = errors.New("the wait ran out")
	// ErrLost means that the session has ended without the caller closing it, so none of its locks is held any more. It
	// also matches the loss of a single lock (ErrRevoked, ErrReleasedByOthers).
	ErrLost = errors.New("the session is lost")
	// ErrClosedByOthers means that the servers no longer know the session, although it was renewed in time. Either
	// another client closed it (for example an operator, with lockd sessions close), or the cluster was reinstalled or
	// restored from a backup. It matches ErrLost.
	ErrClosedByOthers error = lossError("another client has closed the session, or the cluster was reinstalled or restored")
	// ErrReleasedByOthers means that another client released the lock by its token (for example an operator, with lockd
	// release). The session is still alive. It matches ErrLost.
	ErrReleasedByOthers error = lossError("another client has released the lock")
	// ErrRevoked means that an operator has revoked the lock (see Client.Revoke), or that its maximum time is over (see
	// AtMost). Every such error wraps a *RevokedError, which tells who and why. It matches ErrLost.
	ErrRevoked error = lossError("the lock was revoked")
	// ErrLostAfterWork means that the work function of Do or TryDo returned nil, but the lock had already ended. The
	// work has been done and must not be retried. The error also matches the reason why the lock ended, which is
	// usually ErrLost. If calls are nested, test for it at each level: an outer work function that returns this error
	// from an inner call has failed.
	ErrLostAfterWork = errors.New("the work has succeeded, but its lock had ended")
	// ErrDenied means that the servers' access rules do not allow the request: the client has shown no valid
	// certificate or credential (see WithCredentialFile), or its identity lacks a right. Every such error wraps a
	// *RefusedError with the servers' explanation. An open session retries while its credential is not accepted; if it
	// is lost for that reason, the error matches both ErrLost and ErrDenied.
	ErrDenied = errors.New("the access rules do not allow the request")
	// ErrUnknownOutcome means that the request was sent and its outcome will never be known.
	ErrUnknownOutcome = errors.New("the outcome is not known")
	// ErrClosed means that the caller has closed the session or the client.
	ErrClosed = errors.New("the session is closed")
	// ErrNotHeld means that the lock is not held, so there is nothing to unlock or to revoke.
	ErrNotHeld = errors.New("the lock is not held")
)

// lossError is an ErrLost with a more precise reason.
type lossError string

func (e lossError) Error() string { return string(e) }

// Is lets errors.Is(err, ErrLost) hold.
func (e lossError) Is(target error) bool { return target == ErrLost }

// RefusedError reports that a request was not executed. Exactly one of Status and Reason is nonzero.
type RefusedError struct {
	Operation string         // "lock", "unlock", "show"
	Subject   string         // the name of the lock, if any
	Status    lockfsm.Status // the reason, if the lock state machine refused the request
	Reason    server.Reason  // the reason, if a server refused it before it reached the state machine
	Detail    string         // a human-readable explanation; may be empty

	denial server.Denial // nonzero if access rules have refused the request
}

func (e *RefusedError) Error() string { return title(e.Operation, e.Subject) + ": " + e.text() }

// text is the message without the operation.
func (e *RefusedError) text() string {
	text := "refused: " + e.Why()
	if detail := e.detail(); detail != "" {
		text += ": " + detail
	}
	return text
}

func (e *RefusedError) detail() string { return strings.TrimSuffix(cmp.Or(e.Detail, e.limit()), ".") }

// limit describes the limit that the request exceeded, if any.
func (e *RefusedError) limit() string {
	if e.Status == lockfsm.TooManyRequests {
		return fmt.Sprintf("while one Lock of a session waits, it can make %d further requests: use a second session", session.MaxRequests)
	}
	return e.Status.Limit()
}

// title names an operation and its subject: lock "film".
func title(operation, subject string) string {
	if subject == "" {
		return operation
	}
	return fmt.Sprintf("%s %q", operation, subject)
}

// Why returns the reason as text, such as "busy", "stale token" or "disk full". For a denial it is
// "unauthenticated" or "forbidden".
func (e *RefusedError) Why() string {
	word := lockdv1.Result_Status(e.Status).String()
	if e.Reason != 0 {
		word = lockdv1.Refusal_Reason(e.Reason).String()
	}
	if e.denial != 0 {
		word = lockdv1.Refusal_Denial(e.denial).String()
	}
	return strings.ToLower(strings.ReplaceAll(word, "_", " "))
}

// Is reports whether the refusal matches target. A busy lock matches ErrBusy, a wait that timed out matches
// ErrTimedOut, an unknown session matches ErrLost, a denial matches ErrDenied, and a request that needs a later cluster
// version than the one in force matches errors.ErrUnsupported.
func (e *RefusedError) Is(target error) bool {
	switch target {
	case ErrBusy:
		return e.Status == lockfsm.Busy
	case ErrTimedOut:
		return e.Status == lockfsm.TimedOut
	case ErrLost:
		return e.Status == lockfsm.UnknownSession
	case ErrDenied:
		return e.denial != 0
	case errors.ErrUnsupported:
		return e.Status == lockfsm.Unsupported
	}
	return false
}

// OutOfTimeError reports that the caller's context was done before a server answered. It wraps only the context's
// error, because the other errors say nothing about the outcome of the request. If the servers kept refusing the
// request at a limit or a quota, the text begins with that.
type OutOfTimeError struct {
	Operation string           // the operation and its subject, such as: release "film"
	Cause     error            // why the context ended
	Trouble   error            // the last error since a server has answered, perhaps a *RefusedError; may be nil
	Endpoints []*EndpointError // the latest error of each server since then

	wrapped error // instead of Cause, if it is set: see contextError
}

func newOutOfTimeError(ctx context.Context, operation string, trouble error) *OutOfTimeError {
	return &OutOfTimeError{Operation: operation, Cause: context.Cause(ctx), Trouble: trouble, wrapped: contextError(ctx)}
}

func (e *OutOfTimeError) Error() string {
	text := e.Operation + ": " + e.Unwrap().Error()
	switch limit := limitIn(e.Trouble); {
	case limit != nil: // the servers were reached, and more time would not have helped
		text = e.Operation + ": " + cmp.Or(limit.detail(), limit.Why()) + " (" + e.Unwrap().Error() + ")"
	case len(e.Endpoints) > 0:
		said := make([]string, len(e.Endpoints))
		for i, endpoint := range e.Endpoints {
			said[i] = endpoint.Error()
		}
		text += " (" + strings.Join(said, "; ") + ")"
	case e.Trouble != nil:
		text += " (latest trouble: " + e.Trouble.Error() + ")"
	}
	return text
}

func (e *OutOfTimeError) Unwrap() error { return cmp.Or(e.wrapped, e.Cause) }

// fromSession converts an error of package session to one of this package.
func fromSession(operation, subject string, err error) error {
	if denial, ok := errors.AsType[*RefusedError](err); ok { // see asForbidden
		return denial.about(operation, subject)
	}
	refusal := &RefusedError{Operation: operation, Subject: subject}
	if invalid, ok := errors.AsType[*session.InvalidError](err); ok {
		refusal.Reason, refusal.Detail = server.Invalid, invalid.Detail
		return refusal
	}
	if status, ok := errors.AsType[*session.StatusError](err); ok {
		refusal.Status = status.Status
		return refusal
	}
	switch err {
	case session.ErrTooManyRequests:
		refusal.Status = lockfsm.TooManyRequests
		return refusal
	case session.ErrLost:
		err = ErrLost
	case session.ErrClosed:
		err = ErrClosed
	}
	return about(operation, subject, err)
}

func about(operation, subject string, err error) error {
	return fmt.Errorf("%s: %w", title(operation, subject), err)
}
