package lockfsm

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestADetachedSessionEndsWithItsLastLock(t *testing.T) {
	s := tell(t)
	s.do(Upgrade{To: DetachVersion})
	holder, waiter := s.open(), s.open()
	first, second := s.acquire(holder, 1, NoWait).Token, s.do(Acquire{Request: Request{Session: holder}, Name: "other"}).Token
	s.acquire(waiter, 1, Forever)
	require.Equal(t, StaleToken, s.do(Detach{Session: waiter, TTL: time.Hour}).Status, "a waiter that dies would block the lock")
	require.Equal(t, time.Hour, s.do(Detach{Session: holder, TTL: time.Hour}).TTL)
	require.Equal(t, time.Hour, s.do(Detach{Session: holder, TTL: time.Minute}).TTL, "no lease is cut short")

	restored, err := Restore(s.machine.Snapshot().Encode())
	require.NoError(t, err)
	s.machine = restored
	s.release(first)
	require.Empty(t, s.applied.Ended)
	s.do(Release{Name: "other", Token: second})
	require.Equal(t, []SessionID{holder}, s.applied.Ended)
}

func TestASessionWithARevokedLockIsNotDetached(t *testing.T) {
	s, holder, _ := stuck(t)
	s.do(Upgrade{To: DetachVersion})
	s.do(Acquire{Request: Request{Session: holder}, Name: "other"})
	require.Equal(t, StaleToken, s.do(Detach{Session: holder, TTL: time.Hour}).Status)
}
