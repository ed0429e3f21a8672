package wal

import (
	"fmt"
	"slices"

	"lockd/raft"
)

// Promise makes it durable that this directory has agreed to bootstrap a cluster with the membership, and never with
// another one: a directory promises once in its life. A crash leaves the promise made or not made.
//
// ErrDiskFull: nothing is promised, try again. Promise panics if the directory is formed, if it has promised another
// membership, if the membership is empty or has a node twice, or if its encoding is longer than that of MaxMembers
// without addresses.
func (l *Log) Promise(membership raft.Membership) error {
	membership = mustSort(membership)
	count, size := len(membership.Members), len(raft.AppendMembership(nil, membership))
	if l.Identity().Formed() || count == 0 || size > maxPromise {
		panic(fmt.Sprintf("wal: a promise of %d members, in %d bytes, of a directory that is formed: %t",
			count, size, l.Identity().Formed()))
	}
	l.mustHavePromised(membership)
	if err := l.usable(); err != nil {
		return err
	}
	identity := l.Identity()
	identity.Promised = membership
	return l.noteFailure(l.setIdentity(identity))
}

// mustSort returns the membership in the order in which it will be read again. It panics if a node is in it twice.
func mustSort(membership raft.Membership) raft.Membership {
	sorted, err := membership.Sorted()
	if err != nil {
		panic(fmt.Sprintf("wal: no cluster can be bootstrapped with this membership: %v", err))
	}
	return sorted
}

// mustHavePromised panics if the directory has promised another membership.
func (l *Log) mustHavePromised(membership raft.Membership) {
	if promised := l.Identity().Promised.Members; len(promised) > 0 && !slices.Equal(promised, membership.Members) {
		panic(fmt.Sprintf("wal: the directory has promised to bootstrap a cluster with %v, and not with %v", promised, membership.Members))
	}
}

// Form makes this the directory of a member of the cluster. As every member's, its log begins with an empty snapshot at
// index 1 of term 1, which holds the membership. Form returns what a later Open would. A crash leaves the directory
// formed or unformed.
//
// ErrDiskFull: still unformed, try again. Form panics if the directory is formed already, if it has promised another
// membership, or if this one has a node twice.
func (l *Log) Form(cluster ClusterID, membership raft.Membership) (raft.Stored, error) {
	return l.FormFrom(cluster, raft.Snapshot{Index: 1, Term: 1, Membership: membership})
}

// FormFrom is Form for a cluster that succeeds another one: its log begins with a snapshot that continues the old
// cluster's indexes and terms.
func (l *Log) FormFrom(cluster ClusterID, first raft.Snapshot) (raft.Stored, error) {
	if l.Identity().Formed() || cluster == (ClusterID{}) {
		panic("wal: a directory is formed once, with a cluster that is not zero")
	}
	first.Membership = mustSort(first.Membership)
	l.mustHavePromised(first.Membership)
	if err := l.usable(); err != nil {
		return raft.Stored{}, err
	}
	if err := l.form(cluster, first); err != nil {
		return raft.Stored{}, l.noteFailure(fmt.Errorf("form cluster: %w", err))
	}
	return raft.Stored{Term: first.Term, Snapshot: first}, nil
}

// Join makes this the directory of a node that joins a cluster which others have bootstrapped. Its log is empty, and
// the leader sends what is missing. Join returns what a later Open would. A crash leaves the directory joined or not
// joined.
//
// ErrDiskFull: not joined, try again. Join panics if the directory belongs to a cluster already, or has promised to
// bootstrap one.
func (l *Log) Join(cluster ClusterID) (raft.Stored, error) {
	if l.Identity().Formed() || cluster == (ClusterID{}) || len(l.Identity().Promised.Members) > 0 {
		panic("wal: a directory joins one cluster, and none if it has promised to found one")
	}
	if err := l.usable(); err != nil {
		return raft.Stored{}, err
	}
	if err := l.form(cluster, raft.Snapshot{}); err != nil {
		return raft.Stored{}, l.noteFailure(fmt.Errorf("join cluster: %w", err))
	}
	return raft.Stored{}, nil
}

// form writes the identity last: until then the directory is unformed, whatever else it holds.
func (l *Log) form(cluster ClusterID, first raft.Snapshot) error {
	if err := l.unform(); err != nil {
		return err
	}
	if err := l.snapshots.save(first); err != nil {
		return err
	}
	if err := l.roll(0); err != nil {
		return err
	}
	l.epoch = 1
	beginning := base{kind: baseReplace, index: first.Index, term: first.Term}
	if err := l.append(record{term: first.Term, base: beginning}); err != nil {
		return err
	}
	if err := l.flush(); err != nil {
		return err
	}
	if err := l.writeMark(); err != nil {
		return err
	}
	identity := l.Identity()
	identity.Cluster, identity.Promised = cluster, raft.Membership{}
	if err := l.setIdentity(identity); err != nil {
		return err
	}
	return l.openIdentityFile()
}

// unform undoes what an earlier Form did before the disk was full.
func (l *Log) unform() error {
	l.marked = 0
	for _, s := range []*segment{l.tail, l.next} {
		if s == nil {
			continue
		}
		if err := s.file.Close(); err != nil {
			return err
		}
	}
	l.tail, l.next, l.sequence, l.synced, l.pending = nil, nil, 0, 0, nil
	l.snapshots.indexes = nil
	files, err := list(l.directory)
	if err != nil {
		return err
	}
	return files.remove(l.directory)
}
