package lockfsm

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// tells applies a command, and checks the owner, kind and cause of each of its events.
func (s *story) tells(command Command, expected ...string) {
	s.Helper()
	s.do(command)
	var told []string
	for i, e := range s.applied.Events {
		require.Equal(s, uint32(i), e.Index)
		require.Equal(s, s.index, e.Revision)
		told = append(told, strings.TrimSpace(fmt.Sprintf("%s %v %v", e.Owner, e.Kind, e.Cause)))
	}
	require.Equal(s, expected, told)
}

func waitFor(session SessionID, sequence Sequence) Acquire {
	return Acquire{Request: Request{Session: session, Sequence: sequence}, Name: "lock", Wait: Forever}
}

func TestTheEventsOfAHandOver(t *testing.T) {
	s, a, b := tellAt7(t)
	s.do(Stamp{At: 5000})
	s.do(Acquire{Request: Request{Session: a}, Name: "lock", Value: []byte("first")})
	s.later(time.Second)
	s.do(Acquire{Request: Request{Session: b}, Name: "lock", Value: []byte("second"), Wait: Forever})
	s.later(2 * time.Second)
	s.releaseBy(a, 1)
	require.Equal(t, []Event{{
		Kind: EventEnded, Cause: CauseReleased, Revision: 7, At: 8000, Name: "lock", Place: 5, Session: a, Owner: "a",
		Value: []byte("first"), Token: 1, GrantedAt: 5000, Duration: 3 * time.Second,
	}, {
		Kind: EventGranted, Index: 1, Revision: 7, At: 8000, Name: "lock", Place: 6, Session: b, Owner: "b",
		Value: []byte("second"), Token: 2, GrantedAt: 8000, Duration: 2 * time.Second,
	}}, s.applied.Events)
}

func TestEventsSayWhyAWaitHasEnded(t *testing.T) {
	s, a, b := tellAt7(t)
	s.tells(waitFor(a, 1), "a granted")
	s.tells(waitFor(b, 1), "b queued")
	s.tells(Cancel{Request: Request{Session: b}, Target: 1}, "b left canceled")
	s.tells(Acquire{Request: Request{Session: b}, Name: "lock", Wait: time.Second}, "b queued")
	s.later(time.Second)
	s.tells(waitFor(b, 2), "b left timed_out", "b queued")
	s.tells(Close{Session: b}, "b left session_ended")
}

func TestEventsSayWhyAGrantHasEnded(t *testing.T) {
	const a = 2
	for cause, command := range map[string]Command{
		"released": Release{Request: Request{Session: a}, Name: "lock", Token: 1},
		"canceled": Cancel{Request: Request{Session: a}, Target: 1},
		"closed":   Close{Session: a},
		"forced":   Close{Session: a, Forced: true},
		"expired":  Expire{Sessions: []Expiry{{Session: a, Deadline: 10 * time.Second}}},
	} {
		s, _, _ := tellAt7(t)
		s.do(waitFor(a, 1))
		s.later(10 * time.Second)
		s.tells(command, "a ended "+cause)
	}
}

func TestRefusedAndRepeatedCommandsHaveNoEvents(t *testing.T) {
	s, a, b := tellAt7(t)
	s.do(waitFor(a, 1))
	s.tells(waitFor(a, 1))
	s.tells(Acquire{Request: Request{Session: b}, Name: "lock"})
	s.tells(Release{Name: "lock", Token: 2})
}

func TestAKeptLockEndsAndIsFreedLater(t *testing.T) {
	s, a, _ := tellAt7(t)
	s.acquireFor(a, 1, 3*time.Second)
	s.later(time.Second)
	s.tells(Close{Session: a}, "a ended closed")
	require.True(t, s.applied.Events[0].Kept)
	require.Equal(t, 2*time.Second, s.applied.Events[0].Left)
	s.later(2 * time.Second)
	s.tells(Clock{}, "a freed minimum_over")
}

