package lockfsm

import (
	"bytes"
	"encoding/hex"
	"testing"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/stretchr/testify/require"
)

var shop, billing = Caller{Identity: "cert:shop"}, Caller{Identity: "cert:billing"}

func tellOfOwners(t testing.TB) *story {
	s := tell(t)
	s.do(Upgrade{To: AccessVersion})
	return s
}

func (s *story) as(by Caller, command Command) Result {
	s.Helper()
	return s.do(Attributed{by, command})
}

func (s *story) openAs(by Caller) Request {
	return Request{Session: s.as(by, Open{TTL: time.Hour}).Session}
}

// owning is a story with a session of nobody, a kept lock of an identity, and an ending session between two live ones.
func owning(t testing.TB) *story {
	s := tellOfOwners(t)
	s.machine.Configure(Settings{Step: 1})
	s.open()
	s.do(RequireRules{Required: true})
	first, ending, last := s.openAs(shop), s.openAs(billing), s.openAs(shop)
	for _, name := range []string{"a", "b", "c"} {
		s.as(billing, Acquire{Request: ending, Name: name, AtLeast: time.Hour})
	}
	s.as(shop, Acquire{Request: first, Name: "lock"})
	s.as(shop, Acquire{Request: last, Name: "lock", Wait: Forever})
	s.as(billing, Close{Session: ending.Session})
	require.True(t, s.machine.Ending(ending.Session))
	return s
}

func (s *story) requireDenied(why Objections, by Caller, command Command) {
	s.Helper()
	result := s.as(by, command)
	require.Equal(s, Result{Status: Denied, Last: s.machine.Last(), Revision: s.index}, result, "%#v", command)
	require.Equal(s, why, s.applied.Objections)
}

func TestAnotherIdentityNeitherChangesNorReadsASession(t *testing.T) {
	s := tellOfOwners(t)
	session := s.openAs(shop).Session
	first, later := Acquire{Request: Request{session, 1, 0}, Name: "a"}, Request{session, 2, 1}
	token := s.as(shop, first).Token
	for _, command := range []Command{first, Acquire{Request: later, Name: "b"}, Release{later, "a", token, 0}, Cancel{later, 1}, Close{Session: session}} {
		s.requireDenied(ForeignSession, billing, command)
	}
	s.later(time.Minute)
	s.as(billing, Renew{Sessions: []SessionID{session}})
	require.Equal(t, Denied, s.applied.Renewals[0].Status)
	require.Equal(t, 59*time.Minute, s.machine.Lock("a").Left)
	require.Equal(t, token, s.as(shop, first).Token, "the stranger has acknowledged nothing")
}

func TestAKeptLockStaysWithItsIdentityAndCountsForIt(t *testing.T) {
	s := tellOfOwners(t)
	session := s.openAs(shop)
	release := Release{Name: "a", Token: s.as(shop, Acquire{Request: session, Name: "a", AtLeast: time.Hour}).Token}
	s.as(shop, Close{Session: session.Session})
	s.requireDenied(ForeignLock, billing, release)
	limited, another := Caller{Identity: shop.Identity, Quota: Quota{Locks: 1}}, Acquire{Request: s.openAs(shop), Name: "b"}
	s.requireDenied(LockQuota, limited, another)
	require.Equal(t, OK, s.as(limited, release).Status)
	require.Equal(t, OK, s.as(limited, another).Status)
}

func TestAReleaseCannotHitTheGrantThatItsOwnEntryMakes(t *testing.T) {
	s := tellOfOwners(t)
	s.machine.Configure(Settings{Step: 1})
	stranger := s.openAs(billing)
	s.as(billing, Acquire{Request: stranger, Name: "first"})
	s.as(billing, Acquire{Request: stranger, Name: "a"})
	s.as(shop, Acquire{Request: s.openAs(shop), Name: "a", Wait: Forever})
	s.as(billing, Close{Session: stranger.Session}) // its step ends before the lock a
	next := s.machine.Last() + 1
	s.requireDenied(ForeignLock, billing, Release{Name: "a", Token: next})
	require.Equal(t, next, s.machine.Current("a"))
}

