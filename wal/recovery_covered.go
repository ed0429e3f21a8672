package wal

import "slices"

// readLog is recovery.read for all segments of a directory, and skips damage that has cost nothing.
//
// If the newest snapshot and the segments that it does not cover are a whole log, the older segments count as released.
// Otherwise a job that deletes or empties old files on all machines would leave all members abstaining.
func readLog(directory FS, files files, tip tip) (*recovery, *DamageError, error) {
	all := &recovery{directory: directory, tip: tip, newestSnapshot: files.newestSnapshot()}
	rest := *all
	damage, err := all.read(files.segments)
	if err != nil || !all.needsRewrite || len(files.snapshots) == 0 {
		return all, damage, err
	}
	covered, _ := slices.BinarySearch(files.segments, all.firstUncovered())
	if covered == 0 {
		return all, damage, nil
	}
	if _, err := rest.read(files.segments[covered:]); err != nil || rest.needsRewrite || all.misdirected > rest.sequence {
		return all, damage, ignoreDamage(err)
	}
	snapshot, err := (&snapshotStore{directory: directory}).load(rest.newestSnapshot)
	if err != nil || rest.replay.first > snapshot.Index+1 {
		return all, damage, ignoreDamage(err)
	}
	rest.skipped = files.segments[:covered]
	return &rest, damage, nil
}

// firstUncovered returns the oldest segment with an index past the newest snapshot. It is never past the tip, because
// only a tip that was saved after a segment can tell that the segment holds no claim.
func (r *recovery) firstUncovered() uint32 {
	for _, s := range r.segments {
		if max(s.last, s.lastAfterGap) > r.newestSnapshot && (r.rewritten == nil || s.number >= r.rewritten.number) {
			return min(s.number, r.tip.segment)
		}
	}
	return r.tip.segment
}
