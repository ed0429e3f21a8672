package campaign

import (
	"context"
	"fmt"
	"runtime"
	"strings"
	"sync/atomic"
	"time"

	"lockd/internal/harness/trace"
	"lockd/sim"
)

// Stalled stands in Report.Oracle of a world that the Watchdog has given up. The message has all stacks. The world's
// goroutine can't be killed, so the process should exit soon.
const Stalled sim.Oracle = "watchdog"

// Interrupted reports whether a world was cancelled or given up.
func Interrupted(r sim.Report) bool { return r.Oracle == sim.Cancelled || r.Oracle == Stalled }

const (
	// tick is how often a world is looked at. Real time is counted in ticks, of which a suspended process gets none.
	tick = 50 * time.Millisecond
	// progressStep is the simulated time that counts as progress. A world that creeps on by nanoseconds never ends.
	progressStep = 100 * time.Millisecond
	// blockedFactor is how many times the limit a world may stall in real time: a deadlock uses no processor time.
	blockedFactor = 10
	// cancelGrace is how long a cancelled world may take to reach its next event.
	cancelGrace = 2 * time.Second
)

// runningWorlds counts the worlds that share the processor time of this process.
var runningWorlds atomic.Int64

// Watchdog runs worlds so that they can be cancelled, and gives up those that don't end.
type Watchdog struct {
	StallLimit time.Duration // the processor time that a world may use without progress; zero: no limit
}

// Watch runs a world until it ends, ctx ends (sim.Cancelled), or it makes no progress (Stalled).
func (d Watchdog) Watch(ctx context.Context, run func(sim.Config) sim.Report, world sim.Config) sim.Report {
	reports := make(chan sim.Report, 2)
	w := startWorld(run, world, reports, func(time.Duration) bool { return ctx.Err() != nil })
	report, ended := d.await(ctx, w)
	if ended || !world.Record && !world.History && (world.Trace == nil || !world.Trace.Keep) {
		return report
	}
	// Faults, history and trace are out of reach in a world that still runs. A second run stops just before that
	// instant. The first one may still end sooner, if it was only judging a long history.
	world.Tell = nil
	again := startWorld(run, world, reports, func(at time.Duration) bool { return at == report.Simulated })
	known, _ := d.await(context.WithoutCancel(ctx), again)
	again.ending.Store(true)
	if known.Verdict != sim.Unsafe {
		known.Verdict, known.Oracle, known.Message = report.Verdict, report.Oracle, report.Message
		if known.Trace != nil && known.Oracle == Stalled {
			known.Trace.Fail(trace.Violation{
				Oracle: string(known.Oracle), Guarantee: "simulated time passes", Message: known.Message, Stack: trace.Functions(worldStack(known.Message)),
			}, [2]trace.ID{})
		}
	}
	return known
}

// watchedWorld is a world that runs on a goroutine of its own.
type watchedWorld struct {
	seed    uint64
	report  chan sim.Report
	now     atomic.Int64 // simulated time of the present event
	telling atomic.Bool  // the world waits for the reader of its trace
	ending  atomic.Bool  // the world knows that it is cancelled
}

func startWorld(run func(sim.Config) sim.Report, world sim.Config, report chan sim.Report, cancel func(at time.Duration) bool) *watchedWorld {
	w := &watchedWorld{seed: world.Seed, report: report}
	world.Cancel = func(at time.Duration) bool {
		w.now.Store(int64(at))
		if cancel(at) {
			w.ending.Store(true)
		}
		return w.ending.Load()
	}
	if tell := world.Tell; tell != nil {
		world.Tell = func(at time.Duration, sentence string) {
			w.telling.Store(true)
			defer w.telling.Store(false)
			tell(at, sentence)
		}
	}
	go func() {
		runningWorlds.Add(1)
		defer runningWorlds.Add(-1)
		w.report <- run(world)
	}()
	return w
}

// await returns the world's own report if it has ended, and otherwise one that says why it was given up.
func (d Watchdog) await(ctx context.Context, w *watchedWorld) (report sim.Report, ended bool) {
	ticker := time.NewTicker(tick)
	defer ticker.Stop()
	var meter stallMeter
	for used, grace := ProcessorTime(), cancelGrace; grace > 0; {
		select {
		case report := <-w.report:
			return report, true
		case <-ticker.C:
		}
		spent := ProcessorTime() - used
		used += spent
		if !w.telling.Load() {
			meter.add(time.Duration(w.now.Load()), spent/time.Duration(max(1, runningWorlds.Load())))
		}
		if meter.exceeds(d.StallLimit) {
			return w.giveUp(sim.Stuck, Stalled, fmt.Sprintf("beyond --stall-limit %v\n%s", d.StallLimit, allStacks())), false
		}
		if ctx.Err() != nil && !w.ending.Load() {
			grace -= tick
		}
	}
	return w.giveUp(sim.Unknown, sim.Cancelled, "and was not waited for"), false
}

func (w *watchedWorld) giveUp(verdict sim.Verdict, oracle sim.Oracle, why string) sim.Report {
	w.ending.Store(true)
	at := time.Duration(w.now.Load())
	message := fmt.Sprintf("the run stands still at %v of simulated time, %s", at, why)
	return sim.Report{Seed: w.seed, Verdict: verdict, Oracle: oracle, Message: message, Simulated: at}
}

// worldStack returns the first of all stacks that is that of a world.
func worldStack(stacks string) string {
	for stack := range strings.SplitSeq(stacks, "\n\n") {
		if strings.Contains(stack, "campaign.startWorld") {
			return stack
		}
	}
	return ""
}

func allStacks() []byte {
	for size := 1 << 16; ; size *= 2 {
		stacks := make([]byte, size)
		if length := runtime.Stack(stacks, true); length < size {
			return stacks[:length]
		}
	}
}

// stallMeter measures for how long a world has made no progress.
type stallMeter struct {
	reached       time.Duration // simulated time of the last progress
	before, since time.Duration // processor time
	waited        time.Duration // real time since
}

// add counts a tick, with the simulated time at its end and the processor time that the world had in it.
func (m *stallMeter) add(now, processor time.Duration) {
	m.since += processor
	m.waited += tick
	if (now - m.reached).Abs() >= progressStep { // time begins again in a recovered cluster
		*m = stallMeter{reached: now, before: m.before + m.since}
	}
}

// exceeds allows a long world as much again as it has used: no simulated time passes while its history is judged.
func (m *stallMeter) exceeds(limit time.Duration) bool {
	allowed := max(limit, m.before)
	return limit > 0 && (m.since > allowed || m.waited/blockedFactor > allowed)
}
