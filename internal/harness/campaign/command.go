package campaign

import (
	"fmt"

	"lockd/sim"
)

// seedFlags are the flags that name a world, whatever command they are given to.
func seedFlags(c sim.Config) string {
	return fmt.Sprintf("--seed %d %s", c.Seed, optionFlags(c))
}

func optionFlags(c sim.Config) string {
	line := fmt.Sprintf("--profile %s --nodes %d --clients %d --duration %v", c.Profile, c.Members, c.Clients, c.Duration)
	if c.Judge != "" {
		line += " --oracle " + string(c.Judge)
	}
	return line
}

// replayCommand is the command that shows a world again.
func replayCommand(c sim.Config) string {
	return "go run ./cmd/chaos replay " + seedFlags(c) + " --trace"
}

// runTwiceCommand is the command that compares two runs of a world.
func runTwiceCommand(c sim.Config) string {
	return fmt.Sprintf("go run ./cmd/chaos run --seeds 1 --from %d --twice --jobs 1 %s", c.Seed, optionFlags(c))
}

// Command is the command that runs the campaign again.
func (c *Campaign) Command() string {
	line := fmt.Sprintf("go run ./cmd/chaos run --seeds %d --from %d --profile %s", c.Seeds, c.From, c.Profiles)
	for _, flag := range []struct {
		name  string
		given bool
		value any
	}{
		{"nodes", c.NodeCounts != "", c.NodeCounts}, {"clients", c.Clients != 0, c.Clients}, {"duration", c.Duration != 0, c.Duration},
		{"oracle", c.Judge != "", c.Judge}, {"shard", c.stride > 1, c.Shard}, {"cpu", c.CPULimit != 0, c.CPULimit}, {"time-limit", c.TimeLimit != 0, c.TimeLimit},
	} {
		if flag.given {
			line += fmt.Sprintf(" --%s %v", flag.name, flag.value)
		}
	}
	if c.Twice {
		line += " --twice"
	}
	if c.StopAtFailure {
		line += " --stop"
	}
	return line
}
