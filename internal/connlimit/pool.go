// Package connlimit bounds the connections that a process accepts, so that file descriptors are left for its disk and
// its peers.
//
// A full pool does not refuse a new connection: whoever has leaked the others would then lock out every client and
// probe. It evicts the connection that is least likely to be missed. A client that was wrongly chosen connects again,
// as after any broken connection, and keeps its session and its locks.
package connlimit

import (
	"io"
	"sync"
	"sync/atomic"
)

const (
	// sampleSize is how many connections are compared to choose one for eviction. Sampling approximates LRU order
	// without a list that each call would have to update under a lock.
	sampleSize = 64
	// maxClosing bounds the connections that were evicted and are still open.
	maxClosing = 8
)

// Pool is a bounded set of connections. Create one with NewPool.
type Pool struct {
	limit     int
	clock     atomic.Uint64 // advances with each new connection, which is all the resolution that eviction needs
	evictions atomic.Uint64

	mutex     sync.Mutex
	released  sync.Cond
	open      map[*Slot]struct{}
	closing   int // evicted, and not yet released
	protected int // slots that are exempt from eviction: at most three quarters of the limit
}

// NewPool returns a pool for limit connections, which must be at least one.
func NewPool(limit int) *Pool {
	p := &Pool{limit: limit, open: map[*Slot]struct{}{}}
	p.released.L = &p.mutex
	return p
}

// Evictions returns how many connections were closed to make room for others.
func (p *Pool) Evictions() uint64 { return p.evictions.Load() }

// Admit adds a connection, and evicts another one if the pool is full. The caller releases the slot when the
// connection is closed.
func (p *Pool) Admit(connection io.Closer) *Slot {
	s := &Slot{pool: p}
	s.close = func() {
		_ = connection.Close() // its reader returns
		s.Release()
	}
	if evict := p.add(s); evict != nil {
		evict()
	}
	return s
}

// add returns the function that closes the evicted connection, or nil if there was a free slot.
func (p *Pool) add(s *Slot) (evict func()) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	for len(p.open) >= p.limit && p.closing >= maxClosing {
		p.released.Wait()
	}
	if len(p.open) >= p.limit {
		victim := p.victim()
		delete(p.open, victim)
		victim.evicted, evict = true, victim.close
		p.closing++
		p.evictions.Add(1)
	}
	s.lastUse.Store(p.clock.Add(2) - 1) // before any use that follows
	p.open[s] = struct{}{}
	return evict
}

// victim returns the least recently used connection of a sample. It prefers connections that were used once at most,
// which is what a leak looks like, unless they are few: then they are new ones that need time for their first call.
func (p *Pool) victim() *Slot {
	var oldest, oldestUnproven *Slot
	sampled, unproven := 0, 0
	for s := range p.open {
		if s.protected {
			continue
		}
		oldest = older(oldest, s)
		if s.uses.Load() < provenUses {
			oldestUnproven = older(oldestUnproven, s)
			unproven++
		}
		if sampled++; sampled == sampleSize {
			break
		}
	}
	if 4*unproven > sampled {
		return oldestUnproven
	}
	return oldest
}

// older returns the slot that was used less recently. The first may be nil.
func older(a, b *Slot) *Slot {
	if a == nil || b.lastUse.Load() < a.lastUse.Load() {
		return b
	}
	return a
}
