package wire_test

import (
	"cmp"
	"math"
	"reflect"
	"slices"
	"strings"

	"lockd/lockfsm"
	"lockd/raft"
	"lockd/sim/draw"
	"lockd/wire"
)

// draw returns a message with drawn values in all fields that a version has.
func (m message) draw(d draw.Draws, version lockfsm.Version) raft.Message {
	value := reflect.New(reflect.TypeOf(m.example).Elem())
	for _, field := range fieldsIn(value.Elem(), version) {
		fill(d, field)
	}
	return value.Interface().(raft.Message)
}

func fill(d draw.Draws, v reflect.Value) {
	switch value := v.Addr().Interface().(type) {
	case *raft.Membership:
		for *value = sortedCopy(drawLists(d)); !isValid(*value); {
			*value = sortedCopy(drawLists(d))
		}
	case *raft.Kind:
		*value = draw.Pick(d, raft.KindCommand, raft.KindEmpty, raft.KindMembers)
	case *string:
		*value = draw.Pick(d, "", "é", "member:7070", strings.Repeat("a", wire.MaxAddress))
	case *bool:
		*value = d.Below(2) == 0
	default:
		fillPlain(d, v)
	}
}

func fillPlain(d draw.Draws, v reflect.Value) {
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			fill(d, v.Field(i))
		}
	case reflect.Slice:
		length := d.Below(4)
		v.Set(reflect.MakeSlice(v.Type(), length, length))
		fallthrough
	case reflect.Array:
		for i := range v.Len() {
			fill(d, v.Index(i))
		}
	case reflect.Int64:
		v.SetInt(int64(drawNumber(d)))
	default:
		v.SetUint(drawNumber(d))
	}
}

// drawNumber prefers the smallest numbers, and those at which a varint gets longer.
func drawNumber(d draw.Draws) uint64 {
	return draw.Pick(d, 0, 0, 1, 1, 1, 2, 63, 64, 127, 128, math.MaxInt64, math.MaxUint64, d.Uint64()>>d.Below(64))
}

// drawLists draws lists of members from so few nodes that they often contradict each other.
func drawLists(d draw.Draws) raft.Membership {
	list := func(lengths ...int) (members []raft.Member) {
		for range draw.Pick(d, lengths...) {
			m := raft.Member{ID: raft.ID(d.Below(16)+2) / 3, Incarnation: 7}
			if d.Below(8) == 0 {
				m.Incarnation, m.Address = draw.Pick[uint64](d, 7, 0, math.MaxUint64), draw.Pick(d, "", "a", "member:7071")
			}
			members = append(members, m)
		}
		if d.Below(4) != 0 {
			slices.SortStableFunc(members, byID)
		}
		return members
	}
	return raft.Membership{Members: list(0, 1, 1, 2, 2, 3), Former: list(0, 0, 1, 2), Learners: list(0, 0, 1, 2)}
}

func byID(a, b raft.Member) int { return cmp.Compare(a.ID, b.ID) }

func sortedCopy(m raft.Membership) raft.Membership {
	sorted := func(list []raft.Member) []raft.Member { return slices.SortedStableFunc(slices.Values(list), byID) }
	return raft.Membership{Members: sorted(m.Members), Former: sorted(m.Former), Learners: sorted(m.Learners)}
}

// isValid reports whether a membership is empty, or has voters, rising IDs in each list, one node for each ID, and no
// learner that votes.
func isValid(m raft.Membership) bool {
	nodes := map[raft.ID]raft.Member{}
	for i, list := range [][]raft.Member{m.Members, m.Former, m.Learners} {
		before := raft.ID(0)
		for _, node := range list {
			if known, is := nodes[node.ID]; node.ID <= before || is && (known != node || i == 2) {
				return false
			}
			nodes[node.ID], before = node, node.ID
		}
	}
	return len(m.Members) > 0 || len(nodes) == 0
}
