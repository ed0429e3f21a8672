// Package backoff computes exponential backoff with jitter, and waits. A simulator replaces the clock and the random
// numbers through the context.
package backoff

import (
	"context"
	"math/rand/v2"
	"time"
)

// Environment is the source of time and randomness.
type Environment interface {
	// Sleep waits for the duration. It returns an error if ctx ends first, or has ended.
	Sleep(ctx context.Context, duration time.Duration) error
	// Below returns a random number from 0 to limit-1.
	Below(limit int64) int64
}

type environmentKey struct{}

// With returns a context whose backoff uses the environment.
func With(ctx context.Context, e Environment) context.Context {
	return context.WithValue(ctx, environmentKey{}, e)
}

// From returns the environment of a context. The default is that of the operating system.
func From(ctx context.Context) Environment {
	if e, is := ctx.Value(environmentKey{}).(Environment); is {
		return e
	}
	return system{}
}

// Exponential is a backoff that doubles with each retry, from First up to Max.
type Exponential struct{ First, Max time.Duration }

// Ceiling returns the backoff without jitter for a retry, which is counted from zero.
func (b Exponential) Ceiling(retry int) time.Duration {
	delay := b.First
	for ; retry > 0 && delay < b.Max; retry-- {
		delay *= 2
	}
	return min(delay, b.Max)
}

// Delay returns the wait before a retry.
func (b Exponential) Delay(e Environment, retry int) time.Duration {
	return WithJitter(e, b.Ceiling(retry))
}

// WithJitter takes off up to half of a wait, so that clients which failed together don't retry together.
func WithJitter(e Environment, ceiling time.Duration) time.Duration {
	return ceiling - time.Duration(e.Below(int64(ceiling/2)+1))
}

// Sleep waits for the duration, and reports whether ctx has outlasted it.
func Sleep(ctx context.Context, duration time.Duration) bool {
	return From(ctx).Sleep(ctx, duration) == nil
}

type system struct{}

func (system) Below(limit int64) int64 { return rand.Int64N(limit) }

func (system) Sleep(ctx context.Context, duration time.Duration) error {
	select {
	case <-time.After(duration):
	case <-ctx.Done():
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return nil
}
