package client

import (
	"context"
	"errors"
	"fmt"
)

// contextError is the error of a call whose context has ended. It matches ctx.Err() and the cause, except that it never
// matches ErrLostAfterWork: that is about the work of another call, such as one in the same errgroup.
func contextError(ctx context.Context) error {
	switch err, cause := ctx.Err(), context.Cause(ctx); {
	case errors.Is(cause, ErrLostAfterWork):
		return fmt.Errorf("%w: %w", err, foreignLoss{cause})
	case errors.Is(cause, err):
		return cause
	default:
		return alsoMatching{cause, err}
	}
}

// alsoMatching is an error that matches a second one, which its text leaves out.
type alsoMatching struct {
	error
	second error
}

func (e alsoMatching) Unwrap() []error { return []error{e.error, e.second} }

// withoutCause is a context whose cause is its error.
type withoutCause struct{ context.Context }

func (c withoutCause) Value(key any) any { return context.WithoutCancel(c.Context).Value(key) }
