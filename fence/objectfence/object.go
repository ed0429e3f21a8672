package objectfence

import (
	"context"
	"crypto/rand"
	"fmt"

	"lockd/fence"
)

// Object is an object as a holder has read it. It is not safe for concurrent use.
type Object struct {
	store   Store
	key     string
	token   fence.Token
	content content // at the last read or write of this holder
}

// Document returns the document as it was last read or written through o, or nil if there is none.
func (o *Object) Document() []byte { return o.content.document }

// Write replaces the document, if nobody has changed the object since it was read or written through o. It may be
// called any number of times. If the document was not written, the error is
//
//   - a *fence.StaleError: a later holder has raised the mark, so the caller must stop,
//   - an ErrConflict: the caller may read again and retry the change,
//   - an ErrNotWritten, with the reason: the store's error, or that ctx was already done.
//
// After an ErrUnknownOutcome the document may or may not have been written. To find out, read again and look for the
// change.
func (o *Object) Write(ctx context.Context, document []byte) error {
	return o.write(ctx, append([]byte{}, document...), true)
}

// Delete removes the document, and keeps the mark. The errors are those of Write.
func (o *Object) Delete(ctx context.Context) error { return o.write(ctx, nil, false) }

func (o *Object) write(ctx context.Context, document []byte, present bool) error {
	if ctx.Err() != nil {
		return fmt.Errorf("write %q: %w: %w", o.key, ErrNotWritten, context.Cause(ctx))
	}
	next := content{head: head{o.token, rand.Text(), rand.Text(), present}, document: document}
	if err := o.put(ctx, next); err != nil {
		return fmt.Errorf("write %q: %w", o.key, err)
	}
	return nil
}

// put sends the same bytes on the same condition until it is known what became of them. So they take effect once at
// most.
func (o *Object) put(ctx context.Context, next content) error {
	var r retries
	var unanswered, failure error
	for {
		next.version, failure = o.store.Put(ctx, o.key, next.encode(), o.content.version)
		if failure == nil {
			o.content = next
			return nil
		}
		if !isRefusal(failure) {
			unanswered = failure
		}
		if isFinal(failure) && unanswered == nil {
			return failure
		}
		now, err := r.reload(ctx, o.store, o.key, failure)
		if err != nil {
			return abandoned(failure, unanswered, err)
		}
		if now.version != o.content.version {
			return o.settle(next, now, unanswered)
		}
	}
}

// settle tells what became of a write that was not acknowledged, once the object has another version than the write
// asked for. From then on the write can't take effect any more, but it may have done so before. Unanswered is the error
// of a request that was not refused, or nil.
func (o *Object) settle(next, now content, unanswered error) error {
	if now.documentNonce == next.documentNonce {
		if now.markNonce == next.markNonce {
			next.version = now.version
		} else {
			next.version = o.content.version // gone: somebody has read the document, and the next write must fail
		}
		o.content = next
		return nil
	}
	replaced := now.documentNonce != o.content.documentNonce // otherwise no document was written at all, just marks raised
	if replaced && unanswered != nil {
		return fmt.Errorf("%w, and somebody has written the object since: %w", ErrUnknownOutcome, unanswered)
	}
	if now.mark > o.token {
		return &fence.StaleError{Resource: o.key, Token: o.token, Highest: now.mark}
	}
	return ErrConflict
}
