package testbed

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// Layout says where a member listens, and where its data is.
type Layout struct {
	ID                 int
	Client, Peer, HTTP string
	Data               string
}

// portsOfMember is how many addresses a member has.
const portsOfMember = 3

// NewLayouts returns the members 1 to size, with free addresses and with their data below folder.
func NewLayouts(folder string, size int) ([]Layout, error) {
	members, release, err := ReserveLayouts(folder, size)
	if err == nil {
		release()
	}
	return members, err
}

// ReserveLayouts is like NewLayouts, and keeps the addresses reserved until release is called. See ReserveAddresses.
func ReserveLayouts(folder string, size int) (members []Layout, release func(), err error) {
	addresses, release, err := ReserveAddresses(portsOfMember * size)
	for own := range slices.Chunk(addresses, portsOfMember) {
		members = append(members, layoutAt(own, folder, len(members)+1))
	}
	return members, release, err
}

// NewLayout returns one member with free addresses.
func NewLayout(folder string, id int) (Layout, error) {
	addresses, err := FreeAddresses(portsOfMember)
	if err != nil {
		return Layout{}, err
	}
	return layoutAt(addresses, folder, id), nil
}

func layoutAt(addresses []string, folder string, id int) Layout {
	return Layout{id, addresses[0], addresses[1], addresses[2], DataDirectory(folder, id)}
}

// DataDirectory returns the data directory of a member.
func DataDirectory(folder string, id int) string {
	return filepath.Join(folder, fmt.Sprint("node-", id))
}

// Serve returns the arguments with which lockd runs the member, except for those of Peers.
func (m Layout) Serve() []string {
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
