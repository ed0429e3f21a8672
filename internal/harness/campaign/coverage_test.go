package campaign

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"lockd/sim"
)

// The oracles change no run, so a campaign must not be called vacuous because some of them are off.
func TestChoosingOraclesMakesNoCampaignVacuous(t *testing.T) {
	for _, profile := range []string{sim.Swarm, sim.Quiet, sim.Crowded, sim.Repair, sim.Revocations, sim.Access, sim.Shapes} {
		complaints := func(judge sim.Oracle) (messages []string) {
			report := sim.Report{Verdict: sim.Pass, Simulated: time.Minute}
			for seed := range uint64(4) {
				world := sim.Config{Seed: seed, Profile: profile, Judge: judge, Members: 3, Clients: 3, Duration: 10 * time.Second}
				report.Probes = append(report.Probes, sim.Run(world).Probes...)
			}
			plan := SeedPlan{Seeds: minSeeds, Profiles: profile}
			plan.Judge = string(judge)
			_, summary := results(fake(t, plan, func(sim.Config) sim.Report { return report }))
			for _, failure := range summary.Failed {
				messages = append(messages, failure.Message)
			}
			return messages
		}
		assert.Subset(t, complaints(""), complaints(sim.Guarantees), profile)
	}
}
