package s3fence

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
)

// keepMetadata adds to a request what the object has now, and would lose by a PUT. It asks the server each time,
// because metadata and tags change without the ETag. It returns the version that the object has.
//
// It must not refuse a write whose version is gone. That is left to the server, or objectfence.Open would not find out
// that a server ignores conditions.
func (b Bucket) keepMetadata(ctx context.Context, input *s3.PutObjectInput) (version string, err error) {
	object, err := b.Client.HeadObject(ctx, &s3.HeadObjectInput{Bucket: input.Bucket, Key: input.Key}, withRetryAfter)
	if httpStatus(err) == http.StatusNotFound {
		return "", nil
	}
	if err != nil {
		return "", fmt.Errorf("read the metadata to keep: %w", err)
	}
	version, _ = versionOf(object.ETag) // it only improves an error message
	copyHeaders(input, object)
	if aws.ToInt32(object.TagCount) == 0 {
		return version, nil
	}
	tags, err := b.Client.GetObjectTagging(ctx, &s3.GetObjectTaggingInput{Bucket: input.Bucket, Key: input.Key}, withRetryAfter)
	if err != nil {
		return "", fmt.Errorf("read the tags to keep: %w", err)
	}
	input.Tagging = aws.String(encodeTags(tags.TagSet))
	return version, nil
}

func copyHeaders(to *s3.PutObjectInput, from *s3.HeadObjectOutput) {
	to.CacheControl = from.CacheControl
	to.ContentDisposition = from.ContentDisposition
	to.ContentEncoding = from.ContentEncoding
	to.ContentLanguage = from.ContentLanguage
	to.ContentType = from.ContentType
	to.WebsiteRedirectLocation = from.WebsiteRedirectLocation
	to.Metadata = from.Metadata
	to.ServerSideEncryption = from.ServerSideEncryption
	to.SSEKMSKeyId = from.SSEKMSKeyId
	to.BucketKeyEnabled = from.BucketKeyEnabled
	if expires, err := http.ParseTime(aws.ToString(from.ExpiresString)); err == nil {
		to.Expires = &expires
	}
	// An object that was restored from an archive must not go back there: the next holder could not read it.
	if from.StorageClass != types.StorageClassGlacier && from.StorageClass != types.StorageClassDeepArchive {
		to.StorageClass = from.StorageClass
	}
}

func encodeTags(tags []types.Tag) string {
	query := url.Values{}
	for _, tag := range tags {
		query.Set(aws.ToString(tag.Key), aws.ToString(tag.Value))
	}
	return strings.ReplaceAll(query.Encode(), "+", "%20") // a server may take "+" for itself
}
