// Package lockdcertmagic gives a storage of github.com/caddyserver/certmagic the locks of lockd, so that several
// servers share their certificates and obtain each one once.
//
//	certmagic.Default.Storage = lockdcertmagic.New(certmagic.Default.Storage, c.Locks())
package lockdcertmagic

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/caddyserver/certmagic"

	"lockd/client"
)

// Storage is another storage with the locks of lockd. It refuses changes whose lock was lost.
//
// A process may be paused between that check and the change. Only the other storage can refuse the change then: see
// Token.
type Storage struct {
	certmagic.Storage
	locks *client.Locks
	held  sync.Map // each *client.Lock, by the canonical form of certmagic's name for it
}

// New returns a Storage that keeps everything but the locks in another one.
func New(storage certmagic.Storage, locks *client.Locks) *Storage {
	return &Storage{Storage: storage, locks: locks}
}

// Lock waits for a lock, also while no server can be reached: certmagic does not try again to obtain a certificate
// whose lock it did not get.
func (s *Storage) Lock(ctx context.Context, name string) error {
	for {
		lock, err := s.locks.Lock(ctx, lockName(name))
		if err == nil {
			s.held.Store(canonical(name), lock)
			return nil
		}
		if _, away := errors.AsType[*client.OutOfTimeError](err); !away || ctx.Err() != nil {
			return err
		}
	}
}

// TryLock takes a lock if it is free.
func (s *Storage) TryLock(ctx context.Context, name string) (bool, error) {
	lock, err := s.locks.TryLock(ctx, lockName(name))
	if errors.Is(err, client.ErrBusy) {
		return false, nil
	}
	if err == nil {
		s.held.Store(canonical(name), lock)
	}
	return err == nil, err
}

// Unlock gives a lock back. It is no error if the lock was lost.
func (s *Storage) Unlock(ctx context.Context, name string) error {
	lock, held := s.held.LoadAndDelete(canonical(name))
	if !held {
		return client.ErrNotHeld
	}
	if err := lock.(*client.Lock).Unlock(ctx); !errors.Is(err, client.ErrLost) {
		return err
	}
	return nil
}

// RenewLockLease takes a lock again if it was lost. certmagic calls it before each attempt to obtain a certificate, and
// may go on for 30 days under one lock.
func (s *Storage) RenewLockLease(ctx context.Context, name string, _ time.Duration) error {
	lock, held := s.held.Load(canonical(name))
	if !held {
		return client.ErrNotHeld
	}
	again, err := lock.(*client.Lock).LockAgain(ctx)
	if err == nil {
		s.held.Store(canonical(name), again)
	}
	return err
}
