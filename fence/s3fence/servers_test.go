package s3fence_test

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/stretchr/testify/require"

	"lockd/fence/objectfence"
	"lockd/fence/s3fence"
	"lockd/fence/s3fence/s3test"
)

// onEachServer runs a test with the empty bucket "documents" of each server.
func onEachServer(t *testing.T, test func(t *testing.T, bucket s3fence.Bucket)) {
	t.Run("gofakes3", func(t *testing.T) { test(t, s3test.Fake(t).Bucket(t, "documents")) })
	t.Run("versitygw", func(t *testing.T) { test(t, s3test.Versity(t).Bucket(t, "documents")) })
}

func open(t testing.TB, store objectfence.Store) *objectfence.Guard {
	guard, err := objectfence.Open(t.Context(), store)
	require.NoError(t, err)
	return guard
}

type sender func(*http.Request) (*http.Response, error)

func (s sender) Do(r *http.Request) (*http.Response, error) { return s(r) }

// intercept returns the bucket with a client whose requests go to around.
func intercept(bucket s3fence.Bucket, around func(*http.Request, sender) (*http.Response, error)) s3fence.Bucket {
	options := bucket.Client.Options()
	send := options.HTTPClient.Do
	options.HTTPClient = sender(func(r *http.Request) (*http.Response, error) { return around(r, send) })
	bucket.Client = s3.New(options)
	return bucket
}

// mock returns a bucket without a server, whose requests answer takes. Its URL has https, because only then the SDK
// would send a body in chunks.
func mock(answer func(*http.Request) *http.Response) s3fence.Bucket {
	client := s3test.Server{URL: "https://127.0.0.1", Key: "key", Secret: "secret"}.Client()
	return intercept(s3fence.Bucket{Client: client, Name: "documents"},
		func(r *http.Request, _ sender) (*http.Response, error) { return answer(r), nil })
}

func success(etag string) *http.Response {
	return &http.Response{StatusCode: http.StatusOK, Header: http.Header{"Etag": {etag}}, Body: http.NoBody}
}

func failure(status int, code string) *http.Response {
	body := strings.NewReader("<Error><Code>" + code + "</Code></Error>")
	return &http.Response{StatusCode: status, Header: http.Header{}, Body: io.NopCloser(body)}
}
