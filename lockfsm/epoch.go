package lockfsm

import "errors"

// Epoch is the lower bound of a cluster's tokens: each token lies above it. Its log starts there too, so sessions and
// places also lie above it. The epoch of a new cluster is zero, unless it is bootstrapped above a token: then all that
// is said here of a recovered cluster holds for it. In epoch zero the log begins at a random index of generation zero.
//
//	 63   62        53   52                       0
//	+---+-------------+----------------------------+
//	| 0 | generation  | number                     |
//	+---+-------------+----------------------------+
//
// A recovered cluster has the next generation, and no counter ever reaches into the next generation. So no token that
// the old cluster granted, or still grants, is issued again, whether the recovery knows of it or not.
//
// The number starts at a random value in the lower half of its range. This separates two recoveries of one backup that
// do not know of each other and therefore have the same generation. Their tokens overlap only if the first number of
// one lies among those that the other uses. For clusters that make a and b grants (or entries) in their lives, that
// happens once in 2^52 / (a + b) such pairs. The upper half of the range is left for counting: at a million grants a
// second it lasts for 140 years.
//
// Bit 63 is always zero, so that a resource can store tokens in a signed integer, as SQL does. The tokens of a cluster
// that was never recovered stay below 2^53, up to which a double is exact. Later tokens must be compared as 64-bit
// integers.
type Epoch uint64

const (
	epochShift     = 53
	lastGeneration = 1<<10 - 1
	firstNumbers   = 1 << 52 // a recovered cluster's first number is drawn below this
)

// ErrNoMoreEpochs means that the token's generation is the last one: the cluster cannot be recovered again.
var ErrNoMoreEpochs = errors.New("no epoch is left above this token")

// NextEpoch returns an epoch of the generation after the token's. draw must be 64 random bits, fresh for each recovery.
// The error is ErrNoMoreEpochs.
func NextEpoch(highest Token, draw uint64) (Epoch, error) {
	next := generation(highest) + 1
	if next > lastGeneration {
		return 0, ErrNoMoreEpochs
	}
	return Epoch(next<<epochShift | draw%firstNumbers), nil
}

// NewIn returns the machine of a recovered cluster, before its first entry. It is as empty as the machine of New, but
// all its tokens, sessions and places lie above the epoch. In epoch zero it equals New.
func NewIn(epoch Epoch) *Machine {
	m := New()
	m.revision, m.lastToken = uint64(epoch), Token(epoch)
	m.digest = hash(epoch)
	return m
}

func generation[N ~uint64](n N) uint64 { return uint64(n) >> epochShift }
