package sim

import (
	"time"

	"lockd/client/session"
	"lockd/internal/harness/lockdrill"
	"lockd/internal/harness/trace"
	"lockd/lockfsm"
	"lockd/sim/internal/contract"
)

// machineSteps returns what adds the entries of a drill of the lock machine to its steps, or nil if these are nil.
func machineSteps(steps *trace.Steps) lockdrill.Observer {
	if steps == nil {
		return nil
	}
	return func(index uint64, at time.Duration, command lockfsm.Command, applied *lockfsm.Applied) {
		steps.Add("entry %d at cluster time %v, %s, gives %s", index, at, describe(command), describeApplied(applied))
	}
}

// sessionSteps is machineSteps for the inputs of a session.
func sessionSteps(steps *trace.Steps) contract.Observer {
	if steps == nil {
		return nil
	}
	return func(now time.Duration, input session.Input, output *session.Output) {
		text := ""
		if len(output.Sends) > 0 {
			text += "; sends " + describe(output.Sends)
		}
		if len(output.Events) > 0 {
			text += "; tells " + describe(output.Events)
		}
		level := trace.Major
		if text == "" {
			level = trace.Detail
		}
		steps.AddAt(level, "at %v on its clock the session takes %s%s", trace.Round(now), describe(input), text)
	}
}
