package wal

import (
	"fmt"
	"slices"

	"lockd/raft"
)

// A snapshot that a scrub has found damaged stays until there is an intact one that is as new. Its name still tells how
// far the log had come, and a log without any snapshot can't be opened.

// contains reports whether a snapshot is kept.
func (s *snapshotStore) contains(index raft.Index) bool {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	return slices.Contains(s.indexes, index)
}

// intact returns the snapshots that are not known to be damaged, oldest first.
func (s *snapshotStore) intact() (indexes []raft.Index) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	for _, index := range s.indexes {
		if !s.isDamaged(index) {
			indexes = append(indexes, index)
		}
	}
	return indexes
}

// releaseBounds says how much of the log may go. A log that can still be replayed may go up to the oldest snapshot; one
// with a damaged segment is of no use, and may go up to the newest intact snapshot. The first bound is never above the
// second.
func (s *snapshotStore) releaseBounds() (oldest, newest raft.Index) {
	if sound := s.intact(); len(sound) > 0 {
		newest = sound[len(sound)-1]
	}
	return min(s.oldest(), newest), newest
}

// markDamaged notes that a snapshot is damaged. It returns false if that snapshot is no longer kept.
func (s *snapshotStore) markDamaged(index raft.Index) bool {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if !slices.Contains(s.indexes, index) {
		return false
	}
	s.damaged = append(s.damaged, index)
	return true
}

// repairIndex is the index that a snapshot must reach to replace the damaged ones. It is at least 1, since a log that
// has joined a cluster begins with a snapshot at zero. Zero: none is damaged.
func (s *snapshotStore) repairIndex() (index raft.Index) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	for _, damaged := range s.damaged {
		index = max(index, damaged, 1)
	}
	return index
}

// isDamaged is for callers that hold the mutex, and so are all functions below.
func (s *snapshotStore) isDamaged(index raft.Index) bool { return slices.Contains(s.damaged, index) }

// clearDamaged notes that a damaged snapshot was replaced or deleted.
func (s *snapshotStore) clearDamaged(index raft.Index) {
	s.damaged = slices.DeleteFunc(s.damaged, func(damaged raft.Index) bool { return damaged == index })
	s.rot.replaced.Add(1)
}

// removeDamaged deletes the damaged snapshots, if the newest one is intact. The directory is fsynced, so that no
// snapshot which counts as replaced comes back after a crash.
func (s *snapshotStore) removeDamaged() error {
	if s.isDamaged(s.indexes[len(s.indexes)-1]) {
		return nil
	}
	for _, index := range slices.Clone(s.damaged) {
		if err := removeDurably(s.directory, snapshotName(index)); err != nil {
			return fmt.Errorf("remove damaged snapshot at index %d: %w", index, err)
		}
		s.indexes = slices.DeleteFunc(s.indexes, func(kept raft.Index) bool { return kept == index })
		s.clearDamaged(index)
	}
	return nil
}
