package objectfence

import (
	"context"
	"errors"
	"io"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

var (
	errTooMany  = &ThrottledError{Err: notWritten(errors.New("429"))}
	errSlowDown = &ThrottledError{Err: errors.New("503")}
)

// gated is a store for many goroutines, whose requests fail with the error that gate returns.
type gated struct {
	mutex sync.Mutex
	store BlobStore
	gate  func(method, key string) error
}

func newGated(t *testing.T) *gated {
	return &gated{store: NewDirectory(t.TempDir()), gate: func(string, string) error { return nil }}
}

func (g *gated) pass(method, key string, request func() error) error {
	g.mutex.Lock()
	defer g.mutex.Unlock()
	if err := g.gate(method, key); err != nil {
		return err
	}
	return request()
}

func (g *gated) Get(ctx context.Context, key string) (body []byte, version string, err error) {
	err = g.pass("Get", key, func() error { body, version, err = g.store.Get(ctx, key); return err })
	return body, version, err
}

func (g *gated) Put(ctx context.Context, key string, body []byte, version string) (_ string, err error) {
	err = g.pass("Put", key, func() error { version, err = g.store.Put(ctx, key, body, version); return err })
	return version, err
}

func (g *gated) PutBlob(ctx context.Context, key, name string, data io.ReadSeeker) error {
	sent, _ := io.ReadAll(data) // also if the request is refused
	return g.pass("PutBlob", key, func() error { return g.store.PutBlob(ctx, key, name, strings.NewReader(string(sent))) })
}

func (g *gated) GetBlob(ctx context.Context, key, name string) (data io.ReadCloser, err error) {
	err = g.pass("GetBlob", key, func() error { data, err = g.store.GetBlob(ctx, key, name); return err })
	return data, err
}

func (g *gated) ListBlobs(ctx context.Context, key string) (names []string, err error) {
	err = g.pass("ListBlobs", key, func() error { names, err = g.store.ListBlobs(ctx, key); return err })
	return names, err
}

func (g *gated) DeleteBlob(ctx context.Context, key, name string) error {
	return g.pass("DeleteBlob", key, func() error { return g.store.DeleteBlob(ctx, key, name) })
}

func TestEveryRequestOutlastsThrottling(t *testing.T) {
	for _, throttled := range []error{errTooMany, errSlowDown} {
		synctest.Test(t, func(t *testing.T) {
			ctx, store, requests := t.Context(), newGated(t), map[string]int{}
			store.gate = func(method, _ string) error {
				if requests[method]++; requests[method]%3 != 0 {
					return throttled
				}
				return nil
			}
			guard := open(t, store)
			require.NoError(t, guard.Create(ctx, "result", 34, []byte("created")))
			require.NoError(t, guard.Update(ctx, "result", 34, func(old []byte) ([]byte, error) { return append(old, '!'), nil }))
			found, err := guard.Peek(ctx, "result")
			require.NoError(t, err)
			require.Equal(t, "created!", string(found))

			large, err := OpenLarge(ctx, store)
			require.NoError(t, err)
			require.NoError(t, store.store.PutBlob(ctx, "video", newBlobName(33), strings.NewReader("left over")))
			video, err := large.Read(ctx, "video", 34)
			require.NoError(t, err)
			require.NoError(t, video.Clean(ctx))
			data := strings.NewReader("-film")
			_, _ = data.ReadByte()
			require.NoError(t, video.Write(ctx, data))
			requireData(t, "film")(video.Open(ctx))
			requireData(t, "film")(large.Peek(ctx, "video"))
			blobs, err := store.store.ListBlobs(ctx, "video")
			require.NoError(t, err)
			require.Len(t, blobs, 1)
		})
	}
}

func requireData(t *testing.T, expected string) func(io.ReadCloser, error) {
	return func(data io.ReadCloser, err error) {
		require.NoError(t, err)
		defer data.Close()
		found, err := io.ReadAll(data)
		require.NoError(t, err)
		require.Equal(t, expected, string(found))
	}
}

// failWrites lets a write fail for ever with one error. It returns the times of its requests, and its error.
func failWrites(ctx context.Context, t *testing.T, failure error) (times []time.Duration, err error) {
	store := newGated(t)
	object, start := read(t, open(t, store), 34), time.Now()
	store.gate = func(method, _ string) error {
		if method != "Put" {
			return nil
		}
		times = append(times, time.Since(start))
		return failure
	}
	err = object.Write(ctx, []byte("document"))
	return times, err
}

func TestThrottledWriteIsGivenUpAfterAMinute(t *testing.T) {
	for failure, outcome := range map[error]error{errTooMany: ErrNotWritten, errSlowDown: ErrUnknownOutcome} {
		synctest.Test(t, func(t *testing.T) {
			times, err := failWrites(t.Context(), t, failure)
			require.ErrorIs(t, err, outcome)
			require.ErrorIs(t, err, failure)
			require.NotErrorIs(t, err, ErrConflict)
			require.InDelta(t, time.Minute, times[len(times)-1], float64(delays.Max))
			require.Less(t, len(times), 50)
		})
	}
}

func TestLostAnswersAreRetriedWithBackoff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		times, err := failWrites(t.Context(), t, errNoAnswer)
		require.ErrorIs(t, err, ErrUnknownOutcome)
		require.Len(t, times, attempts)
		require.Zero(t, times[1], "the first retry is immediate")
		require.Greater(t, times[attempts-1], 5*time.Second)
	})
}

