package sim

import (
	"lockd/internal/harness/lockdrill"
	"lockd/sim/draw"
	"lockd/sim/internal/codec"
	"lockd/sim/internal/contract"
)

// sessionDrills take about as long as one drill of the lock machine.
const sessionDrills = 8

// runDrills drills the lock machine (package lockdrill), sessions (contract) and the encodings (codec). That comes
// last, so that a bug which shows in the cluster is reported from there, with its history.
func (j *judge) runDrills() {
	if !j.world.knobs.Scrutiny {
		return
	}
	config := &j.world.config
	if err := lockdrill.Run(draw.New(config.Seed, "lock drill "+config.Profile), lockdrill.Reached{}); err != nil {
		j.fail(Protocol, "in a drill of the lock machine, %v", err)
	}
	for i := range sessionDrills {
		if err := contract.Drill(draw.New(config.Seed, "session drill "+config.Profile, i)); err != nil {
			j.fail(Protocol, "in a drill of a session, %v", err)
		}
	}
	if err := codec.Drill(draw.New(config.Seed, "codec drill "+config.Profile)); err != nil {
		j.fail(Encoding, "in a drill of the encodings, %v", err)
	}
}
