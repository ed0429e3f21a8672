package lockfsm

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// ask makes an Acquire that names a client, in a new session.
func (s *story) ask(client ClientID, shape Shape) Result {
	s.Helper()
	return s.do(Acquire{Request: Request{Session: s.open(), Sequence: 1}, Name: "lock", Wait: Forever, Shape: shape, Client: client})
}

func (s *story) causes() (causes []Cause) {
	for _, e := range s.applied.Events {
		causes = append(causes, e.Cause)
	}
	return causes
}

func TestTheWaitersOfAClientThatIsAwayArePassedOver(t *testing.T) {
	for _, shape := range []Shape{Exclusive, Seats(1)} {
		s := tell(t)
		s.do(Upgrade{To: version11})
		holder := s.ask(1, shape)
		s.ask(2, shape)
		s.ask(2, shape)
		next := s.ask(0, shape)
		s.do(Presence{Client: 2, Away: true})
		s.do(Presence{Away: true})
		require.Equal(t, 3, s.machine.Lock("lock").Waiters, "a mark alone costs no place")

		restored, err := Restore(s.machine.Snapshot().Encode())
		require.NoError(t, err)
		s.machine = restored
		s.release(holder.Token)
		require.Equal(t, []Cause{CauseForced, CausePassedOver, CausePassedOver, 0}, s.causes())
		require.Equal(t, Canceled, s.applied.Settled[0].Result.Status)
		require.Equal(t, next.Session, s.machine.Lock("lock").Session)
		require.False(t, s.machine.Away("", 2), "the mark ends with the last waiter")
	}
}

func TestAWaiterKeepsItsPlaceUnlessItsOwnClientIsStillMarked(t *testing.T) {
	for name, marks := range map[string][]Presence{
		"it has come back": {{Client: 2, Away: true}, {Client: 2}},
		"another identity": {{Identity: "cert:other", Client: 2, Away: true}},
		"the holder":       {{Client: 1, Away: true}},
	} {
		s := tell(t)
		s.do(Upgrade{To: version11})
		holder, waiter := s.ask(1, Exclusive), s.ask(2, Exclusive)
		for _, mark := range marks {
			s.do(mark)
		}
		require.Equal(t, OK, s.release(holder.Token), name)
		require.Equal(t, waiter.Session, s.machine.Lock("lock").Session, name)
	}
}
