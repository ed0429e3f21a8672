package objectfence

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"

	"lockd/fence"
)

// Guard reads and writes the objects of a store under fencing tokens. Its methods may be called from many goroutines,
// and any number of guards may use the same store.
type Guard struct{ store Store }

// Open returns a guard for a store. It first proves on an object of its own, "fence-probe", that the store refuses a
// write whose condition does not hold. If it doesn't, the error wraps ErrUnconditional. If writes of that object stay
// throttled, Open uses one of "fence-probe-0" to "fence-probe-255".
//
// A reader that may not write needs no guard: see Peek.
func Open(ctx context.Context, store Store) (*Guard, error) {
	if err := probeStore(ctx, store); err != nil {
		return nil, err
	}
	return &Guard{store}, nil
}

// Update reads a document, lets change make the new one of it, and writes that. A document that does not exist is nil.
// If change fails, Update writes nothing and returns its error. The other errors are those of Read and Object.Write.
// Only after an ErrUnknownOutcome may the document have been written.
//
// One goroutine at a time may update an object under a grant: another one gets ErrConflict.
func (g *Guard) Update(ctx context.Context, key string, token fence.Token, change func(old []byte) ([]byte, error)) error {
	object, err := g.Read(ctx, key, token)
	if err != nil {
		return err
	}
	document, err := change(object.Document())
	if err != nil {
		return err
	}
	return object.Write(ctx, document)
}

// Read returns an object, after it has raised the object's mark to the token. From then on, no earlier holder can
// change the object. If a later holder was there, the error is a *fence.StaleError.
func (g *Guard) Read(ctx context.Context, key string, token fence.Token) (*Object, error) {
	return g.raise(ctx, key, token, false)
}

// Adopt is Read for an object that was written without a guard, and puts it under one. Nobody may write it without a
// guard any more. It may be called again.
func (g *Guard) Adopt(ctx context.Context, key string, token fence.Token) (*Object, error) {
	return g.raise(ctx, key, token, true)
}

// Peek returns a document to a reader that holds no lock. The document is whole, but a holder may be about to change
// it: base no write on it. If the document does not exist, Peek returns nil.
func (g *Guard) Peek(ctx context.Context, key string) ([]byte, error) {
	return Peek(ctx, g.store, key)
}

// raise writes the object again with the token as its mark, even if the mark is the same already: a write of this grant
// that got no answer may still be on its way, and is refused from then on.
func (g *Guard) raise(ctx context.Context, key string, token fence.Token, adopt bool) (*Object, error) {
	if token == 0 {
		return nil, fence.ErrNoToken
	}
	var r retries
	for {
		found, err := loadPatiently(ctx, g.store, key)
		if err != nil && !(adopt && errors.Is(err, ErrNoMark)) {
			return nil, fmt.Errorf("read %q: %w", key, err)
		}
		if found.mark > token {
			return nil, &fence.StaleError{Resource: key, Token: token, Highest: found.mark}
		}
		found.mark, found.markNonce = token, rand.Text()
		found.version, err = g.store.Put(ctx, key, found.encode(), found.version)
		if err == nil {
			return &Object{g.store, key, token, found}, nil
		}
		if !isFinal(err) {
			err = r.wait(ctx, err)
		}
		if errors.Is(err, ErrPreconditionFailed) {
			err = fmt.Errorf("%w: %w", ErrConflict, err)
		}
		if err != nil {
			return nil, fmt.Errorf("raise the mark of %q: %w", key, err)
		}
	}
}

// load gets an object from the store. If there is none, the document is absent, under no mark. If the object has no
// mark, load returns all of it as the document, and ErrNoMark.
func load(ctx context.Context, store Store, key string) (content, error) {
	body, version, err := store.Get(ctx, key)
	if err != nil {
		return content{}, err
	}
	unmarked := content{head: head{documentNonce: rand.Text()}, version: version}
	if version == "" {
		return unmarked, nil
	}
	found, err := decode(body)
	if err != nil {
		unmarked.present, unmarked.document = true, body
		return unmarked, err
	}
	found.version = version
	return found, nil
}
