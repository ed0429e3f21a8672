package fence

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// site is a real HTTP server and its client, on a network in memory.
type site struct {
	t      *testing.T
	client *http.Client
	dials  atomic.Int32
	paused atomic.Pointer[chan struct{}]
}

// pause stops the client's reads on all its connections, as SIGSTOP would.
func (s *site) pause() (resume func()) {
	resumed := make(chan struct{})
	s.paused.Store(&resumed)
	return func() { close(resumed) }
}

type pausable struct {
	net.Conn
	site *site
}

func (p pausable) Read(data []byte) (int, error) {
	if resumed := p.site.paused.Load(); resumed != nil {
		<-*resumed
	}
	return p.Conn.Read(data)
}

// pipes is a listener for connections in memory.
type pipes chan net.Conn

func (p pipes) Addr() net.Addr { return &net.TCPAddr{} }
func (p pipes) Close() error   { close(p); return nil }

func (p pipes) Accept() (net.Conn, error) {
	if conn, open := <-p; open {
		return conn, nil
	}
	return nil, net.ErrClosed
}

// middleware hides the server's ResponseWriter from an http.ResponseController.
type middleware struct{ http.ResponseWriter }

// overEachProtocol runs a test in virtual time, with a function that starts a site.
func overEachProtocol(t *testing.T, test func(t *testing.T, start func(http.Handler) *site)) {
	for _, name := range []string{"HTTP1", "HTTP2", "HTTP1 wrapped", "HTTP2 wrapped"} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				test(t, func(next http.Handler) *site {
					return startSite(t, strings.HasPrefix(name, "HTTP2"), func(w http.ResponseWriter, r *http.Request) {
						if strings.HasSuffix(name, "wrapped") {
							w = &middleware{w}
						}
						next.ServeHTTP(w, r)
					})
				})
			})
		})
	}
}

func startSite(t *testing.T, http2 bool, handler http.HandlerFunc) *site {
	var protocols http.Protocols
	protocols.SetHTTP1(!http2)
	protocols.SetUnencryptedHTTP2(http2)
	listener, server := make(pipes), &http.Server{Handler: handler, Protocols: &protocols}
	go server.Serve(listener)
	t.Cleanup(func() {
		server.Close()
		<-time.After(time.Second) // the server lingers on a connection that it won't reuse
	})
	s := &site{t: t}
	dial := func(context.Context, string, string) (net.Conn, error) {
		s.dials.Add(1)
		near, far := net.Pipe()
		listener <- far
		return pausable{near, s}, nil
	}
	s.client = &http.Client{Transport: &http.Transport{Protocols: &protocols, DialContext: dial}}
	return s
}

// send starts a request. The channel gets its status, or 0 if it has no response. The response's body is not read.
func (s *site) send(token string, body io.Reader, headers ...string) <-chan int {
	request, err := http.NewRequestWithContext(s.t.Context(), "PUT", "http://127.0.0.1/a", body)
	require.NoError(s.t, err)
	request.Header.Set(TokenHeader, token)
	for _, header := range headers {
		name, value, _ := strings.Cut(header, ": ")
		request.Header.Set(name, value)
	}
	status := make(chan int, 1)
	go func() {
		defer close(status)
		if response, err := s.client.Do(request); err == nil {
			status <- response.StatusCode
		}
	}()
	synctest.Wait()
	return status
}

// halfSent returns a body that stops in its middle until it is resumed.
func halfSent() (body io.Reader, resume func() error) {
	rest, w := io.Pipe()
	return io.MultiReader(strings.NewReader("half"), rest), w.Close
}

// succeed requires that the token 35 is admitted in time.
func succeed(t *testing.T, guard *Guard, limit time.Duration) {
	ctx, cancel := context.WithTimeout(t.Context(), limit+time.Millisecond)
	defer cancel()
	require.NoError(t, guard.Do(ctx, "/a", 35, func() error { return nil }))
}

func TestAHigherTokenEndsTheReadsOfPausedRequests(t *testing.T) {
	overEachProtocol(t, func(t *testing.T, start func(http.Handler) *site) {
		guard, document := New(), "whole"
		s := start(guard.Handler(byPath, store(&document)))
		body, resume := halfSent()
		running, queued := s.send("34", body), s.send("34", strings.NewReader("queued"))
		defer resume()
		succeed(t, guard, 0)
		require.Equal(t, http.StatusPreconditionFailed, <-queued, "it could block the successor again")
		require.NoError(t, resume())
		require.Zero(t, <-running, "the handler has returned without a status, which must not become 200")
		require.Equal(t, "whole", document)
	})
}