func TestARevokedGrantEndsLater(t *testing.T) {
	s, a, b := tellAt7(t)
	s.do(Acquire{Request: Request{Session: a}, Name: "lock", AtMost: time.Second})
	s.do(waitFor(b, 1))
	s.later(time.Second)
	s.tells(Clock{}, "a revoked maximum_over")
	require.Equal(t, 9*time.Second, s.applied.Events[0].Left)
	s.later(9 * time.Second)
	s.tells(Clock{}, "a ended lease_over", "b granted")
	require.Equal(t, time.Second, s.applied.Events[0].Revocation.AtMost)
	s.renewWith(b, 1)
	s.tells(Revoke{Name: "lock", Token: 2, Now: true}, "b revoked revoked", "b ended forced")
}

func TestARevokeThatPassesALockOnIsNamedInTheEvent(t *testing.T) {
	s, a, b := tellAt7(t)
	s.acquireFor(a, 1, 3*time.Second)
	s.do(waitFor(b, 1))
	s.do(Close{Session: a})
	s.tells(Revoke{Name: "lock", Token: 1, By: "ann", Reason: "run again"}, "a freed revoked", "b granted")
	require.Equal(t, &Revocation{Name: "lock", Token: 1, By: "ann", Reason: "run again"}, s.applied.Events[0].Revocation)
	s.do(Revoke{Name: "lock", Token: 2, By: "ann", Reason: "hangs"})
	s.tells(Revoke{Name: "lock", Token: 2, By: "bob", Reason: "is off", Now: true}, "b ended forced")
	require.Equal(t, &Revocation{Number: 1, Name: "lock", Token: 2, By: "bob", Reason: "is off"}, s.applied.Events[0].Revocation)
}

func TestKindsAndCausesOfLaterReleasesAreUnknown(t *testing.T) {
	require.Equal(t, "present", EventPresent.String())
	require.Equal(t, "unknown", (EventPresent + 1).String())
	require.Equal(t, "unknown", (CausePassedOver + 1).String())
}

func TestTimesOfDayCountFromTheLastStamp(t *testing.T) {
	s, a, _ := tellAt7(t)
	s.later(time.Second)
	s.take(a, "early")
	require.Zero(t, s.machine.TimeOfDay(), "before the first Stamp")
	s.do(Stamp{At: 90_000})
	s.later(time.Second)
	s.take(a, "lock")
	require.Equal(t, UnixTime(91_000), s.machine.TimeOfDay())
	s.do(Stamp{At: 50_000})
	require.Equal(t, UnixTime(50_000), s.machine.TimeOfDay())
	require.Equal(t, UnixTime(91_000), s.machine.Lock("lock").GrantedAt, "a clock that is set back changes no earlier time")
}

func TestPresentGoesOnAfterAnyEvent(t *testing.T) {
	m := revoking(t).machine
	places := func(prefix, afterName string, afterPlace Place) (places []Place) {
		for e := range m.Present(prefix, afterName, afterPlace) {
			places = append(places, e.Place)
		}
		return places
	}
	all := []Place{9, 10, 4, 5}
	require.Equal(t, all, places("", "", 0))
	for i, e := range slices.Collect(m.Present("l", "", 0)) {
		require.Equal(t, all, append(all[:i+1:i+1], places("l", e.Name, e.Place)...))
	}
	require.Equal(t, all[:2], places("li", "", 0))
	require.Equal(t, all[2:], places("lo", "limited", 9))
}

func TestTheAgesOfQueuesAndGrants(t *testing.T) {
	s, a, b := tellAt7(t)
	require.Zero(t, s.machine.OldestGrant())
	s.do(waitFor(a, 1))
	s.later(time.Second)
	s.take(a, "other")
	s.do(waitFor(b, 1))
	s.do(waitFor(a, 2))
	s.later(2 * time.Second)
	s.do(Clock{})
	require.Equal(t, 3*time.Second, s.machine.OldestGrant())
	require.Equal(t, []QueueView{{Name: "lock", Waited: 2 * time.Second, Stalled: 2 * time.Second}}, s.machine.Queues("", 10))
	s.releaseBy(a, 1)
	s.later(time.Second)
	s.do(Clock{})
	require.Equal(t, 3*time.Second, s.machine.OldestGrant(), "that of the other lock")
	require.Equal(t, []QueueView{{Name: "lock", Waited: 3 * time.Second, Stalled: time.Second}}, s.machine.Queues("", 10))
	require.Empty(t, s.machine.Queues("lock", 10))
}
