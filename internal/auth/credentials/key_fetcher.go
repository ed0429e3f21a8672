package credentials

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"regexp"
	"slices"
	"sync"
	"time"

	"lockd/internal/sys/backoff"
	"lockd/internal/sys/hostnames"
	"lockd/internal/sys/socket"
)

const (
	// fetchInterval bounds how long a key that its issuer has withdrawn stays in use.
	fetchInterval = time.Minute
	// fetchPause follows a fetch that has failed or that a JWT has caused, because anybody can make up a key ID. It is
	// shorter than the time for which clients repeat a denied call.
	fetchPause = time.Second
	// maxBackoff bounds the further wait after failures, which a demand ends unless the issuer has asked for it.
	maxBackoff = 15 * time.Second
	// minFetchTimeout bounds one request for a key set. An issuer that needs longer gets up to maxFetchTimeout.
	minFetchTimeout, maxFetchTimeout = 10 * time.Second, time.Minute
)

// KeyFetcher fetches the keys of the issuers that have an address. Each has a goroutine of its own, so that no call and
// no other issuer waits for it. Create one with NewKeyFetcher, and give it to Reloader.FetchKeys.
type KeyFetcher struct {
	// OwnsDirectory, if set before Run, puts saving off while the file's path leads into somebody else's directory.
	OwnsDirectory func() bool

	file    string // keeps the keys for the next process; empty: none does
	saved   []byte // what Run has last written to the file, or found in it
	logger  *slog.Logger
	fetch   func(keyAddress, context.Context) (string, error)
	changed chan struct{}
	unsaved chan struct{}
	ctx     context.Context
	stop    context.CancelFunc

	mutex     sync.Mutex
	sources   map[string]*keySource // by issuer
	saveError error
}

// keySource is the state of one issuer.
type keySource struct {
	address keyAddress
	demands chan struct{}
	stop    context.CancelFunc // nil: the keys are those of an earlier process, and no goroutine runs yet

	keys    []key
	skipped string // why other keys are not used, as last logged
	fetched bool   // by this process
	err     error  // of the last fetch
}

// NewKeyFetcher begins with the keys that Run has saved in a file, if any.
func NewKeyFetcher(file string, logger *slog.Logger) *KeyFetcher {
	f := &KeyFetcher{
		file: file, logger: logger, sources: map[string]*keySource{},
		changed: make(chan struct{}, 1), unsaved: make(chan struct{}, 1),
	}
	f.ctx, f.stop = context.WithCancel(context.Background())
	names := hostnames.NewDialer(f.ctx, socket.NetworkOf(nil).Dial)
	f.fetch = func(a keyAddress, ctx context.Context) (string, error) { return a.fetch(ctx, names) }
	if err := f.restore(); err != nil {
		logger.Warn("the saved keys of issuers can't be used, so their JWTs are refused until a fetch succeeds", "cause", err)
	}
	return f
}

// Changed signals that there are other keys, which Reloader.UseFetchedKeys puts in force.
func (f *KeyFetcher) Changed() <-chan struct{} { return f.changed }

// Warnings name the issuers whose keys may be out of date.
func (f *KeyFetcher) Warnings() (warnings []string) {
	f.mutex.Lock()
	defer f.mutex.Unlock()
	for _, name := range slices.Sorted(maps.Keys(f.sources)) {
		switch s := f.sources[name]; {
		case s.err != nil && len(s.keys) > 0:
			warnings = append(warnings, fmt.Sprintf("the keys of %s can't be fetched, so the last ones stay in use: %v", name, s.err))
		case s.err != nil:
			warnings = append(warnings, fmt.Sprintf("the keys of %s can't be fetched, so its JWTs are refused: %v", name, s.err))
		case s.fetched && len(s.keys) == 0:
			warnings = append(warnings, fmt.Sprintf("%s publishes no usable signature key, so its JWTs are refused; the log says why", name))
		}
	}
	if f.saveError != nil {
		warnings = append(warnings, fmt.Sprintf("the keys of issuers can't be saved for a restart: %v", f.saveError))
	}
	return warnings
}

// Expected returns those of the issuers whose keys are on their way: no fetch has failed, or has found none.
func (f *KeyFetcher) Expected(issuers []string) []string {
	f.mutex.Lock()
	defer f.mutex.Unlock()
	return slices.DeleteFunc(slices.Clone(issuers), func(name string) bool {
		s := f.sources[name]
		return s == nil || s.err != nil || s.fetched && len(s.keys) == 0
	})
}