func TestAHigherTokenEndsTheWritesOfPausedReaders(t *testing.T) {
	overEachProtocol(t, func(t *testing.T, start func(http.Handler) *site) {
		guard := New()
		s := start(guard.ReadSharedHandler(byPath, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			for err := error(nil); err == nil; {
				_, err = w.Write(make([]byte, 1<<16))
			}
		})))
		s.send("34", nil)
		s.send("34", nil)
		succeed(t, guard, responseGrace)
	})
}

func TestAHigherTokenEndsAnUpgradedConnection(t *testing.T) {
	for header, limit := range map[string]time.Duration{"Upgrade: websocket": 0, "Accept: */*": responseGrace} {
		synctest.Test(t, func(t *testing.T) {
			guard := New()
			startSite(t, false, guard.Handler(byPath, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				conn, _, _ := w.(http.Hijacker).Hijack()
				defer conn.Close()
				_, _ = io.Copy(io.Discard, conn)
			})).ServeHTTP).send("34", nil, header)
			succeed(t, guard, limit)
		})
	}
}

func TestEqualAndLowerTokensEndNoRequest(t *testing.T) {
	overEachProtocol(t, func(t *testing.T, start func(http.Handler) *site) {
		s := start(New().Handler(byPath, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(io.Discard, r.Body)
		})))
		body, resume := halfSent()
		running, equal, lower := s.send("34", body), s.send("34", nil), s.send("33", nil)
		<-time.After(time.Hour)
		require.NoError(t, resume())
		require.Equal(t, []int{200, 200, 412}, []int{<-running, <-equal, <-lower})
	})
}

func TestASlowStaleHandlerKeepsItsResponseAndConnection(t *testing.T) {
	overEachProtocol(t, func(t *testing.T, start func(http.Handler) *site) {
		guard, work := New(), time.Minute
		s := start(guard.Handler(byPath, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(io.Discard, r.Body)
			<-time.After(work)
		})))
		stale := s.send("34", strings.NewReader("whole"))
		succeed(t, guard, work)
		require.Equal(t, http.StatusOK, <-stale)
		<-time.After(time.Minute)
		require.Equal(t, http.StatusOK, <-s.send("35", nil))
		require.EqualValues(t, 1, s.dials.Load())
	})
}

func TestAStaleHandlerThatHasDecodedItsBodyKeepsItsResponse(t *testing.T) {
	for name, c := range map[string]struct {
		http2  bool
		body   io.Reader
		header string
	}{
		"known length":   {true, strings.NewReader("{}"), "Accept: */*"},
		"unknown length": {true, io.MultiReader(strings.NewReader("{}")), "Accept: */*"},
		"offer of h2c":   {false, strings.NewReader("{}"), "Upgrade: h2c"},
		"offer of TLS":   {false, strings.NewReader("{}"), "Upgrade: TLS/1.2"},
	} {
		synctest.Test(t, func(t *testing.T) {
			guard := New()
			stale := startSite(t, c.http2, guard.Handler(byPath, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
				defer r.Body.Close()
				_ = json.NewDecoder(r.Body).Decode(new(any))
				<-time.After(responseGrace / 2)
				if r.ContentLength > 0 {
					_, _ = io.Copy(io.Discard, r.Body)
				}
			})).ServeHTTP).send("34", c.body, c.header)
			succeed(t, guard, responseGrace)
			require.Equal(t, http.StatusOK, <-stale, name)
		})
	}
}

func TestARequestThatCannotBeEndedKeepsItsBody(t *testing.T) {
	overEachProtocol(t, func(t *testing.T, start func(http.Handler) *site) {
		guard, document := New(), ""
		s := start(http.TimeoutHandler(guard.Handler(byPath, store(&document)), time.Hour, ""))
		body, resume := halfSent()
		stale := s.send("34", body)
		time.AfterFunc(time.Second, func() { _ = resume() })
		succeed(t, guard, time.Second)
		require.Equal(t, http.StatusOK, <-stale)
		require.Equal(t, "half", document)
	})
}

// finished is like the writer of HTTP/2 after middleware has timed out and returned.
type finished struct{ http.ResponseWriter }

func (finished) SetReadDeadline(time.Time) error  { panic("the stream is gone") }
func (finished) SetWriteDeadline(time.Time) error { panic("the stream is gone") }

