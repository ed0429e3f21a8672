package objectfence

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"

	"lockd/fence"
)

// LargeObject is a large object as a holder has read it. It is not safe for concurrent use.
type LargeObject struct {
	store BlobStore
	head  *Object
	blob  string // that the head named at this holder's last read or write; empty: none
}

// Open opens the document as it was last read or written through o. The caller must close the result. If there is no
// document, the error wraps ErrNoDocument. If another writer has removed it since, the error is a *fence.StaleError or
// an ErrConflict.
func (o *LargeObject) Open(ctx context.Context) (io.ReadCloser, error) {
	if o.blob == "" {
		return nil, fmt.Errorf("read %q: %w", o.head.key, ErrNoDocument)
	}
	data, err := openBlob(ctx, o.store, o.head.key, o.blob)
	if errors.Is(err, fs.ErrNotExist) {
		err = o.explainMissingBlob(ctx)
	}
	if err != nil {
		return nil, fmt.Errorf("read %q: %w", o.head.key, err)
	}
	return data, nil
}

func (o *LargeObject) explainMissingBlob(ctx context.Context) error {
	now, err := loadPatiently(ctx, o.store, o.head.key)
	switch {
	case err != nil:
		return err
	case now.mark > o.head.token:
		return &fence.StaleError{Resource: o.head.key, Token: o.head.token, Highest: now.mark}
	case now.documentNonce != o.head.content.documentNonce:
		return ErrConflict
	}
	return fmt.Errorf("%w: %s", ErrBlobMissing, o.blob)
}

// Write replaces the document with data, from its current position to its end, and removes the old blob. The errors are
// those of Object.Write. A write that fails may leave an unused blob until a later holder calls Clean.
func (o *LargeObject) Write(ctx context.Context, data io.ReadSeeker) error {
	blob := newBlobName(o.head.token)
	if err := o.putBlob(ctx, blob, data); err != nil {
		return fmt.Errorf("write %q: %w", o.head.key, notWritten(err))
	}
	if err := o.head.Write(ctx, []byte(blobPrefix+blob)); err != nil {
		return err
	}
	o.switchTo(ctx, blob)
	return nil
}

// putBlob sends the data again while the store throttles it.
func (o *LargeObject) putBlob(ctx context.Context, name string, data io.ReadSeeker) error {
	start, err := data.Seek(0, io.SeekCurrent)
	if err != nil {
		return o.store.PutBlob(ctx, o.head.key, name, data) // a pipe can be read only once, which some stores accept
	}
	return whileThrottled(ctx, func() error {
		if _, err := data.Seek(start, io.SeekStart); err != nil {
			return err
		}
		return o.store.PutBlob(ctx, o.head.key, name, data)
	})
}

// Delete removes the document, and keeps the mark. The errors are those of Object.Write.
func (o *LargeObject) Delete(ctx context.Context) error {
	if err := o.head.Delete(ctx); err != nil {
		return err
	}
	o.switchTo(ctx, "")
	return nil
}

// switchTo follows a write of the head that took effect. The old blob can go, because no write names an old one.
func (o *LargeObject) switchTo(ctx context.Context, blob string) {
	if o.blob != "" {
		_ = o.store.DeleteBlob(ctx, o.head.key, o.blob) // the write stands anyway, and Clean finds what is left
	}
	o.blob = blob
}

// Clean removes the blobs that earlier holders have left: those with a lower token that the head does not name. Since
// the mark was raised, no write can name one of them. So Clean is safe even after the lock is lost.
func (o *LargeObject) Clean(ctx context.Context) error {
	var names []string
	err := whileThrottled(ctx, func() (err error) {
		names, err = o.store.ListBlobs(ctx, o.head.key)
		return err
	})
	if err != nil {
		return fmt.Errorf("list the blobs of %q: %w", o.head.key, err)
	}
	for _, name := range names {
		if token, ok := blobToken(name); !ok || token >= o.head.token || name == o.blob {
			continue
		}
		if err := whileThrottled(ctx, func() error { return o.store.DeleteBlob(ctx, o.head.key, name) }); err != nil {
			return fmt.Errorf("delete the blob %s of %q: %w", name, o.head.key, err)
		}
	}
	return nil
}
