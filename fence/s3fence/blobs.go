package s3fence

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
)

// PutBlob implements objectfence.BlobStore. The blob is the object KEY.blobs/NAME, with the bucket's default settings.
// It is sent in one PUT, which S3 limits to 5 GB.
func (b Bucket) PutBlob(ctx context.Context, key, name string, data io.ReadSeeker) error {
	input, err := b.putInput(b.blobPrefix(key)+name, data)
	if err != nil {
		return err
	}
	_, err = b.Client.PutObject(ctx, input, withoutChecksums, withRetryAfter)
	return throttled(err)
}

// GetBlob implements objectfence.BlobStore.
func (b Bucket) GetBlob(ctx context.Context, key, name string) (io.ReadCloser, error) {
	blob, err := b.Client.GetObject(ctx, &s3.GetObjectInput{Bucket: &b.Name, Key: aws.String(b.blobPrefix(key) + name)}, withRetryAfter)
	if errorCode(err) == noSuchKey {
		return nil, fmt.Errorf("%w: %w", fs.ErrNotExist, err)
	}
	if err != nil {
		return nil, throttled(err)
	}
	return blob.Body, nil
}

// ListBlobs implements objectfence.BlobStore.
func (b Bucket) ListBlobs(ctx context.Context, key string) (names []string, err error) {
	prefix := b.blobPrefix(key)
	pages := s3.NewListObjectsV2Paginator(b.Client, &s3.ListObjectsV2Input{Bucket: &b.Name, Prefix: &prefix})
	for pages.HasMorePages() {
		page, err := pages.NextPage(ctx, withRetryAfter)
		if err != nil {
			return nil, throttled(err)
		}
		for _, blob := range page.Contents {
			names = append(names, strings.TrimPrefix(aws.ToString(blob.Key), prefix))
		}
	}
	return names, nil
}

// DeleteBlob implements objectfence.BlobStore.
func (b Bucket) DeleteBlob(ctx context.Context, key, name string) error {
	_, err := b.Client.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: &b.Name, Key: aws.String(b.blobPrefix(key) + name)}, withRetryAfter)
	return throttled(err)
}

// blobPrefix is not KEY/, because a server on a file system can't have a file and a directory of one name.
func (b Bucket) blobPrefix(key string) string { return b.Prefix + key + ".blobs/" }
