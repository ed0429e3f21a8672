package lockfsm

import (
	"encoding/hex"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func tellOfShapes(t testing.TB) *story {
	s := tell(t)
	s.do(Upgrade{To: ShapeVersion})
	return s
}

func shaped(session SessionID, shape Shape) Acquire {
	return Acquire{Request: Request{Session: session, Sequence: 1}, Name: "lock", Wait: Forever, Shape: shape}
}

// enter asks for the lock with each shape, in a session of its own.
func (s *story) enter(shapes ...Shape) (results []Result) {
	for _, shape := range shapes {
		results = append(results, s.do(shaped(s.open(), shape)))
	}
	return results
}

// sharing is a story in which a shared lock and a lock with seats each have two holders and a waiter.
func sharing(t testing.TB) *story {
	s := tellOfShapes(t)
	s.enter(Shared, Shared, Exclusive)
	for range 3 {
		s.do(Acquire{Request: Request{Session: s.open(), Sequence: 1}, Name: "seats", Wait: Forever, Shape: 2})
	}
	return s
}

func (s *story) leave(results ...Result) {
	for _, r := range results {
		s.do(Close{Session: r.Session})
	}
}

// holders lists seat and token of each share.
func (s *story) holders() (text string) {
	for _, h := range s.machine.Holders("lock", 0, 100) {
		text += fmt.Sprintf("%d:%d ", h.Seat, h.Token)
	}
	return text
}

func TestAHolderGetsTheLowestFreeSeatAndItsOwnToken(t *testing.T) {
	s := tellOfShapes(t)
	r := s.enter(3, 3, 3, 3)
	require.Equal(t, "1:1 2:2 3:3 ", s.holders())
	require.Equal(t, OK, s.release(2), "the token of a seat identifies it")
	require.Equal(t, "1:1 3:3 2:4 ", s.holders())
	require.EqualValues(t, 2, s.do(shaped(r[3].Session, 3)).Seat, "the stored answer has the seat")
	s.leave(r[2], r[0])
	s.enter(3)
	require.Equal(t, "2:4 1:5 ", s.holders())
}

func TestASemaphoreGrowsAndShrinksWithItsRequests(t *testing.T) {
	s := tellOfShapes(t)
	r := s.enter(2, 4, 4, 4, 4, 2, 4)
	require.Equal(t, "1:1 2:2 ", s.holders(), "the limit of a holder counts")
	s.leave(r[0])
	require.Len(t, s.applied.Settled, 3)
	s.leave(r[1], r[2])
	require.Equal(t, "3:4 4:5 ", s.holders(), "the limit of the first waiter counts, and nobody overtakes it")
	s.leave(r[3])
	require.Equal(t, "4:5 1:6 ", s.holders())
}

func TestReadersShareATokenAndWaitBehindAWriter(t *testing.T) {
	s := tellOfShapes(t)
	r := s.enter(Shared, Shared, Exclusive, Shared, Shared, 5)
	require.Equal(t, "0:1 0:1 ", s.holders())
	s.leave(r[0], r[1])
	require.Equal(t, r[2].Session, s.machine.Lock("lock").Session)
	s.leave(r[2])
	require.Equal(t, "0:3 0:3 ", s.holders())
	s.leave(r[3], r[4])
	require.Equal(t, "1:4 ", s.holders())
}

func TestAWriterThatGivesUpLetsInOnlyReadersThatOutliveTheEntry(t *testing.T) {
	s := tellOfShapes(t)
	s.enter(Shared)
	s.acquire(s.open(), 1, time.Second)
	r := s.enter(Shared, Shared)
	s.later(time.Second)
	s.leave(r[0])
	require.Equal(t, []string{"session 4: status 11, token 0", "session 6: status 13, token 0", "session 8: status 1, token 1"}, s.settled())
}

func TestAThousandReadersEnterTogetherAndTheRestWithTheNextClock(t *testing.T) {
	for readers, together := range map[int]int{1000: 1000, 1500: 1024} {
		s := tellOfShapes(t)
		writer := s.enter(Exclusive)[0]
		reader := ShapeVersion.Encode(nil, Acquire{Request: Request{Session: s.open()}, Name: "lock", Wait: Forever, Shape: Shared})
		for range readers {
			s.index++
			require.NoError(t, s.machine.Apply(s.index, 0, reader, &s.applied))
		}
		s.release(writer.Token)
		require.Len(t, s.applied.Settled, together)
		_, due := s.machine.NextEnd()
		require.Equal(t, readers > together, due)
		s.do(Clock{})
		require.Equal(t, readers, s.machine.Lock("lock").Holders)
		require.Equal(t, writer.Token+1, s.machine.Last())
	}
}

func TestASharedGrantIsNamedByItsPlace(t *testing.T) {
	s := tellOfShapes(t)
	r := s.enter(Shared, Shared, Shared)
	require.Equal(t, SharedToken, s.release(1))
	require.Equal(t, SharedToken, s.do(Revoke{Name: "lock", Token: 1}).Status)
	release := Release{Name: "lock", Token: 1, Place: r[0].Place}
	require.Equal(t, OK, s.do(release).Status)
	require.Equal(t, StaleToken, s.do(release).Status)
	s.do(Revoke{Name: "lock", Token: 1, Place: r[1].Place})
	require.Equal(t, r[1].Place, s.machine.Notices(r[1].Session).All()[0].Place)
	for i, current := range []Token{0, 0, 1} {
		repeated := shaped(r[i].Session, Shared)
		require.Equal(t, current, s.do(repeated).Current)
		repeated.Acknowledged, repeated.Place = 1, r[i].Place
		require.Equal(t, current, s.do(repeated).Current)
		s.enter(Shared)
		s.leave(r[i])
		require.Zero(t, s.do(repeated).Current)
	}
}

func TestEachSeatHasItsOwnMinimumAndMaximumTime(t *testing.T) {
	s := tellOfShapes(t)
	limited, kept := shaped(s.open(), 2), shaped(s.open(), 2)
	limited.AtMost, kept.AtLeast = time.Second, 2*time.Second
	s.do(limited)
	s.leave(s.do(kept))
	s.enter(2, 2)
	for _, step := range []struct {
		at      time.Duration
		holders string
	}{{1, "1:1 2:2 "}, {2, "1:1 2:3 "}, {10, "2:3 1:4 "}} {
		s.at = step.at * time.Second
		s.do(Clock{})
		require.Equal(t, step.holders, s.holders())
	}
}

func TestASnapshotWithHoldersThatExcludeEachOtherIsRefused(t *testing.T) {
	for what, c := range map[string]struct {
		shape  Shape
		damage func(*holding)
	}{
		"a seat twice":           {3, func(l *holding) { l.seat = 1 }},
		"no seat":                {3, func(l *holding) { l.seat = 0 }},
		"a token twice":          {3, func(l *holding) { l.token = 1 }},
		"too many holders":       {3, func(l *holding) { l.shape = 2 }},
		"a reader among seats":   {3, func(l *holding) { l.shape, l.seat = Shared, 0 }},
		"a writer among readers": {Shared, func(l *holding) { l.shape = Exclusive }},
	} {
		s := tellOfShapes(t)
		second := s.enter(c.shape, c.shape, c.shape)[1]
		c.damage(s.machine.grants.edit(queueKey{"lock", second.Place}))
		_, err := Restore(s.machine.Snapshot().Encode())
		require.ErrorIs(t, err, ErrInvariant, what)
	}
}

func TestTheBytesOfShapesNeverChange(t *testing.T) {
	for text, command := range map[string]Command{
		"09050000000161000000000107": Acquire{Name: "a", Shape: Shared, Place: 7},
		"090600000001610207":         Release{Name: "a", Token: 1, Place: 7},
		"090b01610100000007":         Revoke{Name: "a", Token: 1, Place: 7},
	} {
		require.Equal(t, text, hex.EncodeToString(version9.Encode(nil, command)))
	}
	s := tellOfShapes(t)
	s.enter(2, 3, Shared)
	s.do(Revoke{Name: "lock", Token: 2})
	require.Equal(t, "09080002cda29eef9cd4915602000000000000010000000302008090dfc04a8090dfc04a000000000004008090dfc04a8090dfc04a000000000006008090dfc04a8090dfc04a00000000000001046c6f636b010203000000040101046c6f636b020405000000060201046c6f636b07060100010001030201b4f6c9e181898ee9b4010501046c6f636b010303010401a384c6c39ef490f22e0501046c6f636b020505020601d5d5cc92e0dce9826b0502046c6f636b00070700000001058090dfc04a01046c6f636b0200000005010401046c6f636b0200000005",
		hex.EncodeToString(s.machine.Snapshot().Encode()))

	tooWide, _ := hex.DecodeString("090500000001610000000082800800")
	_, err := Decode(tooWide)
	require.ErrorIs(t, err, ErrNumber, "65,537 seats are not one")
}