// complete returns a copy of the issuers with their fetched keys. From now on, only their keys are fetched and kept.
func (f *KeyFetcher) complete(all, inForce issuers) issuers {
	f.mutex.Lock()
	defer f.mutex.Unlock()
	before, completed := f.sources, slices.Clone(all)
	f.sources = map[string]*keySource{}
	for n, i := range all {
		if i.address.url != "" {
			s := f.sourceAt(i.address, before[i.name], inForce.named(i.name))
			f.sources[i.name], completed[n] = s, new(*i)
			completed[n].keys, completed[n].demands = s.keys, s.demands
		}
	}
	for name, s := range before {
		if f.sources[name] != s && s.stop != nil {
			s.stop()
		}
	}
	if !maps.Equal(before, f.sources) {
		signal(f.unsaved)
	}
	return completed
}

// sourceAt keeps an issuer's keys until a new address has answered, so that a mistake in it costs nobody a lock.
func (f *KeyFetcher) sourceAt(address keyAddress, earlier *keySource, inForce *issuer) *keySource {
	if earlier != nil && earlier.address == address {
		return earlier
	}
	ctx, stop := context.WithCancel(f.ctx)
	s := &keySource{address: address, demands: make(chan struct{}, 1), stop: stop}
	if earlier != nil {
		s.keys = earlier.keys
	} else if inForce != nil {
		s.keys = inForce.keys // from a file
	}
	go f.follow(ctx, s)
	return s
}

func (f *KeyFetcher) follow(ctx context.Context, s *keySource) {
	timeout := &backoff.Timeout{Min: minFetchTimeout, Max: maxFetchTimeout}
	for demanded, delay := false, time.Duration(0); ; {
		text, err := f.fetchWithin(ctx, s.address, timeout)
		if ctx.Err() != nil {
			return
		}
		interval := fetchInterval
		if f.note(s, text, err) {
			delay = 0
		} else {
			interval, delay = delay, min(2*delay+fetchPause, maxBackoff)
		}
		if demanded || delay > 0 {
			backoff.Sleep(ctx, fetchPause)
		}
		demands := s.demands
		if throttled, is := errors.AsType[throttledError](err); is {
			interval, demands = max(interval, min(throttled.retryAfter, fetchInterval)), nil
		}
		demanded = wait(ctx, interval, demands)
	}
}

func (f *KeyFetcher) fetchWithin(ctx context.Context, address keyAddress, timeout *backoff.Timeout) (string, error) {
	began, limit := time.Now(), timeout.Limit()
	ctx, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("it has not answered within %v", limit.Round(time.Second)))
	defer cancel()
	text, err := f.fetch(address, ctx)
	timeout.Note(time.Since(began))
	return text, err
}

// wait reports whether a demand has ended it.
func wait(ctx context.Context, duration time.Duration, demands <-chan struct{}) bool {
	select {
	case <-demands:
		return true
	case <-time.After(duration):
	case <-ctx.Done():
	}
	return false
}

// nullKeys matches the empty list of an issuer that is written in Go.
var nullKeys = regexp.MustCompile(`"keys"\s*:\s*null`)

// note records the result of a fetch, and reports whether that is a key set.
func (f *KeyFetcher) note(s *keySource, text string, err error) bool {
	var keys []key
	var skipped []error
	if err == nil {
		keys, skipped, err = parseKeySet(nullKeys.ReplaceAllString(text, `"keys": []`))
	}
	address := withoutQuery(s.address.url)
	f.mutex.Lock()
	defer f.mutex.Unlock()
	switch {
	case err != nil && s.err == nil:
		f.logger.Warn("the keys of an issuer can't be fetched", "address", address, "cause", err, "keys_in_use", len(s.keys))
	case err == nil && (!s.fetched || !slices.Equal(describeKeys(keys), describeKeys(s.keys))):
		f.logger.Info("fetched the keys of an issuer", "address", address, "keys", len(keys))
		s.fetched, s.keys = true, keys
		signal(f.changed)
		signal(f.unsaved)
	case err == nil && s.err != nil:
		f.logger.Info("the keys of an issuer can be fetched again", "address", address)
	}
	if causes := fmt.Sprint(skipped); len(skipped) > 0 && causes != s.skipped {
		s.skipped = causes // no warning in the status: an issuer may well publish keys for other purposes
		f.logger.Warn("some keys of an issuer are not used", "address", address, "cause", fmt.Sprintf("%.1000s", causes))
	}
	s.err = err
	return err == nil
}

// signal never waits, and does nothing with a nil channel.
func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