func TestANonceBelongsToItsIdentity(t *testing.T) {
	s, open := tellOfOwners(t), Open{Nonce: 1, TTL: time.Hour}
	sessions := []SessionID{s.do(open).Session, s.as(shop, open).Session, s.as(billing, open).Session}
	require.IsIncreasing(t, sessions)
	require.Equal(t, sessions[1], s.as(Caller{Identity: shop.Identity, Quota: Quota{Sessions: 1}}, open).Session)
}

func TestNobodyAdoptsASessionWithoutAnIdentity(t *testing.T) {
	s := tellOfOwners(t)
	session := s.open()
	require.Equal(t, OK, s.as(shop, Acquire{Request: Request{Session: session}, Name: "a"}).Status)
	require.Equal(t, OK, s.as(billing, Close{Session: session}).Status)
}

func TestNoticesThatAreNeverAcknowledgedCountAsLocks(t *testing.T) {
	s, limited := tellOfOwners(t), Caller{Identity: shop.Identity, Quota: Quota{Locks: 1}}
	acquire := Acquire{Request: s.openAs(shop), Name: "a", AtMost: 1}
	for range MaxNotices + 1 {
		token := s.as(limited, acquire).Token
		s.later(1)
		require.Equal(t, OK, s.as(limited, Release{Name: "a", Token: token}).Status)
	}
	s.requireDenied(LockQuota, limited, acquire)
	s.as(limited, Renew{Sessions: []SessionID{acquire.Session}, NextRevocation: []uint64{2}})
	require.Equal(t, OK, s.as(limited, acquire).Status)
}

func TestTheBytesOfIdentitiesNeverChange(t *testing.T) {
	by := Caller{Identity: "i", Quota: Quota{1, 2, 3}, Waived: ForeignLock | WaiterQuota}
	require.Equal(t, "080d01690002040612030500", hex.EncodeToString(version8.Encode(nil, Attributed{by, Close{Session: 5}})))
	require.Equal(t, "080e01", hex.EncodeToString(version8.Encode(nil, RequireRules{true})))
	s := tellOfOwners(t)
	s.do(RequireRules{true})
	s.as(by, Acquire{Request: s.openAs(by), Name: "a", AtLeast: 1})
	require.Equal(t, "080400019c979ca0c18b82e5bf0101000000000000000001010301690103008080c58bc6d1018080c58bc6d10100000000000001016101030400000000000101610402000169000000",
		hex.EncodeToString(s.machine.Snapshot().Encode()))
}

func TestOnlyAClientsCommandWithAValidIdentityIsAttributed(t *testing.T) {
	for what, text := range map[string]string{
		"a Clock": "080d0169000000000009", "twice": "080d016900000000000d01690000000000030500",
		"a line end": "080d010a0000000000030500", "two identities": "080d01690100000000030500", "version 7": "070d01690000000000030500",
	} {
		data, _ := hex.DecodeString(text)
		_, err := Decode(data)
		require.Error(t, err, what)
	}
}

func TestEveryPairOfBytesIsJudgedAtEveryPlaceInAnIdentity(t *testing.T) {
	for at := range 16 {
		text := []byte("cert:a ~ team/web")
		for pair := range 1 << 16 {
			text[at], text[at+1] = byte(pair), byte(pair>>8)
			if want := utf8.Valid(text) && !bytes.ContainsFunc(text, unicode.IsControl); validIdentity(string(text)) != want {
				t.Fatalf("%q must be valid: %v", text, want)
			}
		}
	}
}

func TestASnapshotWithAnOwnerOfNoSessionIsRefused(t *testing.T) {
	s := tellOfOwners(t)
	id := byte(s.openAs(Caller{Identity: "i"}).Session)
	_, err := Restore(bytes.Replace(s.machine.Snapshot().Encode(), []byte{id, 1, 'i'}, []byte{id - 1, 1, 'i'}, 1))
	require.ErrorIs(t, err, ErrInvariant)
}
