package lockfsm

import (
	"encoding/hex"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

// everyCommand has one command of each kind.
var everyCommand = slices.Concat(oldestCommands, []Command{
	Revoke{Name: "a", Token: 9}, Stamp{At: 5}, Attributed{Caller{Identity: "i"}, Close{Session: 5}}, RequireRules{true},
	Presence{Identity: "i", Client: 7, Away: true}, Detach{Session: 3, TTL: time.Hour},
})

// oldestCommands has one command of each kind that version 1 has.
var oldestCommands = []Command{
	Open{Nonce: 300, TTL: 2 * time.Second, Owner: "host"},
	Renew{Sessions: []SessionID{1, 1 << 40}},
	Close{Session: 5},
	Expire{Sessions: []Expiry{{Session: 3, Deadline: 7}, {Session: 4, Deadline: 8 * time.Hour}}},
	Acquire{Request: Request{Session: 1, Sequence: 2, Acknowledged: 1}, Name: "a", Value: []byte("v"), Wait: Forever},
	Release{Request: Request{Session: 1, Sequence: 3, Acknowledged: 2}, Name: "a", Token: 9},
	Cancel{Request: Request{Session: 1, Sequence: 4, Acknowledged: 3}, Target: 2},
	Withdraw{Name: "a", Place: 7},
	Clock{},
	Upgrade{To: 2},
}

// Logs on disk have these bytes, and later versions must read them: a change breaks clusters.
func TestCommandBytesNeverChange(t *testing.T) {
	expected := []string{
		"0101ac0280d0acf30e04686f7374",
		"01020201808080808020",
		"010305",
		"010402030e048080a8dcb08c0d",
		"01050102010161017601",
		"0106010302016109",
		"010701040302",
		"0108016107",
		"0109",
		"010a02",
	}
	for i, command := range oldestCommands {
		require.Equal(t, expected[i], hex.EncodeToString(version1.Encode(nil, command)), "%#v", command)
	}
}

func TestCompactCommandBytesNeverChange(t *testing.T) {
	expected := []string{
		"0201ac0280d0acf30e04686f7374",
		"02020201feffffffff3f",
		"020305",
		"020402030e02f2ffa7dcb08c0d",
		"02050102010161017601",
		"0206010301016110",
		"020701040102",
		"0208016107",
		"0209",
		"020a02",
	}
	for i, command := range oldestCommands {
		require.Equal(t, expected[i], hex.EncodeToString(version2.Encode(nil, command)), "%#v", command)
	}
}

func TestTheBytesOfAMinimumTimeNeverChange(t *testing.T) {
	acquire := Acquire{Request: Request{Session: 1, Sequence: 2, Acknowledged: 1}, Name: "a", Value: []byte("v"), Wait: Forever}
	require.Equal(t, "0405010201016101760100", hex.EncodeToString(version4.Encode(nil, acquire)))
	acquire.AtLeast = 30 * time.Second
	require.Equal(t, "0405010201016101760180b09dc2df01", hex.EncodeToString(version4.Encode(nil, acquire)))
	require.Panics(t, func() { version3.Encode(nil, acquire) }, "an older binary would not keep the lock")
}

func TestTheBytesOfVersion7NeverChange(t *testing.T) {
	request := Request{Session: 1, Sequence: 2, Acknowledged: 1}
	for expected, command := range map[string]Command{
		"0702020104020003":                   Renew{Sessions: []SessionID{1, 3}, NextRevocation: []uint64{0, 3}},
		"07030501":                           Close{Session: 5, Forced: true},
		"070501020101610176010280b09dc2df01": Acquire{Request: request, Name: "a", Value: []byte("v"), Wait: Forever, AtLeast: 1, AtMost: 30 * time.Second},
		"070b016109026d650377687901":         Revoke{Name: "a", Token: 9, By: "me", Reason: "why", Now: true},
		"070c80c0e285e368":                   Stamp{At: 1_800_000_000_000},
	} {
		require.Equal(t, expected, hex.EncodeToString(version7.Encode(nil, command)), "%#v", command)
		require.Panics(t, func() { version6.Encode(nil, command) }, "an older binary would not carry out %#v", command)
	}
	require.Equal(t, "0702010100", hex.EncodeToString(version7.Encode(nil, Renew{Sessions: []SessionID{1}})))
	require.Equal(t, "07030500", hex.EncodeToString(version7.Encode(nil, Close{Session: 5})))
	require.Panics(t, func() { version7.Encode(nil, Renew{Sessions: []SessionID{1, 3}, NextRevocation: []uint64{1}}) })
}

func TestTheBytesOfVersion12NeverChange(t *testing.T) {
	for expected, command := range map[string]Command{
		"0c100380b09dc2df01": Detach{Session: 3, TTL: 30 * time.Second},
		"0c0c80c0e285e36801": Stamp{At: 1_800_000_000_000, NoFloor: true},
	} {
		require.Equal(t, expected, hex.EncodeToString(version12.Encode(nil, command)), "%#v", command)
		require.Panics(t, func() { version11.Encode(nil, command) }, "an older binary would not carry out %#v", command)
	}
}

func TestTheBytesOfVersion10NeverChange(t *testing.T) {
	acquire := Acquire{Request: Request{Session: 1, Sequence: 2, Acknowledged: 1}, Name: "a", Wait: Forever, WaitLimit: 30 * time.Second}
	require.Equal(t, "0a05010201016100010000000080b09dc2df01", hex.EncodeToString(version10.Encode(nil, acquire)))
	require.Panics(t, func() { version9.Encode(nil, acquire) }, "an older binary would not end the wait")
}

func TestTheBytesOfVersion11NeverChange(t *testing.T) {
	for expected, command := range map[string]Command{
		"0b0501020101610001000000000007": Acquire{Request: Request{Session: 1, Sequence: 2, Acknowledged: 1}, Name: "a", Wait: Forever, Client: 7},
		"0b0f01690701":                   Presence{Identity: "i", Client: 7, Away: true},
	} {
		require.Equal(t, expected, hex.EncodeToString(version11.Encode(nil, command)), "%#v", command)
		require.Panics(t, func() { version10.Encode(nil, command) }, "an older binary would not carry out %#v", command)
	}
}

func drawCommand(t *rapid.T, v Version) Command {
	number := func(label string) uint64 { return rapid.Uint64().Draw(t, label) }
	duration := func(label string) time.Duration { return time.Duration(rapid.Int64().Draw(t, label)) }
	text := func(label string) string { return string(rapid.SliceOf(rapid.Byte()).Draw(t, label)) }
	request := Request{
		Session: SessionID(number("session")), Sequence: Sequence(number("sequence")),
		Acknowledged: Sequence(number("acknowledged")),
	}
	flag := func(label string) bool { return v >= version7 && rapid.Bool().Draw(t, label) }
	switch rapid.IntRange(0, 12).Draw(t, "kind") {
	case 0:
		return Open{Nonce: number("nonce"), TTL: duration("TTL"), Owner: text("owner")}
	case 1:
		return drawRenew(t, flag("numbers"))
	case 2:
		return Close{Session: request.Session, Forced: flag("forced")}
	case 3:
		var expiries []Expiry
		for range rapid.IntRange(0, 5).Draw(t, "expiries") {
			expiries = append(expiries, Expiry{Session: SessionID(number("session")), Deadline: duration("deadline")})
		}
		return Expire{Sessions: expiries}
	case 4:
		acquire := Acquire{Request: request, Name: text("name"), Value: append([]byte(nil), text("value")...), Wait: duration("wait")}
		if v >= version4 {
			acquire.AtLeast = duration("minimum")
		}
		if flag("limited") {
			acquire.AtMost = duration("maximum")
		}
		if v >= version10 {
			acquire.WaitLimit = duration("wait limit")
		}
		if v >= version11 {
			acquire.Client = ClientID(number("client"))
		}
		return acquire
	case 5:
		return Release{Request: request, Name: text("name"), Token: Token(number("token"))}
	case 6:
		return Cancel{Request: request, Target: Sequence(number("target"))}
	case 7:
		return Withdraw{Name: text("name"), Place: Place(number("place"))}
	case 8:
		return Upgrade{To: drawVersion(t)}
	case 9:
		if v >= version7 {
			return Revoke{Name: text("name"), Token: Token(number("token")), By: text("by"), Reason: text("reason"), Now: flag("now")}
		}
	case 10:
		if v >= version7 {
			return Stamp{At: UnixTime(number("time of day")), NoFloor: v >= version12 && flag("no floor")}
		}
	case 11:
		if v >= version12 {
			return Detach{Session: request.Session, TTL: duration("TTL")}
		}
	}
	return Clock{}
}

func drawRenew(t *rapid.T, withNumbers bool) (renew Renew) {
	for _, id := range rapid.SliceOf(rapid.Uint64()).Draw(t, "sessions") {
		renew.Sessions = append(renew.Sessions, SessionID(id))
		if withNumbers {
			renew.NextRevocation = append(renew.NextRevocation, rapid.Uint64().Draw(t, "next revocation"))
		}
	}
	return renew
}

func drawVersion(t *rapid.T) Version {
	return Version(rapid.IntRange(int(Oldest), int(Newest)).Draw(t, "version"))
}

func TestEveryCommandSurvivesItsEncoding(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		version := drawVersion(t)
		command := drawCommand(t, version)
		data := version.Encode([]byte("before"), command)
		require.Equal(t, "before", string(data[:6]), "Encode appends")
		decoded, err := Decode(data[6:])
		require.NoError(t, err)
		require.Equal(t, command, decoded)
	})
}

