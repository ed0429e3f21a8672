package fence

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// request starts a request with the token 34. The function that it returns reads the whole response.
func (s *site) request(method, path string) func() (string, error) {
	request, err := http.NewRequestWithContext(s.t.Context(), method, "http://127.0.0.1"+path, nil)
	require.NoError(s.t, err)
	request.Header.Set(TokenHeader, "34")
	var response *http.Response
	responded := make(chan error, 1)
	go func() { response, err = s.client.Do(request); responded <- err }()
	synctest.Wait()
	return func() (string, error) {
		if err := <-responded; err != nil {
			return "", err
		}
		body, err := io.ReadAll(response.Body)
		return string(body), err
	}
}

func TestAHigherTokenEndsARequestWhoseConnectionAcceptsNothing(t *testing.T) {
	for name, output := range map[string]func(w http.ResponseWriter, data []byte){
		"Write": func(w http.ResponseWriter, data []byte) { _, _ = w.Write(data) },
		"ReadFrom": func(w http.ResponseWriter, data []byte) {
			_, _ = w.(io.ReaderFrom).ReadFrom(bytes.NewReader(data))
		},
		"small writes": func(w http.ResponseWriter, data []byte) {
			for part := range slices.Chunk(data[:1<<16], 100) {
				_, _ = w.Write(part)
				_ = http.NewResponseController(w).Flush()
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			overEachProtocol(t, func(t *testing.T, start func(http.Handler) *site) {
				guard, data, returned := New(), make([]byte, 1<<20), false
				s := start(guard.Handler(byPath, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					<-time.After(time.Second)
					output(w, data)
					if r.URL.Path == "/a" {
						<-time.After(time.Minute)
						returned = true
					}
				})))
				stale, other := s.request("GET", "/a"), s.request("GET", "/b")
				resume := s.pause()
				succeed(t, guard, responseGrace+time.Minute)
				require.True(t, returned, "the handler overlaps with its successor")
				resume()
				_, err := other()
				require.NoError(t, err)
				_, err = stale()
				require.Error(t, err)
			})
		})
	}
}

// stalled is a writer whose large writes begin only when it is resumed.
type stalled struct {
	*httptest.ResponseRecorder
	resume chan struct{}
}

func (stalled) SetWriteDeadline(time.Time) error { return nil }

func (s stalled) Write(p []byte) (int, error) {
	if len(p) > smallOutput {
		<-s.resume
	}
	return s.ResponseRecorder.Write(p)
}

func requestOverHTTP2() *http.Request {
	r := httptest.NewRequest("GET", "/a", nil)
	r.ProtoMajor = 2
	r.Header.Set(TokenHeader, "34")
	return r
}

func TestAnAbandonedWriteUsesACopyAndEndsBeforeTheRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		guard, w, served := New(), stalled{httptest.NewRecorder(), make(chan struct{})}, make(chan string, 1)
		guarded := guard.Handler(byPath, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			data := bytes.Repeat([]byte("a"), 1<<16)
			_, _ = w.Write(data)
			clear(data)
			http.Error(w, "too late", http.StatusInternalServerError)
		}))
		go func() { guarded.ServeHTTP(w, requestOverHTTP2()); served <- w.Body.String() }()
		synctest.Wait()
		succeed(t, guard, responseGrace)
		synctest.Wait()
		close(w.resume)
		require.Equal(t, strings.Repeat("a", 1<<16), <-served)
	})
}

type disconnected struct{ http.ResponseWriter }

func (disconnected) Write([]byte) (int, error) { return 0, io.ErrClosedPipe }

func TestOutputDoesNotPileUpAfterAFailedWrite(t *testing.T) {
	New().Handler(byPath, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		for range 100 {
			_, _ = w.Write(make([]byte, minPiece))
		}
		require.LessOrEqual(t, w.(*response).piece.Len(), minPiece)
	})).ServeHTTP(disconnected{httptest.NewRecorder()}, requestOverHTTP2())
}

