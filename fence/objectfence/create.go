package objectfence

import (
	"context"
	"crypto/rand"
	"fmt"

	"lockd/fence"
)

// Create writes a document that is never changed or deleted afterwards, like the result of a job. It usually costs one
// request. Of all calls for a key, at most one returns nil, even if responses are lost. The error is
//
//   - an ErrExists: the document of another call is there,
//   - a *fence.StaleError: there is none, but a later holder has called Read,
//   - an ErrNotWritten or ErrConflict: this call wrote nothing,
//   - an ErrUnknownOutcome: the document may be written, even later. It is safe to call Create again.
//
// The first document is kept, even if its writer had lost its lock. A holder that must fence off earlier holders before
// it starts its work should call Read first.
func (g *Guard) Create(ctx context.Context, key string, token fence.Token, document []byte) error {
	if token == 0 {
		return fence.ErrNoToken
	}
	if ctx.Err() != nil {
		return fmt.Errorf("create %q: %w", key, notWritten(context.Cause(ctx)))
	}
	next := content{head: head{mark: token, documentNonce: rand.Text(), present: true}, document: document}
	if err := g.create(ctx, key, next); err != nil {
		return fmt.Errorf("create %q: %w", key, err)
	}
	return nil
}

func (g *Guard) create(ctx context.Context, key string, next content) error {
	var r retries
	var unanswered error
	for {
		next.markNonce = rand.Text()
		_, failure := g.store.Put(ctx, key, next.encode(), next.version)
		if failure == nil || isFinal(failure) && unanswered == nil {
			return failure
		}
		if !isRefusal(failure) {
			unanswered = failure
		}
		switch now, err := r.reload(ctx, g.store, key, failure); {
		case err != nil:
			return abandoned(failure, unanswered, err)
		case now.documentNonce == next.documentNonce:
			return nil
		case now.present:
			return ErrExists
		case now.mark > next.mark:
			return &fence.StaleError{Resource: key, Token: next.mark, Highest: now.mark}
		default:
			next.version = now.version // a read may have left a mark without a document
		}
	}
}