func TestDecodeSaysWhatIsWrong(t *testing.T) {
	for _, wrong := range []struct {
		why   string
		data  string
		cause error
	}{
		{"nothing", "", ErrTruncated},
		{"a version from the future", "7f09", ErrVersion},
		{"an upgrade to a version from the future", "010a7f", ErrVersion},
		{"no version", "0009", ErrVersion},
		{"a version without anything after it", "01", ErrTruncated},
		{"a kind from the future", "077f", ErrKind},
		{"a Revoke before its version", "060b016109000000", ErrKind},
		{"a Stamp before its version", "060c02", ErrKind},
		{"a flag that is neither set nor clear", "07030502", ErrNumber},
		{"a renewal with numbers for only some sessions", "07020201040101", ErrInvariant},
		{"no kind", "0100", ErrKind},
		{"a byte too much", "010900", ErrTrailing},
		{"a number that ends in the middle", "010380", ErrTruncated},
		{"a number written longer than it needs", "01038500", ErrNumber},
		{"a number above 64 bits", "0103ffffffffffffffffff02", ErrNumber},
		{"a name longer than the command", "0108056107", ErrLength},
		{"a list longer than the command", "010205010203", ErrLength},
		{"a list of absurd length", "0102ffffffffffffffffff01", ErrLength},
		{"a list of pairs with room for half of them", "01040201010102"[:12], ErrLength},
	} {
		data, err := hex.DecodeString(wrong.data)
		require.NoError(t, err)
		command, err := Decode(data)
		require.ErrorIs(t, err, wrong.cause, wrong.why)
		var format *FormatError
		require.ErrorAs(t, err, &format, wrong.why)
		require.Equal(t, "command", format.What)
		require.LessOrEqual(t, format.Offset, len(data))
		require.Nil(t, command)
	}
}

