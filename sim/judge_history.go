package sim

import (
	"slices"

	"lockd/internal/harness/trace"
	"lockd/linearizability"
)

// steps bounds porcupine's search of one history. Steps are counted rather than timed, so that a verdict is the same on
// every machine.
const steps = 20_000_000

// checkHistory checks the clients' history as a whole.
func (j *judge) checkHistory(h *linearizability.History) {
	if !slices.Contains([]Oracle{"", Guarantees, Linearizable, Sweep, Tokens, Fencing}, j.world.config.Judge) {
		return
	}
	h.Drift, h.Slack = j.world.knobs.drift, j.clusterAhead
	verdict := j.verdict(h)
	switch {
	case verdict.Result == linearizability.Fail:
		j.failHistory(verdict.Violation)
	case verdict.Result == linearizability.Undecided:
		fail(Undecided, "the checkers of the history gave up after %d steps", steps)
	}
	if verdict.Skipped > 0 {
		j.world.hit(historyLeftToSweep)
	}
}

// failHistory is like fail. The causes are the two operations that contradict each other, which may be long past.
func (j *judge) failHistory(v *linearizability.Violation) {
	found := violation{oracle: Oracle(v.Oracle), message: v.Message}
	if events := j.world.tracedOperations; events != nil {
		found.causes = [2]trace.ID{events[v.Operations[0]], events[v.Operations[1]]}
	}
	if j.world.config.hears(found.oracle) {
		panic(found)
	}
	j.world.Log().NoteSuppressed(string(v.Oracle), "%s", v.Message)
}

func (j *judge) verdict(h *linearizability.History) linearizability.Verdict {
	switch j.world.config.Judge {
	case Linearizable:
		return linearizability.Porcupine(h, steps)
	case Sweep:
		return linearizability.Sweep(h)
	}
	return linearizability.Judge(h, steps)
}
