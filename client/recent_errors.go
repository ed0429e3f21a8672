package client

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// recentErrors are the errors since a server last executed a request. They explain the error of a caller whose time is
// up.
type recentErrors struct {
	some      atomic.Bool // there is at least one error; false for most answers
	mutex     sync.Mutex
	latest    error            // perhaps a *RefusedError
	byAddress map[string]error // the latest error of each address
}

// errNoAnswer is the error of an address that did not answer.
var errNoAnswer = errors.New("no answer")

func (r *recentErrors) add(address string, err error) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.latest = err
	r.set(address, err)
}

// addSilence records that an address did not answer before the caller's time was up. An earlier error of the address
// says more and is kept.
func (r *recentErrors) addSilence(address string) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if r.byAddress[address] == nil {
		r.set(address, errNoAnswer)
	}
}

func (r *recentErrors) set(address string, err error) {
	if r.byAddress == nil {
		r.byAddress = make(map[string]error)
	}
	r.byAddress[address] = err
	r.some.Store(true)
}

// clear is called with each answer.
func (r *recentErrors) clear() {
	if !r.some.Load() {
		return
	}
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.latest, r.byAddress = nil, nil
	r.some.Store(false)
}

// EndpointError is the latest error from one server, or the reason why it could not be reached.
type EndpointError struct {
	Endpoint string
	Err      error
}

func (e *EndpointError) Error() string { return e.Endpoint + ": " + e.Said() }

// Said returns the error's text without the endpoint and without the text that gRPC adds.
func (e *EndpointError) Said() string { return plain(e.Err) }

func (e *EndpointError) Unwrap() error { return e.Err }

func plain(err error) string {
	if refusal, is := errors.AsType[*RefusedError](err); is {
		if refusal.Detail != "" {
			return strings.TrimSuffix(refusal.Detail, ".")
		}
		return refusal.Why()
	}
	rpc, is := status.FromError(err)
	switch {
	case !is:
		return err.Error()
	case rpc.Code() == codes.DeadlineExceeded, rpc.Code() == codes.Canceled && strings.HasPrefix(rpc.Message(), context.Canceled.Error()):
		return errNoAnswer.Error()
	case rpc.Code() == codes.Unimplemented && strings.HasPrefix(rpc.Message(), "unknown "): // service or method
		return "the server or its leader is too old for this call: " + rpc.Message()
	}
	text := rpc.Message()
	if _, quoted, wrapped := strings.Cut(text, "desc = "); wrapped {
		if inner, err := strconv.Unquote(quoted); err == nil {
			text = inner
		}
	}
	text, _, _ = strings.Cut(text, ". If you upgraded from a grpc-go") // misleading, since the usual cause is a wrong port
	text = strings.TrimPrefix(text, "transport: ")
	return strings.TrimPrefix(text, "Error while dialing: ")
}
