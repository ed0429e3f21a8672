package formation

import (
	"crypto/sha256"
	"encoding/binary"

	"lockd/lockfsm"
	"lockd/raft"
	"lockd/wal"
)

// The log of a fresh cluster begins at a random index, so that it repeats no session of an earlier cluster (see
// FreshSnapshot). Releases up to 0.2.0 begin at index 1, and would compute another first snapshot.
//
// So the initial members begin at a random index only if all of them offer it in their hellos. A hello may be outdated:
// its sender may have been restarted with another binary. Therefore such a cluster also has an ID of its own kind,
// which an old binary does not take for that of the cluster it has promised. Members that began differently belong to
// different clusters and exchange no message, as with different epochs (above.go).

// offersRandomStart is Hello.Version of a member that has no cluster yet. Releases up to 0.2.0 send zero there, and
// accept this value.
const offersRandomStart = lockfsm.Oldest

// clusterToBootstrap returns the cluster of the members m, as their latest hellos allow it.
func (f *Formation) clusterToBootstrap(m raft.Membership) Target {
	random := f.above == 0
	for _, member := range m.Members {
		if member.ID != f.identity.Member && f.hellos[member.ID].Version < offersRandomStart {
			random = false
		}
	}
	if !random {
		return foundAbove(m, f.above)
	}
	cluster, _ := randomStart(m)
	return Target{Cluster: cluster, Membership: m}
}

// randomStart returns the ID of the cluster of the members m that begins at a random index, and the draw for that
// index. The members' incarnations are random, so their hash serves as a draw on which all agree.
func randomStart(m raft.Membership) (cluster wal.ClusterID, draw uint64) {
	sum := sha256.Sum256(raft.AppendMembership([]byte("lockd cluster with a random start "), m))
	return wal.ClusterID(sum[:16]), binary.BigEndian.Uint64(sum[16:])
}
