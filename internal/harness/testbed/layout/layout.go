// Package layout assigns addresses and data directories to the members of a cluster on this machine. Package trials and
// the benchmarks run such members as processes, and package lockdtest runs them inside a test.
package layout

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"lockd/internal/harness/testbed/freeport"
)

// Member says where a member listens, and where its data is.
type Member struct {
	ID                 int
	Client, Peer, HTTP string
	Data               string
}

// Cluster returns the members 1 to size, with free addresses and with their data below folder.
func Cluster(folder string, size int) ([]Member, error) {
	members := make([]Member, size)
	for i := range members {
		var err error
		if members[i], err = NewMember(folder, i+1); err != nil {
			return nil, err
		}
	}
	return members, nil
}

// NewMember returns one such member.
func NewMember(folder string, id int) (Member, error) {
	addresses, err := freeport.Addresses(3)
	if err != nil {
		return Member{}, err
	}
	return Member{id, addresses[0], addresses[1], addresses[2], Data(folder, id)}, nil
}

// Data returns the data directory of a member.
func Data(folder string, id int) string { return filepath.Join(folder, fmt.Sprint("node-", id)) }

// Serve returns the arguments with which lockd runs the member, except for those of Peers.
func (m Member) Serve() []string {
	return []string{
		"serve", "--id", strconv.Itoa(m.ID), "--data", m.Data,
		"--listen", m.Client, "--peer-listen", m.Peer, "--http-listen", m.HTTP,
	}
}

// Peers returns the arguments that tell a member at which address it reaches each member, by ID.
func Peers(addresses map[int]string) []string {
	var peers []string
	for _, id := range slices.Sorted(maps.Keys(addresses)) {
		peers = append(peers, fmt.Sprintf("%d=%s", id, addresses[id]))
	}
	return []string{"--peers", strings.Join(peers, ",")}
}
