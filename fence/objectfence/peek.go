package objectfence

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
)

// Peek is Guard.Peek for a reader that has no write permission, and so can't open a guard.
func Peek(ctx context.Context, store Store, key string) ([]byte, error) {
	found, err := loadPatiently(ctx, store, key)
	if err != nil {
		return nil, fmt.Errorf("read %q: %w", key, err)
	}
	return found.document, nil
}

// PeekLarge is LargeGuard.Peek for a reader that has no write permission, and so can't open a guard.
func PeekLarge(ctx context.Context, store BlobStore, key string) (io.ReadCloser, error) {
	data, err := openCurrent(ctx, store, key)
	if err != nil {
		return nil, fmt.Errorf("read %q: %w", key, err)
	}
	return data, nil
}

// openCurrent reads the head again whenever a writer has removed the blob in between.
func openCurrent(ctx context.Context, store BlobStore, key string) (io.ReadCloser, error) {
	gone := ""
	for {
		head, err := loadPatiently(ctx, store, key)
		if err != nil {
			return nil, err
		}
		blob, err := namedBlob(head.document)
		switch {
		case err != nil:
			return nil, err
		case blob == "":
			return nil, ErrNoDocument
		case blob == gone:
			return nil, fmt.Errorf("%w: %s", ErrBlobMissing, blob)
		}
		if data, err := openBlob(ctx, store, key, blob); !errors.Is(err, fs.ErrNotExist) {
			return data, err
		}
		gone = blob
	}
}

// loadPatiently is load, repeated while the store throttles it.
func loadPatiently(ctx context.Context, store Store, key string) (found content, err error) {
	err = whileThrottled(ctx, func() error {
		found, err = load(ctx, store, key)
		return err
	})
	return found, err
}

// openBlob is GetBlob, repeated while the store throttles it.
func openBlob(ctx context.Context, store BlobStore, key, name string) (data io.ReadCloser, err error) {
	err = whileThrottled(ctx, func() error {
		data, err = store.GetBlob(ctx, key, name)
		return err
	})
	return data, err
}