func TestAPanicOfTheWriterReachesTheHandler(t *testing.T) {
	guarded := New().Handler(byPath, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.(http.Flusher).Flush()
	}))
	w := panicking{httptest.NewRecorder()}
	require.PanicsWithValue(t, "flush", func() { guarded.ServeHTTP(w, requestOverHTTP2()) })
}

type panicking struct{ http.ResponseWriter }

func (panicking) Flush() { panic("flush") }

func TestAStaleHandlersContextIsCancelledAfterTheGrace(t *testing.T) {
	for name, c := range map[string]struct {
		before, after string
		fails         bool
	}{
		"gives up silently":      {},
		"gives up in the middle": {before: "the first half"},
		"flushes as it gives up": {after: "the first half"},
		"answers with an error":  {after: "cancelled", fails: true},
	} {
		t.Run(name, func(t *testing.T) {
			overEachProtocol(t, func(t *testing.T, start func(http.Handler) *site) {
				guard, began := New(), time.Now()
				stale := start(guard.Handler(byPath, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					_, _ = io.Copy(w, strings.NewReader(c.before))
					ctx, cancel := context.WithTimeout(r.Context(), time.Hour)
					defer cancel()
					if <-ctx.Done(); c.fails {
						w.WriteHeader(http.StatusServiceUnavailable)
					}
					_, _ = io.Copy(w, strings.NewReader(c.after))
				}))).request("GET", "/a")
				succeed(t, guard, responseGrace)
				require.Equal(t, responseGrace, time.Since(began))
				body, err := stale()
				require.Equal(t, c.fails, err == nil, "only an error may look complete")
				require.Equal(t, c.fails, body == "cancelled")
			})
		})
	}
}

// The handler stands for a proxy, whose backend goes on with a write that the proxy has stopped waiting for.
func TestAStaleWriteKeepsItsContextAndItsResponse(t *testing.T) {
	overEachProtocol(t, func(t *testing.T, start func(http.Handler) *site) {
		guard, began := New(), time.Now()
		stale := start(guard.Handler(byPath, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			select {
			case <-r.Context().Done():
			case <-time.After(time.Minute):
			}
		}))).request("PUT", "/a")
		succeed(t, guard, time.Minute)
		require.Equal(t, time.Minute, time.Since(began))
		_, err := stale()
		require.NoError(t, err)
	})
}

func TestAStaleSharedReadOfAnyMethodIsCancelled(t *testing.T) {
	overEachProtocol(t, func(t *testing.T, start func(http.Handler) *site) {
		guard := New()
		stale := start(guard.ReadSharedHandler(byPath, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			<-r.Context().Done()
		}))).request("POST", "/a")
		succeed(t, guard, responseGrace)
		_, err := stale()
		require.Error(t, err)
	})
}

func TestASlowStaleHandlersLargeResponseArrives(t *testing.T) {
	overEachProtocol(t, func(t *testing.T, start func(http.Handler) *site) {
		guard, document := New(), strings.Repeat("0123456789", 100_000)
		stale := start(guard.Handler(byPath, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			for _, part := range []string{document[:10], document[10:20], document[20 : len(document)-10]} {
				<-time.After(time.Minute)
				_, _ = io.WriteString(w, part)
			}
			_, _ = io.WriteString(w, document[len(document)-10:])
		}))).request("GET", "/a")
		go guard.Do(t.Context(), "/a", 35, nothing)
		body, err := stale()
		require.NoError(t, err)
		require.Equal(t, document, body)
	})
}

func TestAHigherTokenEndsAnEndlessResponse(t *testing.T) {
	overEachProtocol(t, func(t *testing.T, start func(http.Handler) *site) {
		guard := New()
		go start(guard.Handler(byPath, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			for err := error(nil); err == nil; _, err = w.Write(make([]byte, smallOutput)) {
				<-time.After(300 * time.Millisecond)
			}
		}))).request("GET", "/a")()
		succeed(t, guard, 2*responseGrace+time.Second)
	})
}