func TestRetryAfterIsHonoured(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		times, _ := failWrites(t.Context(), t, &ThrottledError{Err: errTooMany.Err, RetryAfter: 20 * time.Second})
		require.Len(t, times, 4)
		require.Greater(t, times[1], 20*time.Second)

		times, _ = failWrites(t.Context(), t, &ThrottledError{Err: errTooMany.Err, RetryAfter: time.Minute})
		require.Len(t, times, 2)

		times, err := failWrites(t.Context(), t, &ThrottledError{Err: errTooMany.Err, RetryAfter: 1<<63 - 1})
		require.Len(t, times, 1)
		require.ErrorContains(t, err, "throttled for 2562047h")
	})
}

func TestRetriesEndWithTheContext(t *testing.T) {
	for failure, outcome := range map[error]error{errTooMany: ErrNotWritten, errSlowDown: ErrUnknownOutcome} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
			defer cancel()
			start := time.Now()
			_, err := failWrites(ctx, t, failure)
			require.ErrorIs(t, err, outcome)
			require.ErrorIs(t, err, context.DeadlineExceeded)
			require.Equal(t, 5*time.Second, time.Since(start))
		})
	}
}

func TestUnknownOutcomeIsNotAlsoARefusal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := &lossy{memory: memory{}}
		object := read(t, open(t, store), 34)
		store.lost = func(func()) { store.failure = errTooMany }
		err := object.Write(t.Context(), []byte("document"))
		require.ErrorIs(t, err, ErrUnknownOutcome)
		require.NotErrorIs(t, err, ErrNotWritten)
	})
}

// oneWriteASecond throttles the writes of a key that come less than a second after the last one that it has let pass.
func oneWriteASecond() func(method, key string) error {
	passed := map[string]time.Time{}
	return func(method, key string) error {
		if method != "Put" {
			return nil
		}
		if time.Since(passed[key]) < time.Second {
			return errTooMany
		}
		passed[key] = time.Now()
		return nil
	}
}

func TestManyGuardsOpenAStoreThatTakesOneWriteASecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := &gated{store: inMemory{objects: memory{}}, gate: oneWriteASecond()}
		var machines sync.WaitGroup
		for range 500 {
			machines.Go(func() {
				_, err := Open(t.Context(), store)
				assert.NoError(t, err)
			})
		}
		machines.Wait()
	})
}

// inMemory has no blobs, and needs no fsync.
type inMemory struct {
	BlobStore
	objects memory
}

func (s inMemory) Get(ctx context.Context, key string) ([]byte, string, error) {
	return s.objects.Get(ctx, key)
}

func (s inMemory) Put(ctx context.Context, key string, body []byte, version string) (string, error) {
	return s.objects.Put(ctx, key, body, version)
}

func TestOpenDoesWithoutSpareProbes(t *testing.T) {
	for crowded, triesSpare := range map[time.Duration]bool{0: false, 10 * time.Second: true} {
		synctest.Test(t, func(t *testing.T) {
			store, limit, start, tried := newGated(t), oneWriteASecond(), time.Now(), false
			store.gate = func(method, key string) error {
				if key != probeKey {
					tried = true
					return notWritten(errors.New("access denied"))
				}
				if time.Since(start) < crowded {
					return errTooMany
				}
				return limit(method, key)
			}
			open(t, store)
			require.Equal(t, triesSpare, tried)
		})
	}
}

func TestReaderNeedsNoRightToWrite(t *testing.T) {
	ctx, store := t.Context(), newGated(t)
	require.NoError(t, open(t, store).Create(ctx, "invoice", 34, []byte("paid")))
	large, err := OpenLarge(ctx, store)
	require.NoError(t, err)
	video, err := large.Read(ctx, "video", 34)
	require.NoError(t, err)
	require.NoError(t, video.Write(ctx, strings.NewReader("film")))

	store.gate = func(method, _ string) error {
		if !strings.HasPrefix(method, "Get") {
			return notWritten(errors.New("access denied"))
		}
		return nil
	}
	invoice, err := Peek(ctx, store, "invoice")
	require.NoError(t, err)
	require.Equal(t, "paid", string(invoice))
	requireData(t, "film")(PeekLarge(ctx, store, "video"))
}
