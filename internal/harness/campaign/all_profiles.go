package campaign

import (
	"math/bits"

	"lockd/sim"
	"lockd/sim/objectstore"
)

// AllProfiles stands in place of a profile's name for the mix of every profile that must pass.
const AllProfiles = "all"

// mix has the share of the seeds that each profile gets. A weight is about the number of runs in a minute of CPU time,
// as `chaos run --profile NAME` has shown it on one machine, so each profile gets about the same time. Only
// the ratios matter. Any change of this table gives seeds other profiles.
var mix = []struct {
	profile string
	weight  uint64
}{
	{sim.Default, 160},
	{sim.Swarm, 80},
	{sim.Calm, 60},
	{sim.Thousand, 8},
	{sim.Leases, 340},
	{sim.BeyondClocks, 100},
	{sim.BeyondDisks, 180},
	{sim.Recovered, 90},
	{sim.CatchUp, 140},
	{sim.Slow, 100},
	{sim.Disks, 75},
	{sim.Far, 35},
	{sim.Versions, 65},
	{sim.MembersChange, 70},
	{sim.Hold, 100},
	{sim.Reinstalled, 70},
	{sim.Limits, 110},
	{sim.Rollbacks, 630},
	{sim.Delayed, 90},
	{sim.Bulk, 100},
	{sim.Retuned, 570},
	{sim.Orchestrated, 280},
	{sim.Quiet, 100},
	{sim.Crowded, 240},
	{sim.Long, 180},
	{sim.Repair, 430},
	{sim.Revocations, 290},
	{sim.Access, 450},
	{sim.Shapes, 350},
	{sim.Raft, 4700},
	{objectstore.Profile.Name, 6100},
}

// The steps for spread are the fractional parts of the square roots of 106 and 101, in units of 2^-64. Of the roots of
// small numbers, these leave the smallest gaps when up to 32 shards run 400 seeds each.
const profileStep, nodesStep = 0x4bae6abb4043dd19, 0x0cc4a61194f81760

// spread returns a number below n for a seed: the fractional part of seed times an irrational step, scaled to n. Such
// numbers cover their range evenly in any stretch of seeds, and also in every k-th seed, which is what a shard runs.
// With seed%n a shard could miss some numbers altogether. Two different steps give independent numbers.
func spread(seed, step, n uint64) uint64 {
	scaled, _ := bits.Mul64(seed*step, n)
	return scaled
}

// mixedProfile returns the profile that a seed has under AllProfiles.
func mixedProfile(seed uint64) string {
	var total uint64
	for _, share := range mix {
		total += share.weight
	}
	position, i := spread(seed, profileStep, total), 0
	for ; position >= mix[i].weight; i++ {
		position -= mix[i].weight
	}
	return mix[i].profile
}

// inMix returns the options for one profile of the mix. The simulator of objects has a single node, and all its oracles
// check guarantees, so the options that choose among those don't apply to it.
func (o WorldOptions) inMix(profile string) WorldOptions {
	o.Profile = profile
	if profile == objectstore.Profile.Name {
		o.Nodes = 0
		if o.Judge == string(sim.Guarantees) {
			o.Judge = ""
		}
	}
	return o
}

// check returns an error if World would return one for any seed.
func (o WorldOptions) check() error {
	if o.Profile != AllProfiles {
		_, err := o.World(0)
		return err
	}
	for _, share := range mix {
		if err := o.inMix(share.profile).check(); err != nil {
			return err
		}
	}
	return nil
}
