package objectfence

import (
	"context"
	"crypto/rand"
	"errors"
)

// Store is what a guard needs of an object store. Its methods may be called from many goroutines. Reads must see every
// write that was acknowledged before. The package storetest checks an implementation.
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

// probeKey is the object on which Open tries the store.
const probeKey = "fence-probe"

// probe proves that the store refuses a write whose condition does not hold. Several guards may probe at the same time.
func probe(ctx context.Context, store Store) error {
	version, err := replaceProbe(ctx, store)
	if err != nil {
		return err
	}
	for _, gone := range []string{"", version} {
		refused, err := writeProbe(ctx, store, gone)
		if err != nil {
			return err
		}
		if !refused {
			return ErrUnconditional
		}
	}
	return nil
}

// replaceProbe returns a version that the probe object has had, and has no more. A refusal does not prove that: S3 also
// refuses a write while that of another guard is under way.
func replaceProbe(ctx context.Context, store Store) (version string, err error) {
	for range attempts {
		refused, err := writeProbe(ctx, store, version)
		if err != nil || version != "" && !refused {
			return version, err
		}
		_, now, err := store.Get(ctx, probeKey)
		if err != nil || version != "" && now != version {
			return version, err
		}
		version = now
	}
	return "", errors.New("the store refuses writes whose condition holds, or its reads don't show them")
}

// writeProbe reports whether the store refused the write because of its condition.
func writeProbe(ctx context.Context, store Store, version string) (refused bool, err error) {
	for range attempts {
		_, err = store.Put(ctx, probeKey, []byte(rand.Text()), version)
		if errors.Is(err, ErrPreconditionFailed) {
			return true, nil
		}
		if err == nil || errors.Is(err, ErrNotWritten) {
			break
		}
	}
	return false, err
}
