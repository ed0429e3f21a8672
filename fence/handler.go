package fence

import (
	"errors"
	"log/slog"
	"net/http"
	"strconv"
)

const (
	// TokenHeader is the request header that carries the token, a decimal number.
	TokenHeader = "Fencing-Token"
	// HighestHeader is the response header with the highest token that the resource has seen. It is sent when a stale
	// token is refused.
	HighestHeader = "Fencing-Token-Highest"
	// SeatHeader is the request header that carries the seat of a semaphore's holder, a decimal number.
	SeatHeader = "Fencing-Seat"
)

// Handler returns a handler that guards the requests that it passes to next, both reads and writes, as Do guards
// operations. While next serves a request, no other request for the same resource is admitted. The function resource
// returns the name of a request's resource.
//
// Handler refuses requests with the reason in plain text:
//
//	428 Precondition Required   no Fencing-Token header
//	400 Bad Request             one that is no decimal number from 1 to 2^64-1, or two of them
//	412 Precondition Failed     a stale token; Fencing-Token-Highest and the text name the highest
//	503 Service Unavailable     the guard is closed or cannot keep its marks
//
// A paused client does not block its successor. When a higher token is presented, reads of an unfinished request body
// fail, and that client gets no response. Two seconds later, a blocked write fails. A handler that is only slow then
// gets two more seconds to send its response. The successor is admitted when next has returned.
//
// The context of a GET or HEAD is cancelled after those first two seconds. If next has used that context, it may have
// given up, so the client gets a complete response only with a status of 400 or more. Other methods keep their context
// unless their connection breaks, so next must not wait for it alone. Pass context.WithoutCancel to a write on another
// server: if next abandoned that write, it could land after the successor's.
//
// Middleware around the guard must embed the ResponseWriter, or have an Unwrap method. The guard wraps it too, and may
// buffer 32 KiB until next flushes or returns.
func (g *Guard) Handler(resource func(*http.Request) string, next http.Handler) http.Handler {
	return g.guardRequests(false, resource, next)
}

// ReadSharedHandler is Handler for requests that change nothing, which it guards as ReadShared does. Route only such
// requests to it, and the others to a Handler of the same guard. It cancels a stale request of any method.
func (g *Guard) ReadSharedHandler(resource func(*http.Request) string, next http.Handler) http.Handler {
	return g.guardRequests(true, resource, next)
}

// SeatHandler is Handler for the holders of a semaphore. It guards each request under the [SeatKey] of its resource and
// of the seat in its Fencing-Seat header. So requests for different seats run at the same time, and next must touch
// only what belongs to the request's [Seat]. A missing or malformed seat is refused as such a token is.
//
// The other handlers ignore the header. Otherwise a stale holder would get past a mark by naming a seat.
func (g *Guard) SeatHandler(resource func(*http.Request) string, next http.Handler) http.Handler {
	guarded := g.Handler(func(r *http.Request) string { return SeatKey(resource(r), Seat(r)) }, next)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case len(r.Header.Values(SeatHeader)) == 0:
			http.Error(w, "this resource is guarded by seat: send the seat of your semaphore in the header "+
				SeatHeader, http.StatusPreconditionRequired)
		case Seat(r) == 0:
			http.Error(w, "the header "+SeatHeader+" must be given once, as a decimal number from 1 to 65535",
				http.StatusBadRequest)
		default:
			guarded.ServeHTTP(w, r)
		}
	})
}

// Seat returns the semaphore's permit in the Fencing-Seat header of a request, or 0 unless that is one number from 1 to
// 65535.
func Seat(r *http.Request) int {
	values := r.Header.Values(SeatHeader)
	if len(values) != 1 {
		return 0
	}
	seat, err := strconv.ParseUint(values[0], 10, 16)
	if err != nil {
		return 0
	}
	return int(seat)
}

func (g *Guard) guardRequests(shared bool, resource func(*http.Request) string, next http.Handler) http.Handler {
	admit := g.Do
	if shared {
		admit = g.ReadShared
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		values := r.Header.Values(TokenHeader)
		if len(values) == 0 {
			http.Error(w, "this resource is guarded: send the token of your lock in the header "+
				TokenHeader, http.StatusPreconditionRequired)
			return
		}
		token, err := strconv.ParseUint(values[0], 10, 64)
		if len(values) > 1 || err != nil || token == 0 {
			http.Error(w, "the header "+TokenHeader+" must be given once, as a decimal number from 1 to 2^64-1",
				http.StatusBadRequest)
			return
		}
		name := resource(r)
		x := newExchange(w, r, shared || r.Method == http.MethodGet || r.Method == http.MethodHead)
		defer x.finish()
		err = admit(r.Context(), name, Token(token), func() error {
			stop, err := g.AfterStale(name, Token(token), x.interrupt)
			if err != nil {
				return err
			}
			defer stop()
			x.serve(next, r)
			return nil
		})
		if err != nil {
			answerRefusal(w, r, err)
		}
	})
}

// answerRefusal tells the client why its request was refused. Problems of the guard's own disk go to the owner's log,
// not to clients.
func answerRefusal(w http.ResponseWriter, r *http.Request, refusal error) {
	if stale, ok := errors.AsType[*StaleError](refusal); ok {
		w.Header().Set(HighestHeader, strconv.FormatUint(uint64(stale.Highest), 10))
		http.Error(w, stale.Error(), http.StatusPreconditionFailed)
		return
	}
	if r.Context().Err() == nil {
		slog.ErrorContext(r.Context(), "request refused by its guard", "path", r.URL.Path, "error", refusal)
	}
	http.Error(w, "the guard of this resource cannot let anybody in now", http.StatusServiceUnavailable)
}
