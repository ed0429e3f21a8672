package objectfence

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
)

// PutBlob implements BlobStore. The blob is the file KEY%blobs/NAME, with the permissions of the key's file.
func (d *Directory) PutBlob(ctx context.Context, key, name string, data io.ReadSeeker) error {
	if err := d.check(ctx, key); err != nil {
		return err
	}
	if err := makeSubdirectory(d.blobDirectory(key)); err != nil {
		return err
	}
	if err := writeSynced(d.blobFile(key, name), data, d.file(key)); err != nil {
		return err
	}
	return errors.Join(d.sync(d.blobDirectory(key)), d.sync(d.path))
}

// GetBlob implements BlobStore.
func (d *Directory) GetBlob(ctx context.Context, key, name string) (io.ReadCloser, error) {
	if err := d.check(ctx, key); err != nil {
		return nil, err
	}
	file, err := os.Open(d.blobFile(key, name))
	if err != nil {
		return nil, err
	}
	return file, nil
}

// ListBlobs implements BlobStore.
func (d *Directory) ListBlobs(ctx context.Context, key string) (names []string, err error) {
	if err := d.check(ctx, key); err != nil {
		return nil, err
	}
	entries, err := os.ReadDir(d.blobDirectory(key))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, entry := range entries {
		names = append(names, entry.Name())
	}
	return names, err
}

// DeleteBlob implements BlobStore.
func (d *Directory) DeleteBlob(ctx context.Context, key, name string) error {
	if err := d.check(ctx, key); err != nil {
		return err
	}
	return removeIfExists(d.blobFile(key, name))
}

func (d *Directory) blobDirectory(key string) string {
	return filepath.Join(d.path, shorten(fileName(key)+"%blobs"))
}

func (d *Directory) blobFile(key, name string) string {
	return filepath.Join(d.blobDirectory(key), fileName(name))
}
