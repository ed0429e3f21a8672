package formation

import (
	"crypto/sha256"
	"encoding/binary"

	"lockd/lockfsm"
	"lockd/raft"
	"lockd/wal"
)

// offersRandomStart is Hello.Version of a member that has no cluster yet. Without it, release 0.7.0 would begin
// its log at index 1.
const offersRandomStart = lockfsm.Oldest

// clusterToBootstrap returns the cluster of the members m. Its log begins at a random index, so that it repeats no
// session of an earlier cluster (see FreshSnapshot). Such a cluster has an ID of its own kind, which tells it from
// stored clusters that began at index 1.
func (f *Formation) clusterToBootstrap(m raft.Membership) Target {
	cluster, _ := randomStart(m)
	hash := ClusterOf(m)
	if f.allSupportFloor(m) {
		cluster, _ = floorHash(m)
		hash = cluster
	}
	if f.above != 0 {
		return foundAbove(hash, m, f.above)
	}
	return Target{Cluster: cluster, Membership: m}
}

// randomStart returns the ID of the cluster of the members m that begins at a random index, and the draw for that
// index. The members' incarnations are random, so their hash serves as a draw on which all agree.
func randomStart(m raft.Membership) (cluster wal.ClusterID, draw uint64) {
	sum := sha256.Sum256(raft.AppendMembership([]byte("lockd cluster with a random start "), m))
	return wal.ClusterID(sum[:16]), binary.BigEndian.Uint64(sum[16:])
}