func TestMiddlewareMayReturnBeforeAStaleHandler(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		guard := New()
		slow := guard.Handler(byPath, http.HandlerFunc(func(http.ResponseWriter, *http.Request) { <-time.After(time.Minute) }))
		startSite(t, true, func(w http.ResponseWriter, r *http.Request) { slow.ServeHTTP(finished{w}, r) }).
			send("34", nil, "Upgrade: websocket")
		succeed(t, guard, time.Minute)
	})
}

func TestARefusedUploadIsNotAwaited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startSite(t, false, New().Handler(byPath, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			http.Error(w, strings.Repeat("no ", 2000), http.StatusForbidden)
		})).ServeHTTP)
		s.client.Transport.(*http.Transport).ExpectContinueTimeout = time.Hour
		began := time.Now()
		require.Equal(t, http.StatusForbidden, <-s.send("34", strings.NewReader("whole"), "Expect: 100-continue"))
		require.Zero(t, time.Since(began))
	})
}

func TestMiddlewareSeesWhatTheHandlerHasAddedToTheRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		routes, pattern := http.NewServeMux(), ""
		routes.Handle("PUT /a", store(new(string)))
		<-startSite(t, false, func(w http.ResponseWriter, r *http.Request) {
			New().Handler(byPath, routes).ServeHTTP(w, r)
			pattern = r.Pattern
		}).send("34", strings.NewReader("whole"))
		require.Equal(t, "PUT /a", pattern)
	})
}

// converse sends raw text on a new HTTP/1 connection, so that the test decides when each part of a request arrives.
func (s *site) converse(text string) (conn net.Conn, responses *bufio.Reader) {
	conn, err := s.client.Transport.(*http.Transport).DialContext(s.t.Context(), "", "")
	require.NoError(s.t, err)
	s.t.Cleanup(func() { conn.Close() })
	_, err = io.WriteString(conn, text)
	require.NoError(s.t, err)
	synctest.Wait()
	return conn, bufio.NewReader(conn)
}

// nextStatus returns the status of the next response, or 0 if there is none.
func nextStatus(responses *bufio.Reader) int {
	response, err := http.ReadResponse(responses, nil)
	if err != nil {
		return 0
	}
	return response.StatusCode
}

const (
	firstChunk = "PUT /a HTTP/1.1\r\nHost: a\r\nFencing-Token: 34\r\nTransfer-Encoding: chunked\r\n\r\n2\r\n{}\r\n"
	lastChunk  = "0\r\n\r\n"
)

func TestABodyThatEndsUnnoticedBreaksNoLaterRequest(t *testing.T) {
	for _, c := range []struct {
		flushes bool // otherwise middleware parses the form
		work    time.Duration
		status  int
	}{
		{false, responseGrace / 2, http.StatusOK},
		{false, time.Minute, http.StatusOK},
		{true, responseGrace / 2, http.StatusNoContent},
		{true, time.Minute, http.StatusNoContent},
	} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				guard := New()
				guarded := guard.Handler(byPath, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					if c.flushes {
						w.WriteHeader(http.StatusNoContent)
						w.(http.Flusher).Flush()
					}
					<-time.After(c.work)
				}))
				s := startSite(t, false, func(w http.ResponseWriter, r *http.Request) {
					_ = r.ParseForm()
					guarded.ServeHTTP(w, r)
				})
				form := map[bool]string{false: "application/x-www-form-urlencoded", true: "text/plain"}[c.flushes]
				stale := s.send("34", strings.NewReader("a=b"), "Content-Type: "+form)
				succeed(t, guard, c.work)
				require.Equal(t, c.status, <-stale)
				<-time.After(time.Minute)
				require.Equal(t, 2, <-s.send("35", nil)/100)
				<-time.After(c.work)
			})
		})
	}
}

func TestAHigherTokenEndsTheServersReadsOfPausedRequests(t *testing.T) {
	for name, handler := range map[string]http.HandlerFunc{
		"Close": func(_ http.ResponseWriter, r *http.Request) { _ = r.Body.Close() },
		"Flush": func(w http.ResponseWriter, _ *http.Request) { w.(http.Flusher).Flush() },
	} {
		synctest.Test(t, func(t *testing.T) {
			guard := New()
			_, responses := startSite(t, false, guard.Handler(byPath, handler).ServeHTTP).converse(firstChunk)
			succeed(t, guard, map[string]time.Duration{"Flush": responseGrace}[name])
			require.Zero(t, nextStatus(responses), name)
		})
	}
}

