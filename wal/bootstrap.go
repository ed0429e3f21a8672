package wal

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"slices"

	"lockd/raft"
)

// bootstrapSegment is the length of an initial member's first segment. It is small, because the directory may have to
// be copied to another machine.
const bootstrapSegment = 64 << 10

// Bootstrap creates a new cluster: it makes each directory that of a member, with an incarnation of its own. Each
// member then opens its directory with Open.
//
// A program may call it at each start. A cluster that exists stays as it is, and a bootstrap that was interrupted is
// completed. Bootstrap refuses an empty directory beside those of a cluster. The member that lost it has lost its
// promises as well: remove that member from the cluster, and let the directory join (Join) as a new node.
func Bootstrap(directories map[raft.ID]FS) (err error) {
	var members []raft.Member
	var formed []Identity
	var fresh []*Log
	defer func() {
		for _, log := range fresh {
			err = errors.Join(err, log.Close())
		}
	}()
	for _, id := range slices.Sorted(maps.Keys(directories)) {
		identity, log, err := openFounder(id, directories[id])
		if err != nil {
			return fmt.Errorf("bootstrap member %d: %w", id, err)
		}
		if members = append(members, raft.Member{ID: id, Incarnation: identity.Incarnation}); log != nil {
			fresh = append(fresh, log)
		} else {
			formed = append(formed, identity)
		}
	}
	return foundCluster(members, formed, fresh)
}

// openFounder opens the directory of an initial member. A formed directory stays closed, because its member may be
// running.
func openFounder(id raft.ID, directory FS) (Identity, *Log, error) {
	identity, _, _, err := readIdentity(directory)
	if err != nil {
		return Identity{}, nil, err
	}
	if identity.Formed() {
		return identity.Identity, nil, identity.check(Options{Member: id})
	}
	log, recovered, err := Open(directory, Options{Member: id, SegmentSize: bootstrapSegment})
	return recovered.Identity, log, err
}

// foundCluster forms the fresh directories. Those already formed must belong to the same cluster, whose name is derived
// from all incarnations.
func foundCluster(members []raft.Member, formed []Identity, fresh []*Log) error {
	first := raft.Bootstrap(members...).Snapshot
	cluster := clusterOf(first.Membership)
	if len(fresh) == 0 {
		cluster = formed[0].Cluster // members may have joined since it was bootstrapped
	}
	for _, other := range formed {
		if other.Cluster != cluster {
			return fmt.Errorf("bootstrap: member %d belongs to cluster %v already, and others do not: remove a member that has "+
				"lost its directory, and add it again", other.Member, other.Cluster)
		}
	}
	for _, log := range fresh {
		if _, err := log.FormFrom(cluster, first); err != nil {
			return fmt.Errorf("bootstrap member %d: %w", log.Identity().Member, err)
		}
	}
	return nil
}

// clusterOf derives the cluster's name from its initial members. Their incarnations were drawn at random, so no other
// cluster has that name.
func clusterOf(founders raft.Membership) ClusterID {
	sum := sha256.Sum256(raft.AppendMembership([]byte("lockd/wal cluster "), founders))
	return ClusterID(sum[:16])
}
