package campaign

import (
	"cmp"
	"math/bits"
	"time"

	"lockd/sim"
	"lockd/sim/objectstore"
)

// AllProfiles stands in place of a profile's name for the mix of every profile that must pass.
const AllProfiles = "all"

// round is the sum of the weights: any so many consecutive seeds have the whole mix. It is a prime, so that the same
// holds for every k-th seed, which is what a shard runs. From one seed to the next, the position in the mix moves by
// roundStep, so that fewer seeds are spread over it too.
const round, roundStep = 61, 22

// mix has the number of seeds that each profile gets in a round. Cheap profiles get more. Any change of this table
// gives seeds other profiles.
var mix = []struct {
	profile string
	weight  uint64
}{
	{sim.Default, 2},
	{sim.Swarm, 2},
	{sim.Calm, 1},
	{sim.Thousand, 1},
	{sim.Leases, 2},
	{sim.BeyondClocks, 1},
	{sim.BeyondDisks, 1},
	{sim.Recovered, 1},
	{sim.CatchUp, 1},
	{sim.Slow, 1},
	{sim.Disks, 1},
	{sim.Far, 1},
	{sim.Versions, 1},
	{sim.MembersChange, 1},
	{sim.Hold, 1},
	{sim.Reinstalled, 1},
	{sim.Limits, 1},
	{sim.Rollbacks, 2},
	{sim.Delayed, 1},
	{sim.Bulk, 1},
	{sim.Retuned, 2},
	{sim.Orchestrated, 2},
	{sim.Quiet, 1},
	{sim.Crowded, 2},
	{sim.Long, 1},
	{sim.Repair, 2},
	{sim.Revocations, 2},
	{sim.Access, 2},
	{sim.Shapes, 2},
	{sim.Raft, 15},
	{objectstore.Profile.Name, 6},
}

// spread returns a number below n for a seed: the fractional part of seed times an irrational step, scaled to n. Such
// numbers cover their range evenly in any stretch of seeds, and also in every k-th seed, which is what a shard runs.
// With seed%n a shard could miss some numbers altogether.
func spread(seed, n uint64) uint64 {
	const step = 0x0cc4a61194f81760 // the fractional part of the square root of 101, in units of 2^-64
	scaled, _ := bits.Mul64(seed*step, n)
	return scaled
}

// mixedProfile returns the profile that a seed has under AllProfiles.
func mixedProfile(seed uint64) string {
	position, i := seed%round*roundStep%round, 0
	for ; position >= mix[i].weight; i++ {
		position -= mix[i].weight
	}
	return mix[i].profile
}

// forSeed returns the options for a seed of the mix. A thousand clients cost half as much as the rest of a round, so
// most rounds have fewer.
func (o WorldOptions) forSeed(seed uint64) WorldOptions {
	const fullSizeEvery = 37
	o = o.inMix(mixedProfile(seed))
	if o.Profile == sim.Thousand && (seed/round+1)%fullSizeEvery != 0 {
		o.Clients, o.Duration = cmp.Or(o.Clients, 100), cmp.Or(o.Duration, 20*time.Second)
	}
	return o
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
