package objectfence

import (
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"regexp"
	"strconv"
	"strings"

	"lockd/fence"
)

// BlobStore is a Store that can keep blobs beside each object. A blob is written once, and read only after PutBlob has
// succeeded. Its name consists of letters, digits and a hyphen. The package storetest checks an implementation.
type BlobStore interface {
	Store

	// PutBlob stores data durably, from its current position to its end. It may retry its requests.
	PutBlob(ctx context.Context, key, name string, data io.ReadSeeker) error

	// GetBlob opens a blob. If there is none, the error wraps fs.ErrNotExist.
	GetBlob(ctx context.Context, key, name string) (io.ReadCloser, error)

	// ListBlobs returns the names of an object's blobs, in any order.
	ListBlobs(ctx context.Context, key string) (names []string, err error)

	// DeleteBlob removes a blob. It is not an error if the blob does not exist.
	DeleteBlob(ctx context.Context, key, name string) error
}

// blobPrefix and the name of a blob are the document of a large object's head.
const blobPrefix = "blob "

// blobName matches TOKEN-NONCE.
var blobName = regexp.MustCompile(`^([1-9][0-9]*)-[A-Z2-7]{26,}$`)

func newBlobName(token fence.Token) string { return fmt.Sprintf("%d-%s", token, rand.Text()) }

// blobToken returns the token under which a blob was written, or false if no guard has made the name.
func blobToken(name string) (fence.Token, bool) {
	match := blobName.FindStringSubmatch(name)
	if match == nil {
		return 0, false
	}
	token, err := strconv.ParseUint(match[1], 10, 64)
	return fence.Token(token), err == nil
}

// namedBlob returns the name in a head's document. It is empty if the document is absent.
func namedBlob(document []byte) (string, error) {
	if document == nil {
		return "", nil
	}
	name, found := strings.CutPrefix(string(document), blobPrefix)
	if !found || !blobName.MatchString(name) {
		return "", ErrNotLarge
	}
	return name, nil
}
