package objectstore

import (
	"fmt"
	"time"

	"lockd/fence"
	"lockd/sim/draw"
)

const (
	lease        = 3 * time.Second // is never renewed, so a few timeouts make a holder stale
	grantsPerKey = 6
)

// lock stands for the lock service.
type lock struct {
	draws    draw.Draws
	token    fence.Token // of the last grant
	until    time.Duration
	shared   bool // the next client that asks gets the same grant, as a second goroutine of its holder would
	releases uint64
}

// acquire returns a token, or zero if the lock is taken.
func (l *lock) acquire(now time.Duration) fence.Token {
	switch {
	case now >= l.until:
		l.token, l.until, l.shared = l.token+1, now+lease, l.draws.Chance(draw.Million/4)
	case l.shared:
		l.shared = false
	default:
		return 0
	}
	return l.token
}

func (l *lock) release(token fence.Token) {
	if token == l.token && l.until != 0 {
		l.until = 0
		l.releases++
	}
}

// keyOf names the object that the holder of a token works on.
func keyOf(token fence.Token) string { return fmt.Sprint("object-", (token-1)/grantsPerKey+1) }

// keys names the objects of all grants so far.
func (l *lock) keys() (keys []string) {
	for token := fence.Token(1); token <= l.token; token += grantsPerKey {
		keys = append(keys, keyOf(token))
	}
	return keys
}
