package codec

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"lockd/raft"
	"lockd/sim/draw"
	"lockd/wire"
)

func TestDrillsPass(t *testing.T) {
	for seed := range uint64(300) {
		require.NoError(t, Drill(draw.New(seed, "test")), "seed %d", seed)
	}
}

func TestEveryKindOfMessageIsDrilled(t *testing.T) {
	drilled := map[byte]bool{}
	for _, m := range messages {
		for _, kind := range m.kinds {
			drilled[kind] = kind != 0
		}
	}
	for kind := range 256 {
		_, err := wire.DecodeEnvelope([]byte{byte(kind)}, 0)
		_, unknown := errors.AsType[*wire.Malformed](err)
		require.Equal(t, !unknown, drilled[byte(kind)], "kind %d", kind)
	}
}

func TestAWrongCodecIsNoticed(t *testing.T) {
	m := raft.Membership{Members: []raft.Member{{ID: 1, Incarnation: 2}}}
	check := func(change func(*codec[raft.Membership])) error {
		c := codec[raft.Membership]{encode: membershipBytes, decode: raft.DecodeMembership}
		change(&c)
		return c.check(draw.New(1, "test"), "it", m, membershipBytes(m))
	}
	require.NoError(t, check(func(*codec[raft.Membership]) {}))
	require.ErrorContains(t, check(func(c *codec[raft.Membership]) { c.encode = fullMembershipBytes }), "it is encoded as")
	require.ErrorContains(t, check(func(c *codec[raft.Membership]) {
		c.decode = func([]byte) (raft.Membership, error) { return m, nil }
	}), "one byte too many")
}
