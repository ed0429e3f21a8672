package exhibits

import (
	"fmt"
	"time"

	"lockd/linearizability"
	"lockd/schedule"
	"lockd/sim"
)

// twin is lockd in the simulation of package sim, under the faults of an exhibit. Nothing else goes wrong there, so all
// trouble comes from these faults.
type twin struct {
	seed uint64
	// plan returns the faults. Some must come at a certain moment, such as the grant of a lock, which a dry run finds.
	plan func(dryRun) []plannedFault
	// requiredProbes names the probes of the simulation that must have been hit; otherwise the faults made no
	// difference.
	requiredProbes []string
}

// dryRun runs the simulation with the first faults of a plan. Up to the next fault, the real run will be the same.
type dryRun func(first []plannedFault) linearizability.History

// plannedFault is a fault with the sentence that describes it.
type plannedFault struct {
	schedule.Strike
	words string
	hits  holding // the grant that it is aimed at, if any
}

const (
	servers  = 5
	clients  = 6
	twinTime = 25 * time.Second
)

// world returns the simulation with these faults.
func (t twin) simulation(faults []plannedFault) sim.Config {
	config := sim.Config{
		Seed: t.seed, Profile: sim.Calm, Members: servers, Clients: clients, Duration: twinTime, History: true, Record: true,
		Schedule: &schedule.Schedule{},
	}
	for _, b := range faults {
		config.Schedule.Faults = append(config.Schedule.Faults, b.Strike)
	}
	return config
}

// dryRun runs the first third of the simulation.
func (t twin) dryRun(first []plannedFault) linearizability.History {
	config := t.simulation(first)
	config.Duration = twinTime / 3
	return sim.Run(config).History
}

// Twin runs lockd under the faults of the exhibit. The error says that lockd failed, or that the faults made no
// difference.
func (e Exhibit) Twin(tell Tell) (sim.Report, error) {
	faults := e.twin.plan(e.twin.dryRun)
	config := e.twin.simulation(faults)
	var told story
	config.Tell = told.hear
	report := sim.Run(config)
	if tell != nil {
		told.gather(faults, report)
		told.read(tell)
	}
	return report, e.twin.examine(report, faults)
}

// examine checks that the run passed, and that the faults made a difference.
func (t twin) examine(r sim.Report, faults []plannedFault) error {
	if r.Verdict != sim.Pass {
		return fmt.Errorf("lockd: %v: %s: %s", r.Verdict, r.Oracle, r.Message)
	}
	if r.Grants == 0 {
		return fmt.Errorf("lockd granted no lock")
	}
	for _, b := range faults {
		if r.Faults[b.Fault].Observed == 0 {
			return fmt.Errorf("%v made no difference to lockd", b.Fault)
		}
	}
	hits := map[string]uint64{}
	for _, probe := range r.Probes {
		hits[probe.Name] = probe.Hits
	}
	for _, name := range t.requiredProbes {
		if hits[name] == 0 {
			return fmt.Errorf("with lockd it did not come about that %s", name)
		}
	}
	return nil
}
