package client

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"lockd/client/session"
	"lockd/lockfsm"
	"lockd/server"
	"lockd/wire/lockdv1"
)

// Errors of this package, for errors.Is.
var (
	// ErrBusy: another holder has the lock, and the caller did not want to wait. Every such error is a *RefusedError.
	ErrBusy = errors.New("another client holds the lock")
	// ErrTimedOut: the caller's bounded wait ran out. Every such error is a *RefusedError.
	ErrTimedOut = errors.New("the wait ran out")
	// ErrLost: the session has ended, not by the caller, and no lock is held in it any more. Or one lock was lost, by
	// ErrReleasedByOthers.
	ErrLost = errors.New("the session is lost")
	// ErrClosedByOthers: the servers no longer know the session, though it was renewed in time. Another client has
	// closed it, like an operator with lockd sessions close, or the cluster was reinstalled or restored from a backup.
	// It is an ErrLost.
	ErrClosedByOthers error = lossError("another client has closed the session, or the cluster was reinstalled or restored")
	// ErrReleasedByOthers: another client has released the lock by its token, like an operator with lockd release. The
	// session lives. It is an ErrLost.
	ErrReleasedByOthers error = lossError("another client has released the lock")
	// ErrLostAfterWork: the work of Do or TryDo has returned nil, but the lock had ended before. So what the work did
	// is done, and must not be repeated. The error also matches the reason, which is usually ErrLost. If calls
	// are nested, test for it at each: the outer work has failed if it returns this error of the inner one.
	ErrLostAfterWork = errors.New("the work has succeeded, but its lock had ended")
	// ErrUnknownOutcome: the request was sent, and its outcome will never be known.
	ErrUnknownOutcome = errors.New("the outcome is not known")
	// ErrClosed: the caller has closed the session or the client.
	ErrClosed = errors.New("the session is closed")
	// ErrNotHeld: there is nothing to unlock.
	ErrNotHeld = errors.New("the lock is not held")
)

// lossError is an ErrLost with a more precise reason.
type lossError string

func (e lossError) Error() string { return string(e) }

// Is lets errors.Is(err, ErrLost) hold.
func (e lossError) Is(target error) bool { return target == ErrLost }

// RefusedError says that a request was not executed. Exactly one of Status and Reason is not zero.
type RefusedError struct {
	Operation string         // "lock", "unlock", "show"
	Subject   string         // the name of the lock, if any
	Status    lockfsm.Status // the reason, if the lock machine refused
	Reason    server.Reason  // the reason, if a server refused before that
	Detail    string         // for people; may be empty
}

func (e *RefusedError) Error() string {
	text := title(e.Operation, e.Subject) + ": refused: " + e.Why()
	if detail := cmp.Or(e.Detail, e.limit()); detail != "" {
		text += ": " + strings.TrimSuffix(detail, ".")
	}
	return text
}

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

// Why is the reason in words: "busy", "stale token", "disk full".
func (e *RefusedError) Why() string {
	word := lockdv1.Result_Status(e.Status).String()
	if e.Reason != 0 {
		word = lockdv1.Refusal_Reason(e.Reason).String()
	}
	return strings.ToLower(strings.ReplaceAll(word, "_", " "))
}

// Is makes the refusals that callers expect match ErrBusy and ErrTimedOut, that of an unknown session match ErrLost,
// and that of a cluster with older members match errors.ErrUnsupported.
func (e *RefusedError) Is(target error) bool {
	switch target {
	case ErrBusy:
		return e.Status == lockfsm.Busy
	case ErrTimedOut:
		return e.Status == lockfsm.TimedOut
	case ErrLost:
		return e.Status == lockfsm.UnknownSession
	case errors.ErrUnsupported:
		return e.Status == lockfsm.Unsupported
	}
	return false
}

// OutOfTimeError says that the caller's context ended before a server answered. It wraps only the context's error,
// because the other errors do not tell the outcome of the request.
type OutOfTimeError struct {
	Operation string           // and its subject: release "film"
	Cause     error            // why the context ended
	Trouble   error            // the latest error since a server last answered, perhaps a *RefusedError; may be nil
	Endpoints []*EndpointError // the latest error of each server since then
}

func (e *OutOfTimeError) Error() string {
	text := e.Operation + ": " + e.Cause.Error()
	switch {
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

func (e *OutOfTimeError) Unwrap() error { return e.Cause }

// fromSession converts an error of package session to one of this package.
func fromSession(operation, subject string, err error) error {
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
