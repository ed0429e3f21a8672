package raft

import (
	"cmp"
	"slices"
)

// majority is how many of size members are a quorum.
func majority(size int) int { return size/2 + 1 }

// indispensable reports whether there is no quorum without a member.
func (m *Membership) indispensable(id ID) bool {
	needs := func(voters []Member) bool { return position(voters, id) >= 0 && majority(len(voters)) == len(voters) }
	return needs(m.Members) || needs(m.Former)
}

// majorityValue is the highest value that a majority has reached. It sorts the few values in place, without an
// allocation.
func majorityValue[T cmp.Ordered](values []T) T {
	for i := 1; i < len(values); i++ {
		for j := i; j > 0 && values[j] > values[j-1]; j-- {
			values[j], values[j-1] = values[j-1], values[j]
		}
	}
	return values[majority(len(values))-1]
}

// quorumValue is the highest value that a quorum has reached: a majority of the voters, and in a joint membership one
// of each half (thesis §4.3). If one half were enough, the old voters could elect one leader and the new ones another.
func (m *Membership) quorumValue(scratch []uint64, value func(ID) uint64) uint64 {
	agreed := majorityValueOf(m.Members, scratch, value)
	if m.joint() {
		agreed = min(agreed, majorityValueOf(m.Former, scratch, value))
	}
	return agreed
}

func majorityValueOf(voters []Member, scratch []uint64, value func(ID) uint64) uint64 {
	values := scratch[:0]
	for i := range voters {
		values = append(values, value(voters[i].ID))
	}
	return majorityValue(values)
}

// ballot counts the answers of an election or a pre-vote, one for each voter.
type ballot struct {
	granted, refused []ID
	transfer         bool // the leader asked for this election
}

func (b *ballot) count(voter ID, granted bool) {
	switch {
	case slices.Contains(b.granted, voter), slices.Contains(b.refused, voter):
	case granted:
		b.granted = append(b.granted, voter)
	default:
		b.refused = append(b.refused, voter)
	}
}

// won tells whether a quorum granted its vote.
func (b *ballot) won(m *Membership) bool {
	return countAmong(m.Members, b.granted) >= majority(len(m.Members)) &&
		(!m.joint() || countAmong(m.Former, b.granted) >= majority(len(m.Former)))
}

// lost tells whether no quorum can be reached any more.
func (b *ballot) lost(m *Membership) bool {
	return countAmong(m.Members, b.refused) > len(m.Members)-majority(len(m.Members)) ||
		m.joint() && countAmong(m.Former, b.refused) > len(m.Former)-majority(len(m.Former))
}

// countAmong counts the voters that are in a list.
func countAmong(voters []Member, some []ID) int {
	count := 0
	for i := range voters {
		if slices.Contains(some, voters[i].ID) {
			count++
		}
	}
	return count
}
