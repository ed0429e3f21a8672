package sim

import (
	"fmt"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"lockd/schedule"
)

// runStopped is the panic that ends a run at Config.Until.
type runStopped struct{}

// checkCanceled ends the run before the event at a true time, if Config.Cancel says so.
func (w *world) checkCanceled(at time.Duration) {
	if w.config.Cancel == nil || !w.config.Cancel(at) {
		return
	}
	if w.config.History {
		w.judge.checkHistory(&w.history)
		fail(Cancelled, "no oracle has fired so far, on the run or on its history of %d operations", len(w.history.Operations))
	}
	fail(Cancelled, "no oracle has fired so far")
}

func (w *world) report(r *Report) {
	r.Hash, r.Events, r.Operations, r.Simulated = uint64(w.Hash()), w.Events(), uint64(len(w.history.Operations)), w.Now()
	r.Grants, r.Releases, r.Contended = w.grants, w.releases, w.contended
	r.Probes, r.Strikes = w.reportProbes(), w.Strikes()
	for f := range schedule.Faults {
		r.Faults[f] = Count(w.Count(f))
	}
	if w.config.History {
		r.History = w.history
	}
	if w.config.Until != 0 {
		r.State = w.state()
	}
}

// verdict sets the report's verdict from the panic that ended the run, nil if there was none.
func (w *world) verdict(cause any, report *Report) {
	report.Verdict = Pass
	switch c := cause.(type) {
	case nil:
		long := w.config.Duration >= time.Minute && w.config.Until == 0
		if vacuous := w.grants == 0 || long && w.grants == w.probeGrants; vacuous && !w.majorityDestroyed() {
			report.Verdict, report.Oracle, report.Message = Vacuous, Exercise, "nobody was granted anything while there were faults"
		}
	case runStopped:
	case violation:
		report.Verdict, report.Oracle, report.Message = Unsafe, c.oracle, c.message
		switch c.oracle {
		case Liveness:
			report.Verdict = Stuck
		case Undecided, Cancelled:
			report.Verdict = Unknown
		case Exercise:
			report.Verdict = Vacuous
		}
	default:
		message := fmt.Sprint(c)
		report.Verdict, report.Oracle, report.Message = Broken, Harness, message+"\n"+string(debug.Stack())
		if panicsInProduct(message, string(debug.Stack())) {
			report.Verdict, report.Oracle, report.Message = Unsafe, Assertion, message
		}
	}
	if report.Message != "" {
		w.Tell("%s: %s", report.Oracle, report.Message)
	}
}

// productPackages are the packages whose panics are faults of the product, as they appear in a stack.
var productPackages = []string{"lockd/raft.", "lockd/lockfsm.", "lockd/server.", "lockd/wal.", "lockd/wire.", "lockd/client/session.", "lockd/internal/product/"}

// panicsInProduct reports whether a panic is an assertion of the product or a runtime error in its code, rather than a
// bug of the simulation.
func panicsInProduct(message, stack string) bool {
	for _, product := range [...]string{"raft: ", "server: ", "lockfsm: ", "session: ", "wal: "} {
		if strings.HasPrefix(message, product) {
			return true
		}
	}
	_, above, _ := strings.Cut(stack, "\npanic(")
	for line := range strings.SplitSeq(above, "\n") {
		if strings.HasPrefix(line, "lockd/") {
			return slices.ContainsFunc(productPackages, func(product string) bool { return strings.HasPrefix(line, product) })
		}
	}
	return false
}
