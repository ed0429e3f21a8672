package fence

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math"
	"net/http"
	"os"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// responseGrace is how long a stale request may go on undisturbed. Without it, a client that is not paused would lose
// the response to a change that has taken effect.
const responseGrace = 2 * time.Second

var (
	errInterrupted = fmt.Errorf("fence: a higher token has ended this request: %w", os.ErrDeadlineExceeded)
	longAgo        = time.Unix(1, 0)
	limitedBody    = reflect.TypeOf(http.MaxBytesReader(nil, nil, 0))
)

// exchange is the input and output of an admitted request, which a higher token interrupts.
type exchange struct {
	w          http.ResponseWriter
	ctx        context.Context
	body       io.ReadCloser
	upgrades   bool // the handler may take over the connection, as for a WebSocket
	onlyReads  bool // it is a GET, a HEAD or a shared read
	response   response
	handlerCtx watchedContext
	cancel     context.CancelCauseFunc
	abandon    chan struct{} // closed when the exchange is aborted; nil over HTTP/1

	mu         sync.Mutex
	original   *http.Request
	guarded    http.Request // the handler's copy
	reading    bool         // the handler has not seen the end of the body, or had not when the request became stale
	waiting    bool         // the handler is in Read or Close
	writing    bool         // the handler is in a call that may wait for the client to accept output
	unread     int64        // bytes of the body; negative if its length is unknown
	stale      bool
	timer      *time.Timer // calls expire; nil unless the request is stale and unfinished
	expired    bool        // the grace is over
	lateOutput int         // bytes written since then
	lateLimit  time.Time   // when that output must be complete
	aborted    bool
}

// watchedContext notes whether the handler could have noticed a cancellation.
type watchedContext struct {
	context.Context
	watched atomic.Bool
}

func (c *watchedContext) Done() <-chan struct{} {
	c.watched.Store(true)
	return c.Context.Done()
}

func (c *watchedContext) Err() error {
	err := c.Context.Err()
	if err != nil {
		c.watched.Store(true)
	}
	return err
}

func newExchange(w http.ResponseWriter, r *http.Request, onlyReads bool) *exchange {
	x := &exchange{
		w: w, ctx: r.Context(), body: r.Body, upgrades: mayUpgrade(r), onlyReads: onlyReads, original: r,
		reading: r.Body != nil && r.Body != http.NoBody, unread: cmp.Or(r.ContentLength, -1),
	}
	x.response.x = x
	x.handlerCtx.Context, x.cancel = context.WithCancelCause(x.ctx)
	if r.ProtoMajor > 1 {
		x.abandon = make(chan struct{})
	}
	return x
}

// mayUpgrade ignores the upgrades that Java's clients and curl offer with ordinary requests, and that Go never accepts.
func mayUpgrade(r *http.Request) bool {
	protocol := r.Header.Get("Upgrade")
	return protocol != "" && protocol != "h2c" && !strings.HasPrefix(protocol, "TLS/")
}

// serve passes a copy of the request. If the server found another body in the original, it would wait for an upload
// that the handler has refused. The original gets the handler's changes, such as a form whose files must be removed.
func (x *exchange) serve(next http.Handler, r *http.Request) {
	x.guarded = *r.WithContext(&x.handlerCtx)
	if x.body != nil && x.body != http.NoBody {
		x.guarded.Body = requestBody{x}
	}
	if reflect.TypeOf(x.body) == limitedBody { // ParseForm reads more than 10 MB only from this type
		x.guarded.Body = http.MaxBytesReader(x.w, x.guarded.Body, math.MaxInt64)
	}
	defer func() {
		x.mu.Lock()
		defer x.mu.Unlock()
		x.guarded.Body = x.body
		*r = x.guarded
		if r.Context() == &x.handlerCtx { // the guard cancels that one before outer middleware goes on
			*r = *r.WithContext(x.ctx)
		}
	}()
	next.ServeHTTP(&x.response, &x.guarded)
}

func (x *exchange) interrupt() {
	x.mu.Lock()
	defer x.mu.Unlock()
	// Without a deadline the reads must go on, or a handler that gives up would answer 200.
	if _, can := unwrap(x.w).(interface{ SetWriteDeadline(time.Time) error }); !can {
		slog.Warn("a stale request can't be ended", "writer", fmt.Sprintf("%T", x.w))
		return
	}
	x.timer = time.AfterFunc(responseGrace, x.expire)
	if x.upgrades || x.reading && x.waiting {
		x.abort()
	}
	// If middleware has returned before the handler, the deadline of a failed read would hit a later request.
	x.stale = x.aborted || !errors.Is(x.ctx.Err(), context.Canceled)
}

// expire ends the waits of a stale handler. One that is only slow keeps its connection, and can still respond.
func (x *exchange) expire() {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.timer == nil {
		return
	}
	x.expired = true
	if x.writing {
		x.abort()
	}
	// A handler that waits for a write on another server, as a proxy does, would return at the cancellation. That write
	// could then land after the successor's.
	if x.onlyReads || x.aborted {
		x.cancel(errInterrupted)
	}
}

