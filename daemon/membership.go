package daemon

import (
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"strings"

	"lockd/raft"
)

// findMember returns the member with a number, whether it votes or not.
func findMember(m raft.Membership, id raft.ID) (raft.Member, bool) {
	for _, member := range m.All() {
		if member.ID == id {
			return member, true
		}
	}
	return raft.Member{}, false
}

func incarnationOf(m raft.Membership, id raft.ID) (uint64, bool) {
	member, found := findMember(m, id)
	return member.Incarnation, found
}

func memberIDs(list []raft.Member) []raft.ID {
	ids := make([]raft.ID, len(list))
	for i, member := range list {
		ids[i] = member.ID
	}
	return ids
}

// joinIDs lists members for people.
func joinIDs(ids []raft.ID) string {
	texts := make([]string, len(ids))
	for i, id := range ids {
		texts[i] = fmt.Sprint(uint64(id))
	}
	return strings.Join(texts, ", ")
}

// describeMembers lists members and their incarnations for people.
func describeMembers(m raft.Membership) string {
	texts := make([]string, len(m.Members))
	for i, member := range m.Members {
		texts[i] = fmt.Sprintf("%d:%016x", member.ID, member.Incarnation)
	}
	return strings.Join(texts, ", ")
}

// randomNonzero draws a random number, such as an incarnation.
func randomNonzero() uint64 {
	for {
		var random [8]byte
		_, _ = rand.Read(random[:]) // it never fails: the process exits instead
		if drawn := binary.LittleEndian.Uint64(random[:]); drawn != 0 {
			return drawn
		}
	}
}

// describeAddresses lists the addresses that the log has of its members, for people.
func describeAddresses(known []raft.Member) string {
	var texts []string
	for _, m := range known {
		if m.Address != "" {
			texts = append(texts, fmt.Sprintf("%d=%s", m.ID, m.Address))
		}
	}
	return strings.Join(texts, ",")
}
