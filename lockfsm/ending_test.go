package lockfsm

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// stepping returns a story in the newest version whose steps end one wait or grant each.
func stepping(t *testing.T) *story {
	s := tell(t)
	s.do(Upgrade{To: Newest})
	s.machine.Configure(Settings{Step: 1})
	return s
}

func (s *story) fill(session SessionID, locks int, atLeast time.Duration) {
	for i := range locks {
		require.Equal(s, OK, s.do(Acquire{Request: Request{Session: session}, Name: fmt.Sprint("hoard/", i), AtLeast: atLeast}).Status)
	}
}

// finishSteps applies Clocks for as long as a leader would, each on a machine that is restored from a snapshot.
func (s *story) finishSteps(limit int) (steps int) {
	for ; ; steps++ {
		if end, any := s.machine.NextEnd(); !any || end > s.machine.Time() {
			return steps
		}
		restored, err := Restore(s.machine.Snapshot().Encode())
		require.NoError(s, err)
		require.Equal(s, s.machine.Bytes(), restored.Bytes())
		s.machine = restored
		s.do(Clock{})
		require.LessOrEqual(s, s.applied.Work, limit)
	}
}

func TestALargeSessionEndsInSteps(t *testing.T) {
	for version, steps := range map[Version]int{version5: 0, version6: 1} {
		s := tell(t)
		s.do(Upgrade{To: version})
		large := s.open()
		for i := range defaultStep + 1 {
			s.index++
			acquire := version.Encode(nil, Acquire{Request: Request{Session: large}, Name: fmt.Sprint(i)})
			require.NoError(t, s.machine.Apply(s.index, s.at, acquire, &s.applied))
		}
		s.do(Close{Session: large})
		require.Equal(t, steps, s.machine.Counts().Locks)
		require.Equal(t, steps, s.finishSteps(defaultStep))
		require.Zero(t, s.machine.Bytes())
	}
}

func TestASessionIsDeadFromItsFirstStep(t *testing.T) {
	s := stepping(t)
	large, other := s.open(), s.open()
	s.fill(large, 5, 0)
	held := s.acquire(other, 1, Forever).Token
	for sequence := range Sequence(3) {
		s.acquire(large, sequence+1, Forever)
	}
	s.do(Close{Session: large})
	require.True(t, s.machine.Ending(large))
	s.do(Renew{Sessions: []SessionID{large}})
	require.Equal(t, UnknownSession, s.applied.Renewals[0].Status)
	require.Equal(t, UnknownSession, s.acquire(large, 1, Forever).Status)
	require.Zero(t, s.machine.Current("hoard/4"))
	require.Equal(t, OK, s.do(Acquire{Request: Request{Session: other}, Name: "hoard/4"}).Status, "the lock is free")

	last := s.machine.Last()
	require.Equal(t, OK, s.release(held))
	require.Equal(t, last, s.machine.Last(), "its waiters are not granted")
	s.finishSteps(4)
	require.False(t, s.machine.Ending(large))
	require.Equal(t, 1, s.machine.Counts().Locks)
}

func TestWaitsAndMinimumTimesEndInSteps(t *testing.T) {
	s := stepping(t)
	a := s.open()
	s.fill(a, 8, time.Second)
	for i := range 8 {
		name := fmt.Sprint("hoard/", i)
		s.do(Release{Request: Request{Session: a}, Name: name, Token: s.machine.Current(name)})
	}
	held := s.acquire(a, 0, Forever).Token
	for range 8 {
		s.acquire(a, 0, time.Second)
	}
	s.later(time.Second)
	s.do(Clock{})
	require.Equal(t, 7, s.machine.Counts().Waiters)
	s.release(held)
	require.Equal(t, held, s.machine.Last(), "no waiter is granted after its time")
	require.Positive(t, s.finishSteps(3))
	require.Zero(t, s.machine.Counts().Locks)
}

func TestAFullSessionGivesBackAndRemembersItsRefusals(t *testing.T) {
	s := stepping(t)
	a := s.open()
	held := s.acquire(a, 1, NoWait).Token
	for sequence := range Sequence(MaxRequests - 1) {
		s.acquire(a, sequence+2, NoWait)
	}
	refused := Acquire{Request: Request{Session: a, Sequence: 2000}, Name: "refused"}
	canceled := Acquire{Request: Request{Session: a, Sequence: 2001}, Name: "canceled"}
	require.Equal(t, TooManyRequests, s.do(refused).Status)
	require.Equal(t, OK, s.cancel(a, 2002, 2001))
	require.Equal(t, OK, s.do(Release{Request: Request{Session: a, Sequence: 2003}, Name: "lock", Token: held}).Status)

	require.Equal(t, OK, s.do(Acquire{Request: Request{Session: a, Sequence: 2004, Acknowledged: 1000}, Name: "a"}).Status)
	require.Equal(t, TooManyRequests, s.do(refused).Status)
	require.Equal(t, TooManyRequests, s.do(canceled).Status)
	refused.Acknowledged = 1000
	require.Equal(t, OK, s.do(refused).Status, "the client has made room, and tries again")
}

func TestOnlyWhatAddsToTheStateHasGrowth(t *testing.T) {
	s := stepping(t)
	open := Open{Nonce: 7, TTL: time.Hour}
	require.Positive(t, s.machine.Growth(open))
	a := s.do(open).Session
	require.Zero(t, s.machine.Growth(open))
	acquire := Acquire{Request: Request{Session: a, Sequence: 1}, Name: "a", Value: make([]byte, MaxValue), AtLeast: 1}
	most := s.machine.Bytes() + s.machine.Growth(acquire)
	held := s.do(acquire).Token
	require.Greater(t, s.machine.Bytes(), int64(MaxValue))
	require.LessOrEqual(t, s.machine.Bytes(), most)
	require.Zero(t, s.machine.Growth(acquire))
	require.Zero(t, s.machine.Growth(Acquire{Request: Request{Session: a, Sequence: 5, Acknowledged: 5}, Name: "a"}))

	idle := Release{Request: Request{Session: a, Sequence: 1000}, Name: "a", Token: held + 1}
	require.Zero(t, s.machine.Growth(idle))
	for sequence := range Sequence(fewRequests) {
		s.acquire(a, sequence+2, NoWait)
	}
	require.Positive(t, s.machine.Growth(idle))
	require.Zero(t, s.machine.Growth(Release{Request: idle.Request, Name: "a", Token: held}))
	require.Zero(t, s.machine.Growth(Cancel{Request: idle.Request, Target: 1}))
}
