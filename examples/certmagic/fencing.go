package lockdcertmagic

import (
	"context"
	"path"
	"regexp"
	"strings"

	"github.com/caddyserver/certmagic"

	"lockd/client"
)

type tokenKey struct{}

// Token is the fencing token under which a Storage calls the other storage, or zero. It is there for whatever belongs
// to a certificate that this process obtains or renews. The other storage can compare it with the highest that it has
// seen for the certificate, which is the directory of the key.
func Token(ctx context.Context) uint64 {
	token, _ := ctx.Value(tokenKey{}).(uint64)
	return token
}

// lockOf returns the lock of the certificate that a key belongs to, or nil.
func (s *Storage) lockOf(key string) *client.Lock {
	site := path.Base(path.Dir(key))
	for name, lock := range s.held.Range {
		subject, issues := strings.CutPrefix(name.(string), issuePrefix)
		if issues && certmagic.StorageKeys.Safe(subject) == site {
			return lock.(*client.Lock)
		}
	}
	return nil
}

// otherLocks match the keys that certmagic changes under its other locks, by the beginning of the locks' names. Those
// names don't tell more exactly which keys they cover, but certmagic holds the locks only for a short time.
var otherLocks = map[string]*regexp.Regexp{
	"register_acme_account": regexp.MustCompile(`^acme/[^/]*/users/`),
	"ari_":                  regexp.MustCompile(`^certificates/.*\.json$`), // renewal information
	"storage_clean":         regexp.MustCompile(`^(certificates/|ocsp/|last_clean\.json$)`),
}

// lostOtherLock reports whether one of these locks may cover a key, and is lost.
func (s *Storage) lostOtherLock(key string) bool {
	for name, lock := range s.held.Range {
		for prefix, keys := range otherLocks {
			if strings.HasPrefix(name.(string), prefix) && keys.MatchString(key) && !lock.(*client.Lock).Held() {
				return true
			}
		}
	}
	return false
}

// fenced adds the token to a context. If the lock was lost, it returns the context as it is, and client.ErrLost.
func (s *Storage) fenced(ctx context.Context, key string) (context.Context, error) {
	switch lock := s.lockOf(key); {
	case lock != nil && lock.Held():
		return context.WithValue(ctx, tokenKey{}, lock.Token()), nil
	case lock != nil || s.lostOtherLock(key):
		return ctx, client.ErrLost
	}
	return ctx, nil
}

// Store sets the value of a key.
func (s *Storage) Store(ctx context.Context, key string, value []byte) error {
	ctx, err := s.fenced(ctx, key)
	if err != nil {
		return err
	}
	return s.Storage.Store(ctx, key, value)
}

// Delete removes a key. certmagic does so if it can't store all parts of a certificate.
func (s *Storage) Delete(ctx context.Context, key string) error {
	ctx, err := s.fenced(ctx, key)
	if err != nil {
		return err
	}
	return s.Storage.Delete(ctx, key)
}

// Load returns the value of a key. Reads have the token, too: from then on no earlier holder can write. If the lock was
// lost, they go on without it, because this process may serve the certificate that it failed to renew.
func (s *Storage) Load(ctx context.Context, key string) ([]byte, error) {
	ctx, _ = s.fenced(ctx, key)
	return s.Storage.Load(ctx, key)
}

// Exists reports whether there is such a key.
func (s *Storage) Exists(ctx context.Context, key string) bool {
	ctx, _ = s.fenced(ctx, key)
	return s.Storage.Exists(ctx, key)
}
