package wal

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"

	"lockd/raft"
)

// Salvage is what can be read of a directory whose cluster has lost its majority. The directory is not changed: if the
// other members turn up after all, everything is as it was.
type Salvage struct {
	Identity Identity
	Snapshot raft.Snapshot // the newest that can be read
	// Entries follow the snapshot without a gap, and each is certainly intact. One member alone can't know whether the
	// last of them were committed.
	Entries []raft.Entry
	// Damage is what could not be read. First and Last of each tell which entries after Salvage.Last are missing for
	// it; zero if an older snapshot and the log replace what was damaged.
	Damage []*DamageError
	// Successor is the cluster for which the directory was retired before. Zero: it was not.
	Successor Successor

	directory FS
	lock      io.Closer
}

// OpenSalvage locks the directory for this process and reads as much of it as it can. Errors: ErrInUse, ErrUnformed and
// ErrNewerFormat; and *DamageError if the identity can't be read or no snapshot is left.
func OpenSalvage(directory FS) (*Salvage, error) {
	lock, err := directory.Lock()
	if err != nil {
		return nil, fmt.Errorf("salvage: %w", err)
	}
	s := &Salvage{directory: directory, lock: lock}
	if err := s.read(); err != nil {
		return nil, errors.Join(fmt.Errorf("salvage: %w", err), lock.Close())
	}
	return s, nil
}

// Retire makes it durable that another cluster succeeds this one; Open refuses the directory from then on. Call it
// before any member of the successor can start. Then a second successor from the same directory always knows about the
// first.
func (s *Salvage) Retire(to Successor) error {
	if to.Index <= s.Successor.Index || to.Cluster == (ClusterID{}) {
		panic(fmt.Sprintf("wal: a directory whose successor is %+v is retired for %+v", s.Successor, to))
	}
	err := s.directory.Remove(successorFile + newSuffix) // left by a Retire that was interrupted
	if err == nil || errors.Is(err, fs.ErrNotExist) {
		err = writeSuccessor(s.directory, to)
	}
	if err != nil {
		return fmt.Errorf("retire directory: %w", err)
	}
	s.Successor = to
	return nil
}

// Last is the index of the last entry that can be read.
func (s *Salvage) Last() raft.Index { return s.Snapshot.Index + raft.Index(len(s.Entries)) }

// Close unlocks the directory.
func (s *Salvage) Close() error { return s.lock.Close() }

func (s *Salvage) read() error {
	files, err := list(s.directory)
	if err != nil {
		return err
	}
	identity, _, found, err := readIdentity(s.directory)
	switch {
	case err != nil:
		return err
	case !found && len(files.segments)+len(files.snapshots) > 0:
		return &DamageError{File: identityFile, Reason: "the file is missing"}
	case !identity.Formed():
		return ErrUnformed
	}
	s.Identity = identity.Identity
	if files.retired {
		if s.Successor, err = readSuccessor(s.directory); err != nil {
			return err
		}
	}
	if err := s.readSnapshot(files.snapshots); err != nil {
		return err
	}
	if err := s.readLog(files, identity.tip); err != nil {
		return err
	}
	if files.incomplete {
		s.Damage = append(s.Damage, incompleteError())
	}
	s.boundDamage()
	return nil
}

// readSnapshot finds the newest intact snapshot.
func (s *Salvage) readSnapshot(indexes []raft.Index) (err error) {
	store := snapshotStore{directory: s.directory}
	for _, index := range slices.Backward(indexes) {
		if index == 0 {
			break // the empty snapshot of a node that joined, or that lost all others
		}
		if s.Snapshot, err = store.load(index); err == nil {
			return nil
		}
		if err := s.addDamage(err); err != nil {
			return err
		}
	}
	if len(s.Damage) > 0 {
		return s.Damage[0]
	}
	return &DamageError{File: snapshotName(1), Reason: "there is no snapshot"}
}

// readLog reads on from the snapshot, up to the first record that is not certainly intact.
func (s *Salvage) readLog(files files, tip tip) error {
	reading, survived, err := readLog(s.directory, files, tip)
	if survived != nil {
		s.Damage = append(s.Damage, survived)
	}
	if err := s.addDamage(err); err != nil {
		return err
	}
	log := &reading.replay
	if log.first > s.Snapshot.Index+1 {
		return s.addDamage(&DamageError{File: reading.segments[0].name(), Reason: "the snapshot that the log goes on from can't be read"})
	}
	log.compact(s.Snapshot.Index, s.Snapshot.Term)
	s.Entries = log.entries
	return nil
}

// addDamage collects a *DamageError, and returns any other error.
func (s *Salvage) addDamage(err error) error {
	if damage, is := errors.AsType[*DamageError](err); is {
		s.Damage = append(s.Damage, damage)
		return nil
	}
	return err
}

// boundDamage says for each damage which entries are missing because of it. The log can be read up to its first damage
// only. A damaged snapshot may be covered by an older one and the log.
func (s *Salvage) boundDamage() {
	for _, damage := range s.Damage {
		_, snapshot := snapshotIndex(damage.File)
		switch {
		case !snapshot:
			damage.First, damage.Last = s.Last()+1, 0
		case damage.Last > s.Last():
			damage.First = s.Last() + 1
		default:
			damage.First, damage.Last = 0, 0
		}
	}
}