// abort makes all input and output fail, so that the client gets no complete response. Writes need the read deadline
// too: before an HTTP/1 server sends the handler's output, it reads the rest of the body.
func (x *exchange) abort() {
	if x.abandon != nil && !x.aborted {
		close(x.abandon)
	}
	x.aborted = true
	x.expireDeadline((*http.ResponseController).SetWriteDeadline)
	x.expireDeadline((*http.ResponseController).SetReadDeadline)
}

// finish runs when the resource is free again.
func (x *exchange) finish() {
	x.mu.Lock()
	// A handler that has given up because of its context would answer 200, or its partial response would look complete.
	// Output after the cancellation proves nothing, because a deferred flush or a framework writes then too.
	// If the outer context has ended as well, the connection may have gone on to later requests.
	if x.expired && x.onlyReads && x.handlerCtx.watched.Load() && !x.response.failed && x.ctx.Err() == nil {
		x.abort()
	}
	// An HTTP/1 server watches the connection with a read of its own. If that has timed out, it has cancelled the
	// contexts of all later requests.
	if x.aborted {
		closeAfterResponse(x.w)
	}
	x.stale, x.timer = false, nil // a read that the handler has left behind must not touch the ResponseWriter any more
	x.mu.Unlock()
	x.cancel(nil)
	x.response.finish()
}

// closeAfterResponse keeps an HTTP/1 server from reusing the connection. The header "Connection: close" would have no
// effect once the handler has begun its response, but an exceeded MaxBytesReader has.
func closeAfterResponse(w http.ResponseWriter) {
	_, _ = http.MaxBytesReader(unwrap(w), io.NopCloser(strings.NewReader("x")), 0).Read(make([]byte, 1))
}

// expireDeadline survives middleware that has timed out and returned before the handler. The writer of HTTP/2 panics
// then, which in the goroutine of an interruption would stop the whole server.
func (x *exchange) expireDeadline(set func(*http.ResponseController, time.Time) error) {
	defer func() { _ = recover() }()
	_ = set(http.NewResponseController(unwrap(x.w)), longAgo)
}

// beginWrite returns errInterrupted unless the handler may write n bytes. A slow handler gets another grace for its
// response. That runs out only once the output is no longer small, or an endless stream would block the successor.
func (x *exchange) beginWrite(n int) error {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.expired && x.timer != nil {
		if x.lateOutput < smallOutput {
			x.lateLimit = time.Now().Add(responseGrace)
			x.timer.Reset(responseGrace)
			x.lateOutput += n
		} else if !time.Now().Before(x.lateLimit) {
			x.abort()
		}
	}
	if x.aborted {
		return errInterrupted
	}
	x.writing = true
	return nil
}

func (x *exchange) endWrite() {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.writing = false
}

// beginRead reports whether the handler may wait for the body.
func (x *exchange) beginRead() bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.waiting = !x.stale || !x.reading
	return x.waiting
}

// endRead notes a read of n bytes, and returns errInterrupted if the body had not ended when the request became stale.
// The client then gets no response. Otherwise a handler that just returns after a failed read would answer 200.
func (x *exchange) endRead(n int, ended bool) error {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.waiting = false
	if x.stale && x.reading {
		x.abort()
		return errInterrupted
	}
	if ended && x.original.Trailer != nil && x.guarded.Trailer == nil { // undeclared trailers arrive in a new map
		x.guarded.Trailer = x.original.Trailer
	}
	x.unread -= int64(n)
	x.reading = x.reading && !ended && x.unread != 0 // a decoder may never read as far as io.EOF
	return nil
}

type requestBody struct{ x *exchange }

func (b requestBody) Read(p []byte) (int, error) {
	if !b.x.beginRead() {
		return 0, cmp.Or(b.x.endRead(0, false), errInterrupted)
	}
	n, err := b.x.body.Read(p)
	return n, cmp.Or(b.x.endRead(n, err != nil), err)
}

// Close can block as Read does, because the server reads the rest of the body. In a stale request it leaves that to the
// server, and aborts nothing: a deferred Close comes after the handler's change, whose response must arrive.
func (b requestBody) Close() error {
	if !b.x.beginRead() {
		return nil
	}
	err := b.x.body.Close()
	return cmp.Or(b.x.endRead(0, true), err)
}

// unwrap returns the server's ResponseWriter. Unlike http.ResponseController, it also sees through middleware that
// embeds the ResponseWriter without an Unwrap method, as most hand-written middleware does.
func unwrap(w http.ResponseWriter) http.ResponseWriter {
	switch w := w.(type) {
	case interface{ SetReadDeadline(time.Time) error }:
	case interface{ Unwrap() http.ResponseWriter }:
		return unwrap(w.Unwrap())
	default:
		if wrapper := reflect.Indirect(reflect.ValueOf(w)); wrapper.Kind() == reflect.Struct {
			if field := wrapper.FieldByName("ResponseWriter"); field.IsValid() {
				if inner, is := field.Interface().(http.ResponseWriter); is {
					return unwrap(inner)
				}
			}
		}
	}
	return w
}
