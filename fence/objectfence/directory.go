package objectfence

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"sync/atomic"
	"time"
)

// Directory is a Store and a BlobStore in a directory of a local Unix file system, for the processes of one machine.
// Each object is a file, whose name is the key, escaped as in URLs. Writers take no lock, so a process that is stopped
// in the middle of a write does not block the others.
type Directory struct {
	path   string
	broken atomic.Pointer[error] // an fsync failed: what the files say may not be on disk
}

// NewDirectory returns a store in the directory path, which must exist.
func NewDirectory(path string) *Directory { return &Directory{path: path} }

// Get implements Store. The version is a hash of the object. The object is on disk when Get returns, even if its writer
// died before the fsync. This matters because a worker that sees a result acknowledges its job.
func (d *Directory) Get(ctx context.Context, key string) (body []byte, version string, err error) {
	if body, version, err = d.read(ctx, key); version != "" {
		err = d.sync(d.path)
	}
	return body, version, err
}

func (d *Directory) read(ctx context.Context, key string) (body []byte, version string, err error) {
	if err := d.check(ctx, key); err != nil {
		return nil, "", err
	}
	body, err = os.ReadFile(d.file(key))
	if errors.Is(err, fs.ErrNotExist) {
		_, err = os.Stat(d.path) // a missing directory must not look like an empty one
		return nil, "", err
	}
	if err != nil {
		return nil, "", err
	}
	if err := checkCase(os.DirFS(d.path), fileName(key)); err != nil {
		return nil, "", err
	}
	return body, hash(body), nil
}

// Put implements Store. The object is on disk when Put returns. A file that is replaced keeps its permissions, and its
// owner and group as far as the process may set them.
func (d *Directory) Put(ctx context.Context, key string, body []byte, version string) (string, error) {
	err := d.replace(ctx, key, body, version)
	for errors.Is(err, errAborted) {
		time.Sleep(rand.N(time.Millisecond)) // two writers may have aborted each other
		err = d.replace(ctx, key, body, version)
	}
	if errors.Is(err, ErrPreconditionFailed) {
		return "", err
	}
	if err != nil {
		return "", notWritten(err)
	}
	if err := d.sync(d.path); err != nil {
		return "", err
	}
	return hash(body), nil
}

// check returns the reason for which an operation on the key must not begin.
func (d *Directory) check(ctx context.Context, key string) error {
	switch broken := d.broken.Load(); {
	case runtime.GOOS == "windows":
		return fmt.Errorf("a directory as a store needs a Unix file system: %w", errors.ErrUnsupported)
	case broken != nil:
		return *broken
	case d.path == "":
		return errors.New("the directory's path is empty")
	case key == "":
		return errors.New("the key is empty")
	}
	return ctx.Err()
}

// sync makes the entries of a directory durable. After a failed fsync the store refuses all work.
func (d *Directory) sync(path string) error {
	directory, err := os.Open(path)
	if err != nil {
		return err
	}
	if err = errors.Join(directory.Sync(), directory.Close()); err != nil {
		d.broken.Store(&err)
	}
	return err
}

func (d *Directory) file(key string) string { return filepath.Join(d.path, fileName(key)) }

func notWritten(reason error) error { return fmt.Errorf("%w: %w", ErrNotWritten, reason) }

func hash(body []byte) string {
	sum := sha256.Sum256(body)
	return hex.EncodeToString(sum[:])
}
