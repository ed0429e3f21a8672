package tryout

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	mathrand "math/rand/v2"
	"slices"
	"sync"
	"time"

	"lockd/internal/harness/report"
	"lockd/internal/harness/trace"
	"lockd/internal/product/boottime"
	"lockd/sim/draw"
)

// Config describes a run.
type Config struct {
	System   System
	Faults   []string // commands that break the servers and repair them
	Seed     uint64
	TTL      time.Duration
	Duration time.Duration // after which no situation begins, except those of the first round
	Progress func(situation string)
}

// Result is what a run has found.
type Result struct {
	Answers   []Answer // one for each of the Questions
	Discarded int      // situations in which this process stood still
	Log       *trace.Log
}

// ErrStalls ends a run in which this process stands still again and again.
var ErrStalls = errors.New("chaos itself stood still in every attempt at a situation; use a longer --ttl, or a less busy machine")

// errStuck ends a situation in which a client hangs. That is an answer, and not a failure of the run.
var errStuck = errors.New("a client hangs")

const (
	maxAttempts = 5  // at one situation
	maxEvidence = 10 // lines
)

type run struct {
	Config
	Result
	draws      draw.Draws
	stalls     *stallWatch
	clients    []*client
	lock       string // empty: the drivers and the lock have to be replaced
	resource   resource
	faultError error // ends the run whatever else happens, because the servers may be broken

	// These belong to the current situation. After it is aborted, its steps return at once, and find nothing.
	ctx      context.Context
	abort    context.CancelCauseFunc
	grants   chan grant
	requests sync.WaitGroup
	story    []report.Line
	found    []Answer
	ifStuck  Answer // what it means if a client hangs; without a question, the driver is wrong
}

// Run tries a lock. With an error, the result has what was found until then.
func Run(ctx context.Context, config Config) (Result, error) {
	return newRun(config, boottime.Now).execute(ctx)
}

func newRun(config Config, clock func() time.Duration) *run {
	r := &run{Config: config, draws: draw.New(config.Seed, "try"), stalls: &stallWatch{clock: clock, limit: config.TTL / 6}}
	var places []trace.Place
	for number := 1; number <= 3; number++ {
		places = append(places, trace.ClientPlace(number))
		r.clients = append(r.clients, &client{place: trace.ClientPlace(number)})
	}
	for _, q := range Questions {
		r.Answers = append(r.Answers, Answer{Question: q})
	}
	began := clock()
	r.Log = trace.New(&trace.Options{Keep: true}, nil)
	r.Log.Start(func() time.Duration { return clock() - began }, places)
	return r
}

func (r *run) execute(ctx context.Context) (Result, error) {
	defer r.stalls.start()()
	defer r.killAll()
	if len(r.Faults) == 0 {
		r.answer(outage).Remark = "Name a command that breaks and repairs the servers with --fault."
	}
	err := r.playRounds(ctx)
	r.discountTokens()
	r.demandAllFaults()
	return r.Result, err
}

func (r *run) playRounds(ctx context.Context) error {
	for first := true; ; first = false {
		for _, s := range r.drawRound() {
			if !first && r.Log.Now() >= r.Duration {
				return nil
			}
			if err := r.play(ctx, s); err != nil || r.answer(recovery).No > 0 {
				return err
			}
		}
	}
}

// play repeats a situation until this process has not stood still in it, and then keeps its findings.
func (r *run) play(ctx context.Context, s situation) error {
	r.Progress(s.name)
	for range maxAttempts {
		stalls := r.stalls.count()
		err := r.attempt(ctx, s)
		if err := cmp.Or(r.faultError, context.Cause(ctx)); err != nil {
			return err
		}
		if r.stalls.count() > stalls {
			r.Log.Say(trace.Note, "chaos stood still, so this situation does not count")
			r.Discarded, r.lock = r.Discarded+1, ""
			sleep(ctx, r.TTL) // the servers may have stood still too
			continue
		}
		for _, seen := range r.found {
			r.answer(seen.Question).add(seen)
		}
		if errors.Is(err, errStuck) {
			r.lock, err = "", nil
		}
		return err
	}
	return ErrStalls
}

func (r *run) attempt(ctx context.Context, s situation) error {
	r.ctx, r.abort = context.WithCancelCause(ctx)
	defer r.requests.Wait()
	defer r.abort(nil)
	r.grants, r.found = make(chan grant), nil
	if r.lock == "" {
		// A new name avoids what an earlier run has left locked, and another run at the same time.
		r.lock, r.resource, r.ifStuck = "chaos-try-"+rand.Text()[:10], newResource(), Answer{}
		r.introduce()
		if r.ctx.Err() != nil {
			r.found = nil // a wrong driver shows nothing about its lock
			return context.Cause(r.ctx)
		}
	}
	r.Log.Say(trace.Note, "next: "+s.name)
	r.story, r.ifStuck = nil, Answer{Question: handover, Remark: notHandedOver}
	shuffle(r.draws, r.clients)
	s.play(r.clients[0], r.clients[1], r.clients[2])
	r.serveAll()
	return context.Cause(r.ctx)
}

func (r *run) answer(q *Question) *Answer { return &r.Answers[slices.Index(Questions, q)] }

// judge counts a yes, or a no with its remark and the last lines of the story.
func (r *run) judge(q *Question, yes bool, remark string) {
	if yes {
		r.find(Answer{Question: q, Yes: 1})
	} else {
		r.find(Answer{Question: q, No: 1, Remark: remark, Evidence: r.story[max(0, len(r.story)-maxEvidence):]})
	}
}

// remark says what could not be tested.
func (r *run) remark(q *Question, format string, arguments ...any) {
	r.find(Answer{Question: q, Remark: fmt.Sprintf(format, arguments...)})
}

func (r *run) find(seen Answer) {
	if r.ctx.Err() == nil {
		r.found = append(r.found, seen)
	}
}

func (r *run) say(kind trace.Kind, format string, arguments ...any) {
	if r.ctx.Err() == nil {
		text := fmt.Sprintf(format, arguments...)
		r.story = append(r.story, report.Line{Text: fmt.Sprintf("%8.3fs  %s", r.Log.Now().Seconds(), text), Event: r.Log.Say(kind, text)})
	}
}

func shuffle[T any](d draw.Draws, items []T) {
	mathrand.New(d).Shuffle(len(items), func(i, j int) { items[i], items[j] = items[j], items[i] })
}

// sleep reports whether ctx has outlasted the duration.
func sleep(ctx context.Context, duration time.Duration) bool {
	limited, cancel := context.WithTimeout(ctx, duration)
	defer cancel()
	<-limited.Done()
	return ctx.Err() == nil
}