// No prefix of an encoded command decodes.
func TestDecodeRefusesEveryTruncation(t *testing.T) {
	for _, command := range everyCommand {
		for version := firstVersionOf(command); version <= Newest; version++ {
			data := version.Encode(nil, command)
			for size := range len(data) {
				_, err := Decode(data[:size])
				require.Error(t, err, "%#v, %d bytes", command, size)
			}
		}
	}
}

// A decoded command stays valid when the buffer that it was read from is reused.
func TestDecodedCommandSharesNoMemory(t *testing.T) {
	command := Acquire{Name: "name", Value: []byte("value"), Wait: Forever}
	data := Oldest.Encode(nil, command)
	decoded, err := Decode(data)
	require.NoError(t, err)
	for i := range data {
		data[i] = 0xff
	}
	require.Equal(t, command, decoded)
}

func FuzzDecode(f *testing.F) {
	for _, command := range everyCommand {
		f.Add(firstVersionOf(command).Encode(nil, command))
		f.Add(Newest.Encode(nil, command))
	}
	f.Add([]byte{1, 2, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 1})
	f.Fuzz(func(t *testing.T, data []byte) {
		command, err := Decode(data)
		if err != nil {
			var format *FormatError
			require.ErrorAs(t, err, &format)
			return
		}
		require.Equal(t, data, Version(data[0]).Encode(nil, command), "every command has one encoding in its version")
	})
}
