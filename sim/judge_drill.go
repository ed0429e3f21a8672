package sim

import (
	"fmt"
	"runtime/debug"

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
	j.drill("the lock machine", Protocol, 1, func(d draw.Draws) error { return lockdrill.Run(d, &lockdrill.Reached{}) })
	j.drill("a session", Protocol, sessionDrills, contract.Drill)
	j.drill("the encodings", Encoding, 1, codec.Drill)
}

func (j *judge) drill(what string, oracle Oracle, times int, run func(draw.Draws) error) {
	config := &j.world.config
	for i := range times {
		failed, err := catchAssertion(oracle, func() error { return run(draw.New(config.Seed, what+" in "+config.Profile, i)) })
		if err != nil && (failed == Assertion || config.hears(oracle)) { // as an assertion in the cluster does
			fail(failed, "in a drill of %s, %v", what, err)
		}
	}
}

// catchAssertion returns the error of a function with its oracle, or a panic of the product with the oracle Assertion.
func catchAssertion(oracle Oracle, run func() error) (failed Oracle, err error) {
	defer func() {
		if cause := recover(); cause != nil {
			if !panicsInProduct(fmt.Sprint(cause), string(debug.Stack())) {
				panic(cause)
			}
			failed, err = Assertion, fmt.Errorf("%v", cause)
		}
	}()
	return oracle, run()
}
