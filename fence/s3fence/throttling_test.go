package s3fence_test

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"
	"github.com/stretchr/testify/require"

	"lockd/fence"
	"lockd/fence/objectfence"
	"lockd/fence/s3fence"
)

// inProcess returns a bucket without a network, for tests in virtual time. front may answer a request in its place.
func inProcess(t *testing.T, front func(*http.Request) *http.Response) s3fence.Bucket {
	objects := s3mem.New()
	require.NoError(t, objects.CreateBucket("documents"))
	server := gofakes3.New(objects, gofakes3.WithTimeSkewLimit(0)).Server()
	return mock(func(r *http.Request) *http.Response {
		if answer := front(r); answer != nil {
			return answer
		}
		if r.Body == nil {
			r.Body = http.NoBody
		}
		r.Header.Set("Content-Length", strconv.FormatInt(r.ContentLength, 10))
		answer := httptest.NewRecorder()
		server.ServeHTTP(answer, r)
		return answer.Result()
	})
}

func TestGuardOutlastsEachKindOfThrottling(t *testing.T) {
	for code, status := range map[string]int{
		"SlowDown": 503, "ServiceUnavailable": 503, "TooManyRequests": 429, "RequestTimeout": 400, "Timeout": 408,
		"RequestTimeTooSkewed": 403,
	} {
		t.Run(code, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				// Each request is throttled for 15 s, which is longer than the SDK retries.
				until, requests := map[string]time.Time{}, 0
				bucket := inProcess(t, func(r *http.Request) *http.Response {
					if r.Method == http.MethodHead && status != 503 && status != 429 {
						return nil // its answer has no body, and so no code
					}
					kind := r.Method + r.URL.Path
					if _, known := until[kind]; !known {
						until[kind] = time.Now().Add(15 * time.Second)
					}
					if time.Now().Before(until[kind]) && !strings.Contains(kind, "fence-probe") {
						requests++
						return failure(status, code)
					}
					return nil
				})
				require.NoError(t, saveVideo(t.Context(), bucket, 34, strings.NewReader("film")))
				require.NoError(t, open(t, bucket).Create(t.Context(), "invoice", 34, []byte("paid")))
				invoice, err := objectfence.Peek(t.Context(), bucket, "invoice")
				require.NoError(t, err)
				require.Equal(t, "paid", string(invoice))
				require.Less(t, requests, 30*len(until))
			})
		})
	}
}

func TestOnlyAClientErrorSaysThatAThrottledWriteHasNoEffect(t *testing.T) {
	for status, refused := range map[int]bool{429: true, 400: true, 408: false, 503: false} {
		_, err := mock(func(*http.Request) *http.Response { return failure(status, "RequestTimeout") }).Put(t.Context(), "key", nil, "")
		require.ErrorAs(t, err, new(*objectfence.ThrottledError))
		require.Equal(t, refused, errors.Is(err, objectfence.ErrNotWritten), status)
	}
}

func TestRetryAfterIsHonoured(t *testing.T) {
	const date, later = "Sat, 26 Dec 2026 06:00:00 GMT", "Sat, 26 Dec 2026 06:00:12 GMT"
	for header, wait := range map[string]time.Duration{"12": 12 * time.Second, "40": 40 * time.Second, later: 12 * time.Second} {
		for _, method := range []string{http.MethodGet, http.MethodHead, http.MethodPut} {
			synctest.Test(t, func(t *testing.T) {
				var throttledAt time.Time
				documents := open(t, inProcess(t, func(r *http.Request) *http.Response {
					if !throttledAt.IsZero() {
						require.GreaterOrEqual(t, time.Since(throttledAt), wait, method)
						return nil
					}
					if r.Method != method || !strings.HasSuffix(r.URL.Path, "report") {
						return nil
					}
					throttledAt = time.Now()
					answer := failure(http.StatusServiceUnavailable, "SlowDown")
					answer.Header = http.Header{"Retry-After": {header}, "Date": {date}}
					return answer
				}))
				require.NoError(t, documents.Update(t.Context(), "report", 34, func([]byte) ([]byte, error) { return nil, nil }))
				require.NotZero(t, throttledAt)
			})
		}
	}
}

func TestServerThatWantsETagsWithoutQuotes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		bucket := inProcess(t, func(r *http.Request) *http.Response {
			if etag := r.Header.Get("If-Match"); strings.HasPrefix(etag, `"`) {
				return failure(http.StatusPreconditionFailed, "PreconditionFailed")
			} else if etag != "" {
				r.Header.Set("If-Match", `"`+etag+`"`)
			}
			return nil
		})
		_, err := objectfence.Open(t.Context(), bucket)
		require.ErrorContains(t, err, "set Bucket.UnquotedETags")

		bucket.UnquotedETags = true
		documents := open(t, bucket)
		late, err := documents.Read(t.Context(), "report", 34)
		require.NoError(t, err)
		require.NoError(t, documents.Update(t.Context(), "report", 35, func([]byte) ([]byte, error) { return nil, nil }))
		require.ErrorIs(t, late.Write(t.Context(), nil), fence.ErrStale)
	})
}
