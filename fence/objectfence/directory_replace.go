package objectfence

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// pendingDirectory holds the files of writes that are under way. No key has this name.
const pendingDirectory = "%pending"

var errAborted = errors.New("another writer has removed the pending file")

// replace is a compare-and-swap on a file. It takes no lock, because a stopped process would keep that. A writer
//
//  1. creates a pending file,
//  2. removes all other pending files of the key,
//  3. compares the version,
//  4. renames its pending file, if that is still there.
//
// Of two writers, take the one that did step 1 later. Either its step 2 makes the other's rename fail, or the other
// has renamed already, and its step 3 sees that. Step 2 also removes what killed writers have left.
func (d *Directory) replace(ctx context.Context, key string, body []byte, version string) error {
	if err := d.compare(ctx, key, version); err != nil {
		return err // a writer that can't succeed aborts no other
	}
	pending, err := d.prepare(ctx, key, body, version)
	if err != nil {
		return err
	}
	return d.commit(key, pending)
}

// prepare does steps 1 to 3, and returns the path of the pending file.
func (d *Directory) prepare(ctx context.Context, key string, body []byte, version string) (string, error) {
	directory := filepath.Join(d.path, pendingDirectory)
	if err := makeSubdirectory(directory); err != nil {
		return "", err
	}
	prefix := hash([]byte(strings.ToLower(fileName(key)))) // the file system may ignore case
	pending := filepath.Join(directory, prefix+rand.Text())
	if err := writeSynced(pending, bytes.NewReader(body), d.file(key)); err != nil {
		return "", err
	}
	err := abortOthers(pending, prefix)
	if err == nil {
		err = d.compare(ctx, key, version)
	}
	if err != nil {
		return "", errors.Join(err, removeIfExists(pending))
	}
	return pending, nil
}

func (d *Directory) commit(key, pending string) error {
	err := os.Rename(pending, d.file(key))
	if errors.Is(err, fs.ErrNotExist) {
		return errAborted
	}
	return err
}

func (d *Directory) compare(ctx context.Context, key, version string) error {
	_, now, err := d.read(ctx, key)
	if err == nil && now != version {
		return ErrPreconditionFailed
	}
	return err
}

// abortOthers removes the files beside a pending file whose names have the prefix.
func abortOthers(pending, prefix string) error {
	directory, own := filepath.Split(pending)
	entries, err := os.ReadDir(directory)
	for _, entry := range entries {
		if name := entry.Name(); name != own && strings.HasPrefix(name, prefix) {
			err = errors.Join(err, removeIfExists(directory+name))
		}
	}
	return err
}
