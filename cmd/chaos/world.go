package main

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"lockd/internal/harness/campaign"
	"lockd/sim"
)

// target is the one world that a command is about: a seed's, or that of a schedule file.
type target struct {
	campaign.WorldOptions
	seed uint64
	file scheduleFile // zero for a seed
}

func (t *target) addFlags(command *cobra.Command) {
	flags := command.Flags()
	flags.Uint64Var(&t.seed, "seed", 0, "seed of the run; 0x... is hexadecimal")
	flags.StringVar(&t.Profile, "profile", sim.Profiles()[0].Name, "profile of the run; chaos profiles lists them")
	flags.IntVar(&t.Nodes, "nodes", 0, "servers, 1 to 9 (default: the profile's)")
	addSizeFlags(flags, &t.WorldOptions)
}

func addSizeFlags(flags *pflag.FlagSet, o *campaign.WorldOptions) {
	flags.IntVar(&o.Clients, "clients", 0, "clients, 1 to 1000 (default: the profile's)")
	flags.StringVar(&o.Judge, "judge", "", "use only this oracle and the product's own assertions (default: all)")
	flags.DurationVar(&o.Duration, "duration", 0, "simulated time with faults, up to an hour (default: the profile's)")
}

func addWatchdogFlag(flags *pflag.FlagSet, d *campaign.Watchdog) {
	flags.DurationVar(&d.StallLimit, "stall-limit", time.Minute, "give up a world after this much processor time without progress; 0: never")
}

// world is the world that the flags or the file name. A file says all there is to say, so none of the flags may be
// given with it.
func (t *target) world(command *cobra.Command, files []string) (sim.Config, error) {
	if len(files) == 0 {
		if !command.Flags().Changed("seed") {
			return sim.Config{}, fmt.Errorf("%s needs --seed, or a schedule file", command.Name())
		}
		return t.World(t.seed)
	}
	for _, name := range []string{"seed", "profile", "nodes", "clients", "duration", "judge"} {
		if command.Flags().Changed(name) {
			return sim.Config{}, fmt.Errorf("--%s goes with a seed; edit the file instead", name)
		}
	}
	var err error
	if t.file, err = readSchedule(files[0]); err != nil {
		return sim.Config{}, err
	}
	return t.file.world()
}
