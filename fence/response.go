package fence

import (
	"bufio"
	"bytes"
	"context"
	"io"
	"net"
	"net/http"
	"sync"
)

const (
	sniffed     = 512       // the bytes from which a server or middleware guesses a missing Content-Type
	smallOutput = 2 << 10   // a server buffers this much of a response, so writing it does not wait for the client
	minPiece    = 32 << 10  // smaller writes are collected, because a goroutine for each would be slow
	maxPiece    = 256 << 10 // larger writes are copied in pieces
)

var pieces = sync.Pool{New: func() any { return new(bytes.Buffer) }}

// response is the handler's ResponseWriter. Its calls fail when the exchange is aborted.
//
// Over HTTP/1, a deadline ends a blocked call. Over HTTP/2, a deadline only queues a reset of the stream, which is
// never sent if the connection accepts nothing. So there a call that may block runs in a goroutine, on a copy of the
// data, and the handler can abandon it.
type response struct {
	x       *exchange
	begun   bool          // the handler has chosen its status
	failed  bool          // that status is an error
	broken  error         // of the server's writer; without it, output would pile up in the piece
	piece   *bytes.Buffer // output that the server has not got yet; nil until it is needed
	running chan any      // of an abandoned call, which still uses the server's writer and the piece
}

func (r *response) Unwrap() http.ResponseWriter { return r.x.w }

func (r *response) Header() http.Header {
	if r.running != nil {
		return http.Header{}
	}
	return r.x.w.Header()
}

func (r *response) WriteHeader(status int) {
	if r.x.beginWrite(0) != nil {
		return
	}
	defer r.x.endWrite()
	if status < http.StatusOK { // such a status is sent at once
		_ = r.await(func() error { r.x.w.WriteHeader(status); return nil })
		return
	}
	if !r.begun {
		r.begun, r.failed = true, status >= http.StatusBadRequest
	}
	r.x.w.WriteHeader(status)
}

func (r *response) Write(p []byte) (n int, err error) {
	if err := r.x.beginWrite(len(p)); err != nil {
		return 0, err
	}
	defer r.x.endWrite()
	r.begun = true
	if r.x.abandon == nil {
		return r.x.w.Write(p)
	}
	if r.broken != nil {
		return 0, r.broken
	}
	if r.piece == nil {
		if n, err = r.writeFirst(p); n == len(p) || err != nil {
			return n, err
		}
	}
	for n < len(p) {
		copied, _ := r.piece.Write(p[n:min(len(p), n+maxPiece)])
		if r.piece.Len() >= minPiece {
			if err := r.await(r.sendPiece); err != nil {
				return n, err
			}
		}
		n += copied
	}
	return n, nil
}

// writeFirst passes on as much of the first write as can't block. The server reads the headers then, which in an
// abandoned call would race with the handler.
func (r *response) writeFirst(p []byte) (int, error) {
	r.piece = pieces.Get().(*bytes.Buffer)
	switch {
	case len(p) <= smallOutput:
		return r.x.w.Write(p)
	case r.Header().Get("Content-Type") == "":
		return r.x.w.Write(p[:sniffed])
	}
	return r.x.w.Write(nil)
}

func (r *response) sendPiece() error {
	if r.piece != nil && r.broken == nil {
		_, r.broken = r.piece.WriteTo(r.x.w)
	}
	return r.broken
}

// ReadFrom lets an HTTP/1 server use sendfile. The first bytes go through Write, because the wait for a source that is
// slow to begin would otherwise count as a wait for the client.
func (r *response) ReadFrom(source io.Reader) (int64, error) {
	direct, can := r.x.w.(io.ReaderFrom)
	if !can || r.x.abandon != nil {
		return io.Copy(struct{ io.Writer }{r}, source)
	}
	first, err := io.Copy(struct{ io.Writer }{r}, io.LimitReader(source, sniffed))
	if first < sniffed || err != nil {
		return first, err
	}
	if err := r.x.beginWrite(smallOutput); err != nil {
		return first, err
	}
	defer r.x.endWrite()
	rest, err := direct.ReadFrom(source)
	return first + rest, err
}

func (r *response) Flush() { _ = r.FlushError() }

func (r *response) FlushError() error {
	if err := r.x.beginWrite(smallOutput); err != nil {
		return err
	}
	defer r.x.endWrite()
	if r.x.abandon != nil && !r.begun { // as in writeFirst
		r.x.w.WriteHeader(http.StatusOK)
	}
	r.begun = true
	return r.await(func() error {
		if err := r.sendPiece(); err != nil {
			return err
		}
		return http.NewResponseController(r.x.w).Flush()
	})
}

// Hijack counts as a write that never ends, because the handler may wait for its client at any time afterwards.
func (r *response) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	if err := r.x.beginWrite(smallOutput); err != nil {
		return nil, nil, err
	}
	conn, buffers, err := http.NewResponseController(r.x.w).Hijack()
	if err != nil {
		r.x.endWrite()
	}
	return conn, buffers, err
}

// CloseNotify is for frameworks such as Gin, which panic if a writer lacks it.
func (r *response) CloseNotify() <-chan bool {
	closed := make(chan bool, 1)
	context.AfterFunc(&r.x.handlerCtx, func() { closed <- true })
	return closed
}

// await makes a call that may wait for the client. A panic is passed to the handler's goroutine, because in another one
// it would stop the whole server.
func (r *response) await(call func() error) error {
	if r.x.abandon == nil {
		return call()
	}
	var err error
	done := make(chan any, 1)
	go func() {
		defer func() { done <- recover() }()
		err = call()
	}()
	select {
	case panicked := <-done:
		if panicked != nil {
			panic(panicked)
		}
		return err
	case <-r.x.abandon:
		r.running = done
		return errInterrupted
	}
}

// finish may wait for a paused client, so it runs when the resource is free again. The server's writer must not be in
// use when ServeHTTP returns.
func (r *response) finish() {
	if r.running != nil {
		<-r.running
	} else if r.sendPiece() == nil && r.piece != nil {
		pieces.Put(r.piece)
		r.piece = nil
	}
}
