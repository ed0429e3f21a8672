package daemon

import (
	"errors"
	"fmt"
	"slices"
	"sync"

	"lockd/lockfsm"
	"lockd/raft"
	"lockd/wal"
	"lockd/wire"
)

// formation knows which members belong to this one's cluster. It makes the hellos, judges those of other members
// (admission.go), and decides when the cluster can be bootstrapped (founding.go). It has no goroutine.
type formation struct {
	configured  []raft.ID     // the initial members, in rising order; empty: the node joins a cluster
	above       lockfsm.Token // Config.Above
	peerAddress string        // where this member asks others to dial it; empty: at no address
	own         wire.Address  // where this member serves clients
	// What is to be written into the data directory next. Each channel gets one value at most.
	promising chan raft.Membership
	target    chan targetCluster

	mutex      sync.Mutex
	identity   wal.Identity
	membership raft.Membership // in force here; empty: none is
	since      raft.Index      // the entry that put it in force
	committed  bool            // that entry is committed, and no change is under way
	version    lockfsm.Version // in force here; zero: not known yet
	known      []raft.Member   // members of the committed membership and of all later ones in the log
	// hellos are the newest ones of members without a cluster. Once this member has chosen its promise, only those of
	// the promised directories are kept.
	hellos  map[raft.ID]wire.Hello
	chosen  raft.Membership // the promise that is on the disk or about to be; empty: none yet
	decided bool            // a cluster to bootstrap or to join
	// obstacle is why this member may never belong to a cluster, as far as it can tell.
	obstacle string
}

// newFormation begins with what the data directory says. The membership is empty if the directory belongs to no
// cluster.
func newFormation(identity wal.Identity, membership raft.Membership, configured []raft.ID, above lockfsm.Token,
	peerAddress string, own wire.Address) *formation {
	f := &formation{
		configured: slices.Sorted(slices.Values(configured)), above: above, peerAddress: peerAddress, own: own,
		promising:  make(chan raft.Membership, 1),
		target:     make(chan targetCluster, 1),
		identity:   identity,
		membership: membership, known: membership.All(),
		hellos: map[raft.ID]wire.Hello{},
		chosen: identity.Promised,
	}
	f.mutex.Lock()
	defer f.mutex.Unlock()
	f.advance()
	return f
}

// promised is called when the promise is durable. From then on the hellos tell it.
func (f *formation) promised(m raft.Membership) {
	f.mutex.Lock()
	defer f.mutex.Unlock()
	f.identity.Promised = m
	f.advance()
}

// formed is called when the data directory belongs to the cluster.
func (f *formation) formed(c targetCluster) {
	f.mutex.Lock()
	defer f.mutex.Unlock()
	f.identity.Cluster, f.identity.Promised, f.obstacle = c.cluster, raft.Membership{}, ""
	f.membership, f.known = c.membership, c.membership.All()
}

// setMembership takes over the membership in force, whether it is committed, and all members that are known.
func (f *formation) setMembership(m raft.Membership, since raft.Index, committed bool, known []raft.Member) {
	f.mutex.Lock()
	defer f.mutex.Unlock()
	f.membership, f.since, f.committed, f.known = m, since, committed, known
}

// setVersion takes over the version in force.
func (f *formation) setVersion(v lockfsm.Version) {
	f.mutex.Lock()
	defer f.mutex.Unlock()
	f.version = v
}

// hello is what this member tells another one of itself.
func (f *formation) hello(to raft.ID) wire.Hello {
	f.mutex.Lock()
	defer f.mutex.Unlock()
	membership, since, version := f.identity.Promised, raft.Index(f.above), offersRandomStart
	if f.identity.Formed() {
		membership, since, version = f.membership, f.since, f.version
		if f.peerAddress != "" {
			membership = membership.Relocated(raft.Member{ID: f.identity.Member, Incarnation: f.identity.Incarnation, Address: f.peerAddress})
		}
	}
	return wire.Hello{
		Cluster: f.identity.Cluster, From: f.identity.Member, To: to, Incarnation: f.identity.Incarnation,
		Since: since, Supports: supported, Version: version, Membership: membership, Client: f.own.Client, HTTP: f.own.HTTP,
	}
}

// pending says why the data directory belongs to no cluster. Nil: it does.
func (f *formation) pending() error {
	f.mutex.Lock()
	defer f.mutex.Unlock()
	if f.identity.Formed() {
		return nil
	}
	if f.obstacle != "" {
		return errors.New("the cluster is not formed: " + f.obstacle)
	}
	if len(f.configured) == 0 {
		return errors.New("this node waits to be added to a cluster: lockd member add " + f.asNewMember())
	}
	if len(f.chosen.Members) == 0 {
		if missing := f.unheard(); len(missing) > 0 {
			return errors.New("the cluster is not formed: nothing was heard of the members " + joinIDs(missing))
		}
		return fmt.Errorf("the cluster is not formed: %w", f.conflict())
	}
	if undecided := f.withoutPromise(); len(undecided) > 0 {
		return errors.New("the cluster is not formed: this member waits for the promise of the members " + joinIDs(undecided))
	}
	return errors.New("the cluster is being formed")
}
