package raft

import (
	"math/rand/v2"
	"time"
)

// Config configures a node; DefaultConfig is where to begin. Durations must be positive, and the same on all members.
type Config struct {
	ID ID
	// Incarnation is that of the node's data directory, by which the membership knows it.
	Incarnation uint64
	// ElectionTimeout is how long a member waits for a leader at least, and less than twice that, before it campaigns.
	// A leader that does not hear from a majority for so long steps down. An election takes a round trip and two syncs,
	// one after the other: where that is longer, none succeeds unless MaxElectionTimeout is set.
	ElectionTimeout time.Duration
	// MaxElectionTimeout lets the election timeout grow up to this, as the members measure slow links and disks
	// (Node.ElectionTimeout). Zero: it is fixed.
	MaxElectionTimeout time.Duration
	// MeasureInterval is how often members measure their links. Zero: never. All members must be able to read the
	// messages that this takes, Ping and Pong.
	MeasureInterval time.Duration
	// Heartbeat is how often a leader sends something at least. At most a third of ElectionTimeout.
	Heartbeat time.Duration
	// Drift is by how much the rate of any member's clock may be off, in parts per million. Only reads by lease depend
	// on it.
	Drift int64
	// Version is the latest version of the state machine's commands and snapshots that this member's program can read.
	// Members only report it to their leader (FollowerStatus.Version).
	Version uint8
	// Budget is how many bytes the state machine may take on this member. Members only report it to each other, when
	// they measure their links (Node.SmallestBudget). Zero: there is no limit.
	Budget int64
	// Random is the source of election timeouts, and of numbers by which a restarted node recognises answers to its
	// earlier process. So it must be seeded anew at each start.
	Random rand.Source

	MaxAppendBytes      int // entry data in one Append (one entry may exceed it)
	MaxInflight         int // Appends to one follower that are not answered
	MaxInflightBytes    int // and their entry data
	MinInflightBytes    int // to which that bound falls where answers are late; at most MaxInflightBytes
	MaxUncommittedBytes int // above which Propose refuses: entries that are not committed, or not durable at the leader
	ChunkBytes          int // snapshot data in one Chunk
	KeepBytes           int // entries kept behind a snapshot for slow followers, by what they take in memory

	// ChunkPause is the least time between two Chunks to one follower. With ChunkBytes it bounds the rate at which a
	// snapshot is sent. Zero: as fast as they are answered.
	ChunkPause time.Duration
}

// DefaultConfig suits members on one network whose disks sync within some 50 ms. For others also set MaxElectionTimeout
// and MeasureInterval, to 3 s and 1 s for example. They are zero here because members that run an earlier version of
// this package can't read a Ping. The incarnation is that of the node's data directory (wal: Recovered.Identity), and
// the seed is drawn at random at each start.
func DefaultConfig(id ID, incarnation, seed uint64) Config {
	return Config{
		ID: id, Incarnation: incarnation, Random: rand.NewPCG(seed, uint64(id)),
		ElectionTimeout: 300 * time.Millisecond, Heartbeat: 50 * time.Millisecond, Drift: 1000,
		MaxAppendBytes: 1 << 20, MaxInflight: 256, MaxInflightBytes: 8 << 20, MinInflightBytes: 64 << 10,
		MaxUncommittedBytes: 16 << 20, ChunkBytes: 256 << 10, ChunkPause: 4 * time.Millisecond, KeepBytes: 8 << 20,
	}
}

// check panics if something is missing or impossible. Some fields may be zero.
func (c *Config) check() {
	assert(c.ID != 0, "zero is no member: Config.ID is missing")
	assert(c.Random != nil, "Config.Random is missing: each member draws from a source of its own, seeded anew at each start")
	assert(c.ElectionTimeout > 0 && c.Heartbeat > 0 && 3*c.Heartbeat <= c.ElectionTimeout,
		"a heartbeat of %v does not fit into an election timeout of %v", c.Heartbeat, c.ElectionTimeout)
	assert(c.Drift > 0 && c.Drift < million, "no clock drifts by %d parts in a million: Config.Drift is 1000 by default", c.Drift)
	for _, bound := range [...]struct {
		name         string
		value, least int
	}{
		{"MaxAppendBytes", c.MaxAppendBytes, 1},
		{"MaxInflight", c.MaxInflight, 1},
		{"MinInflightBytes", c.MinInflightBytes, 1},
		{"MaxInflightBytes", c.MaxInflightBytes, c.MinInflightBytes},
		{"MaxUncommittedBytes", c.MaxUncommittedBytes, 1},
		{"ChunkBytes", c.ChunkBytes, 1},
		{"KeepBytes", c.KeepBytes, 0},
		{"ChunkPause", int(c.ChunkPause), 0},
	} {
		assert(bound.value >= bound.least, "Config.%s is %d, and must be at least %d: DefaultConfig has a value", bound.name, bound.value, bound.least)
	}
}
