// Package seedblock runs a few seeds of one profile in a chaos binary that was built from another tree, or with other
// flags. It relies only on commands that earlier versions have too, so that an older commit can be measured.
package seedblock

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strconv"
	"strings"

	"lockd/internal/harness/campaign"
	"lockd/internal/harness/testbed"
	"lockd/sim"
	"lockd/sim/objectstore"
)

// A profile with more than crowdClients clients costs as much as dozens of others, so its runs are shortened.
const (
	crowdClients  = 100
	crowdDuration = "10s"
)

// ErrNoProfile is returned for a name that the binary does not know.
var ErrNoProfile = errors.New("no profile that simulates a cluster has this name")

// Profile is a profile that simulates a cluster.
type Profile struct {
	Name   string
	Weight int  // its share of the work, relative to the others
	Crowd  bool // it has very many clients
	Part   bool // it runs one part of the product by itself, which costs little
}

// Profiles asks a binary for its profiles. If names is not empty, it is a comma-separated list of those to return.
// Swarm weighs a quarter as much as all others together, because it draws the widest range of runs. So does raft, which
// stands for all profiles as far as consensus goes.
func Profiles(ctx context.Context, binary, names string) ([]Profile, error) {
	table, err := testbed.Command(ctx, binary, "profiles").Output()
	if err != nil {
		return nil, fmt.Errorf("chaos profiles: %w", err)
	}
	return readProfiles(string(table), names)
}

func readProfiles(table, names string) ([]Profile, error) {
	var profiles []Profile
	for _, row := range strings.Split(strings.TrimSpace(table), "\n")[1:] {
		var name string
		var nodes, clients int
		if _, err := fmt.Sscan(row, &name, &nodes, &clients); err != nil {
			return nil, fmt.Errorf("chaos profiles has printed %q: %w", row, err)
		}
		if isMeasured(name) {
			profiles = append(profiles, Profile{Name: name, Weight: 1, Crowd: clients > crowdClients, Part: name == sim.Raft})
		}
	}
	profiles, err := choose(profiles, names)
	for _, name := range [...]string{sim.Swarm, sim.Raft} {
		if i := index(profiles, name); i >= 0 {
			profiles[i].Weight = max(1, (len(profiles)-1)/4)
		}
	}
	return profiles, err
}

// isMeasured leaves out the profile without a cluster, and beyond-leases, whose runs are meant to fail now and then:
// any change of such a run would seem to find a bug.
func isMeasured(name string) bool {
	return name != objectstore.Profile.Name && name != sim.BeyondLeases
}

// CheckNames refuses the names that Profiles would refuse for this binary, so that nothing is built in vain.
func CheckNames(names string) error {
	var known []Profile
	for _, p := range campaign.Profiles() {
		if isMeasured(p.Name) {
			known = append(known, Profile{Name: p.Name})
		}
	}
	_, err := choose(known, names)
	return err
}

func choose(profiles []Profile, names string) (chosen []Profile, err error) {
	if names == "" {
		return profiles, nil
	}
	for name := range strings.SplitSeq(names, ",") {
		i := index(profiles, name)
		if i < 0 {
			return nil, fmt.Errorf("%w: %q", ErrNoProfile, name)
		}
		chosen = append(chosen, profiles[i])
	}
	return chosen, nil
}

func index(profiles []Profile, name string) int {
	return slices.IndexFunc(profiles, func(p Profile) bool { return p.Name == name })
}

// Block is consecutive seeds of a profile.
type Block struct {
	Profile     Profile
	From, Seeds uint64
}

// Block returns seeds of the profile, offset after its first one. Each profile has a range of its own, because several
// profiles draw much the same run from one seed.
func (p Profile) Block(offset, seeds uint64) Block {
	const ranges, rangeSize = 1000, 1_000_000
	return Block{p, uint64(crc32.ChecksumIEEE([]byte(p.Name)))%ranges*rangeSize + offset, seeds}
}

// String is the command line that runs the block.
func (b Block) String() string {
	line := fmt.Sprintf("run --profile %s --from %d --seeds %d", b.Profile.Name, b.From, b.Seeds)
	if b.Profile.Crowd {
		line += " --duration " + crowdDuration
	}
	return line
}

// Arguments make chaos run the block, and print what Read reads.
func (b Block) Arguments(jobs int) []string {
	return append(strings.Fields(b.String()), "--jobs", strconv.Itoa(jobs), "--json", "-")
}

// Outcome is what a block has shown.
type Outcome struct {
	Hash      string            // of all that happened in its runs
	Failure   *campaign.Failure // the first one; nil if all seeds have passed
	Cancelled bool
}

// Read reads the summary of a block. Complaints that the campaign has not shown enough are ignored: a block is small.
func Read(output []byte) (Outcome, error) {
	var summary campaign.Summary
	if err := json.Unmarshal(output, &summary); err != nil {
		return Outcome{}, fmt.Errorf("chaos run has printed no summary: %w", err)
	}
	o := Outcome{Hash: summary.Hash, Cancelled: summary.EndedBy == string(sim.Cancelled)}
	for _, f := range summary.Failed {
		if !f.Campaign || f.Oracle == "calibration" {
			f.Message, _, _ = strings.Cut(f.Message, "\n")
			o.Failure = &f
			break
		}
	}
	return o, nil
}
