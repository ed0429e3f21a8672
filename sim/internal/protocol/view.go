package protocol

import (
	"cmp"
	"slices"
	"time"

	"lockd/raft"
)

// view is what a node shows of itself between two inputs.
type view struct {
	raft.Status
	snapshot        raft.Snapshot
	entries         []raft.Entry // from First on
	baseTerm        raft.Term    // of the entry before First
	deadline, clock time.Duration
}

func observe(node *raft.Node, earlier *view) view {
	v := view{Status: node.Status(), snapshot: node.Latest(), entries: node.Entries(0), deadline: node.Deadline(), clock: node.Clock()}
	if v.baseTerm = v.snapshot.Term; v.First-1 != v.snapshot.Index {
		v.baseTerm = earlier.term(v.First - 1)
	}
	return v
}

func (v *view) knows(index raft.Index) bool { return v.First <= index+1 && index <= v.Last }

// term returns the term of an entry, or zero if the log does not know it.
func (v *view) term(index raft.Index) raft.Term {
	switch {
	case !v.knows(index):
		return 0
	case index < v.First:
		return v.baseTerm
	}
	return v.entries[index-v.First].Term
}

func (v *view) has(index raft.Index, term raft.Term) bool {
	return v.knows(index) && v.term(index) == term
}

func (v *view) end() raft.Position { return raft.Position{Index: v.Last, Term: v.term(v.Last)} }

// slice returns those of the entries from..to that the log has.
func (v *view) slice(from, to raft.Index) []raft.Entry {
	if from, to = max(from, v.First), min(to, v.Last); from > to {
		return nil
	}
	return v.entries[from-v.First : to-v.First+1]
}

// firstOfTerm returns the first entry in the log that has the same term as the one at an index.
func (v *view) firstOfTerm(index raft.Index) raft.Index {
	for index > v.First && v.term(index-1) == v.term(index) {
		index--
	}
	return index
}

func (v *view) intact() bool { return v.Hole.First == 0 }

// membershipAt returns the membership in force as of an entry.
func (v *view) membershipAt(index raft.Index) raft.Membership {
	all := membershipsIn(v.slice(v.snapshot.Index+1, index))
	if len(all) == 0 {
		return v.snapshot.Membership
	}
	return all[len(all)-1]
}

// possibleMemberships returns the committed membership, and all later ones in the log.
func (v *view) possibleMemberships() []raft.Membership {
	return append([]raft.Membership{v.membershipAt(v.Commit)}, membershipsIn(v.slice(v.Commit+1, v.Last))...)
}

func membershipsIn(entries []raft.Entry) (all []raft.Membership) {
	for i := range entries {
		if entries[i].Kind != raft.KindMembers {
			continue
		}
		m, err := raft.DecodeMembership(entries[i].Data)
		if err != nil {
			panic(err.Error())
		}
		all = append(all, m)
	}
	return all
}

func dataBytes(entries []raft.Entry) (bytes int) {
	for i := range entries {
		bytes += len(entries[i].Data)
	}
	return bytes
}

func sameNode(a, b raft.Member) bool { return a.ID == b.ID && a.Incarnation == b.Incarnation }

func hasNode(list []raft.Member, node raft.Member) bool {
	return slices.ContainsFunc(list, func(m raft.Member) bool { return sameNode(m, node) })
}

func hasID(list []raft.Member, id raft.ID) bool {
	return slices.ContainsFunc(list, func(m raft.Member) bool { return m.ID == id })
}

func votersOf(m raft.Membership) []raft.Member {
	m.Learners = nil
	return m.All()
}

func belongs(m *raft.Membership, node raft.Member) bool {
	return hasNode(m.Members, node) || hasNode(m.Former, node) || hasNode(m.Learners, node)
}

func byID(a, b raft.Member) int { return cmp.Compare(a.ID, b.ID) }

// reached returns the highest value that a majority of the voters has reached, in a joint membership of each half.
func reached[T cmp.Ordered](m *raft.Membership, value func(raft.ID) T) T {
	ofMajority := func(voters []raft.Member) T {
		values := make([]T, 0, raft.MaxMembers)
		for _, voter := range voters {
			values = append(values, value(voter.ID))
		}
		slices.Sort(values)
		return values[(len(values)-1)/2]
	}
	if m.Joint() {
		return min(ofMajority(m.Members), ofMajority(m.Former))
	}
	return ofMajority(m.Members)
}

// isQuorum reports whether the voters that count are a quorum.
func isQuorum(m *raft.Membership, counts func(raft.ID) bool) bool {
	return len(m.Members) > 0 && reached(m, func(id raft.ID) int {
		if counts(id) {
			return 1
		}
		return 0
	}) == 1
}