func TestAReadThatBeginsInAStaleRequestFails(t *testing.T) {
	overEachProtocol(t, func(t *testing.T, start func(http.Handler) *site) {
		guard, document := New(), "whole"
		stale := start(guard.Handler(byPath, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			<-time.After(responseGrace / 2)
			store(&document).ServeHTTP(w, r)
		}))).send("34", strings.NewReader("stale"))
		succeed(t, guard, responseGrace/2)
		require.Zero(t, <-stale)
		require.Equal(t, "whole", document)
	})
}

func TestAStaleHandlerKeepsItsResponseIfTheLastChunkCameAfterDecoding(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		guard := New()
		slow := guard.Handler(byPath, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			defer r.Body.Close()
			_ = json.NewDecoder(r.Body).Decode(new(any))
			<-time.After(time.Minute)
		}))
		conn, responses := startSite(t, false, slow.ServeHTTP).converse(firstChunk)
		go io.WriteString(conn, lastChunk)
		succeed(t, guard, time.Minute)
		require.Equal(t, http.StatusOK, nextStatus(responses))
	})
}

func TestAStaleHandlerThatHasClosedItsBodyKeepsItsConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		guard := New()
		s := startSite(t, false, guard.Handler(byPath, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			_ = r.Body.Close()
			<-time.After(time.Minute)
		})).ServeHTTP)
		stale := s.send("34", strings.NewReader("whole"))
		succeed(t, guard, time.Minute)
		require.Equal(t, http.StatusOK, <-stale)
		require.Equal(t, http.StatusOK, <-s.send("35", nil))
		require.EqualValues(t, 1, s.dials.Load())
	})
}

func TestUndeclaredTrailersReachTheHandler(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var sum string
		s := startSite(t, false, New().Handler(byPath, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(io.Discard, r.Body)
			sum = r.Trailer.Get("Sum")
		})).ServeHTTP)
		s.converse(firstChunk + "0\r\nSum: 1\r\n\r\n")
		require.Equal(t, "1", sum)
	})
}

func TestAHandlerThatMiddlewareHasLeftBehindBreaksNoLaterRequest(t *testing.T) {
	for _, timeout := range []time.Duration{time.Hour, time.Second / 2} { // its context is cancelled, or expires
		synctest.Test(t, func(t *testing.T) {
			guard := New()
			slow := guard.Handler(byPath, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
				<-time.After(time.Minute)
			}))
			s := startSite(t, false, func(w http.ResponseWriter, r *http.Request) {
				if r.Header.Get(TokenHeader) == "34" {
					ctx, cancel := context.WithTimeout(r.Context(), timeout)
					defer cancel()
					go slow.ServeHTTP(w, r.WithContext(ctx))
					<-time.After(time.Second)
				}
			})
			<-s.send("34", strings.NewReader("whole"))
			synctest.Wait() // the server clears the write deadline after its response
			succeed(t, guard, time.Minute)
			<-time.After(time.Minute)
			require.Equal(t, http.StatusOK, <-s.send("35", strings.NewReader("later")), timeout)
			require.EqualValues(t, 1, s.dials.Load(), timeout)
		})
	}
}

func TestAHigherTokenEndsRequestsWhoseContextsHaveExpired(t *testing.T) {
	overEachProtocol(t, func(t *testing.T, start func(http.Handler) *site) {
		guard := New()
		guarded := guard.ReadSharedHandler(byPath, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			for _, err := io.Copy(io.Discard, r.Body); err == nil; {
				_, err = w.Write(make([]byte, 1<<16))
			}
		}))
		s := start(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			ctx, cancel := context.WithTimeout(r.Context(), time.Second)
			defer cancel()
			guarded.ServeHTTP(w, r.WithContext(ctx))
		}))
		body, resume := halfSent()
		defer resume()
		s.send("34", body)
		s.send("34", nil)
		<-time.After(time.Minute)
		succeed(t, guard, responseGrace)
	})
}

// ParseForm reads more than 10 MB only from a body that MaxBytesReader limits. Otherwise FormValue returns nothing.
func TestALargeFormReachesTheHandlerIfMiddlewareAllowsIt(t *testing.T) {
	const size = 11 << 20
	var received int
	guarded := New().Handler(byPath, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		received = len(r.FormValue("text"))
	}))
	r := httptest.NewRequest(http.MethodPost, "/document", strings.NewReader("text="+strings.Repeat("a", size)))
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	r.Header.Set(TokenHeader, "34")
	http.MaxBytesHandler(guarded, 2*size).ServeHTTP(httptest.NewRecorder(), r)
	require.Equal(t, size, received)
}
