package raft

import (
	"math/rand/v2"
	"slices"
	"time"
)

const testTimeout = 100 * time.Millisecond

func testConfig(id ID, seed uint64) Config {
	return Config{
		ID: id, Incarnation: uint64(id), ElectionTimeout: testTimeout, Heartbeat: testTimeout / 5, Drift: 50_000,
		Random:         rand.NewPCG(seed, uint64(id)),
		MaxAppendBytes: 64, MaxInflight: 4, MaxInflightBytes: 256, MinInflightBytes: 256, MaxUncommittedBytes: 1 << 20,
		ChunkBytes: 16, KeepBytes: 3 * entryCost,
	}
}

func foundation(size int) Stored {
	snapshot := Snapshot{Index: 1, Term: 1}
	for id := 1; id <= size; id++ {
		snapshot.Membership.Members = append(snapshot.Membership.Members, Member{ID: ID(id), Incarnation: uint64(id)})
	}
	return Stored{Term: 1, Snapshot: snapshot}
}

func (s *Stored) last() Index { return s.Snapshot.Index + Index(len(s.Entries)) }

func (s *Stored) term(index Index) Term { return s.Entries[index-s.Snapshot.Index-1].Term }

// store writes a record into the durable state.
func (s *Stored) store(r Record) {
	if d := s.Damage; d != nil && d.Doubt && r.Term > s.Term {
		s.Damage = &Damage{End: LostVoteClaim(s.last(), r.Term), Behind: d.Behind}
	}
	s.Term, s.Vote, s.Lease = r.Term, r.Vote, max(s.Lease, r.Lease)
	if r.Snapshot != nil {
		s.Snapshot, s.Entries = *r.Snapshot, nil
	}
	for _, e := range r.Entries {
		if e.Index <= s.Snapshot.Index {
			continue
		}
		s.Entries = append(slices.Clone(s.Entries[:e.Index-s.Snapshot.Index-1]), e)
	}
	s.updateDamage()
}

// loseEntries damages a log: the entries first..last can't be read any more, and those after them can.
func (s *Stored) loseEntries(first, last Index) {
	entries, under := s.Entries, s.Snapshot.Index+1
	end := Position{s.last(), s.term(s.last())}
	s.Entries = entries[: first-under : first-under]
	if s.Damage == nil {
		s.Damage = &Damage{End: end}
		if behind := entries[last+1-under:]; len(behind) > 0 {
			s.Damage.Behind = [][]Entry{behind}
		}
	}
}

// updateDamage removes from the damage what newer records have replaced.
func (s *Stored) updateDamage() {
	if s.Damage == nil {
		return
	}
	end := Position{s.Snapshot.Index, s.Snapshot.Term}
	if len(s.Entries) > 0 {
		end = Position{s.last(), s.term(s.last())}
	}
	left := Damage{End: s.Damage.End, Doubt: s.Damage.Doubt}
	for _, entries := range s.Damage.Behind {
		if entries[0].Index > end.Index {
			left.Behind = append(left.Behind, entries)
		}
	}
	s.Damage = &left
	if !left.Doubt && !end.Before(left.End) {
		s.Damage = nil
	}
}

// loseSnapshot takes the snapshot, and so the beginning of the log. The membership stays known.
func (s *Stored) loseSnapshot() {
	end := Position{s.Snapshot.Index, s.Snapshot.Term}
	if len(s.Entries) > 0 {
		end = Position{s.last(), s.term(s.last())}
		s.Damage = &Damage{End: end, Behind: [][]Entry{s.Entries}}
	} else {
		s.Damage = &Damage{End: end}
	}
	s.Snapshot, s.Entries = Snapshot{Membership: s.Snapshot.Membership}, nil
}
