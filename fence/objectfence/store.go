package objectfence

import "context"

// Store is what a guard needs of an object store. Its methods may be called from many goroutines. Reads must see every
// write that was acknowledged before. The error of a request that the store has throttled wraps a *ThrottledError. The
// package storetest checks an implementation.
type Store interface {
	// Get returns an object and its version. If there is none, the version is empty, and the error nil. If writes
	// overlap the call, the version may be that of an earlier body than the one returned: a write on it just fails. It
	// must never be that of a later body.
	Get(ctx context.Context, key string) (body []byte, version string, err error)

	// Put writes an object if it still has this version. An empty version means that there must be none yet. Put
	// returns the new version. It sends the write once: if a repeated write is refused because the first one took
	// effect, nobody can tell. The error wraps ErrPreconditionFailed or ErrNotWritten only if the write never takes
	// effect.
	Put(ctx context.Context, key string, body []byte, version string) (string, error)
}
