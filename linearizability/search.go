package linearizability

import (
	"cmp"
	"math"
	"slices"
	"sort"

	"github.com/anishathalye/porcupine"
)

// Porcupine checks that each lock's history is linearizable, by a backtracking search for a valid order of its events.
// It does not run Sweep. budget is the maximum number of search steps for all locks together. If the budget runs out,
// the result is Undecided. That happens after the same number of steps on every machine. The search skips locks that
// exceed MaxSearchPoints or MaxSearchOverlaps, and Verdict.Skipped is the number of those locks.
func Porcupine(h *History, budget int) Verdict {
	return judgeViews(h, func(h *History) Verdict { return searchLocks(h, budget) })
}

func searchLocks(h *History, budget int) Verdict {
	locks := splitByLock(h)
	verdict := Verdict{Result: Pass, Keys: len(locks)}
	for i := range locks {
		s := &locks[i]
		if s.tooLargeToSearch() {
			verdict.Skipped++
			continue
		}
		found, steps := s.search(budget - verdict.Steps)
		verdict.Steps += steps
		switch {
		case found == Undecided && verdict.Result == Pass:
			verdict.Result = Undecided
		case found == Fail:
			verdict.fail(s.firstContradiction(h, budget))
		}
	}
	return verdict
}

// searchOp is a point as the search needs it. It carries two facts that the search would otherwise find out by trial. A
// grant can only follow that of the previous token, because every point must have its place and tokens rise. And a
// grant can only end after all observations that it lasts. A search that ends a grant one observation too early notices
// when that observation returns. Until then it tries every subset of the dozens of other observations that overlap.
type searchOp struct {
	op              op
	token, previous uint64
	observations    int // number of observations that must come before an end
}

// searchState is the state of the lock, and the number of observations of its present grant.
type searchState struct {
	state
	observations int
}

// search lets porcupine look for an order of a lock's points.
func (s *lockHistory) search(budget int) (Result, int) {
	operations, possible := s.searchInput()
	if !possible {
		return Fail, 0
	}
	steps := 0
	model := searchModel(&steps, budget)
	if s.hasSeats {
		model = s.seatSearchModel(&steps, budget)
	}
	found := porcupine.CheckOperations(model, operations)
	switch {
	case steps > budget:
		return Undecided, budget
	case found:
		return Pass, steps
	}
	return Fail, steps
}

// searchModel is the lock model as porcupine takes it. It counts its steps.
func searchModel(steps *int, budget int) porcupine.Model {
	return porcupine.Model{
		Init: func() any { return searchState{} },
		Step: func(before, input, _ any) (bool, any) {
			if *steps++; *steps > budget {
				// Accept everything, so that the search ends. Its result is ignored.
				return true, searchState{state: state{uint64(*steps), Never}}
			}
			lock := before.(searchState)
			after, possible := lock.step(input.(*searchOp))
			if after == lock {
				return possible, before
			}
			return possible, after
		},
		Equal: func(a, b any) bool { return a.(searchState) == b.(searchState) },
		Hash: func(of any) uint64 {
			lock := of.(searchState)
			return lock.holder*0x9e3779b97f4a7c15 ^ lock.last*0xc2b2ae3d27d4eb4f ^ uint64(lock.observations)
		},
	}
}

// step returns the next state, and whether the point can come now.
func (s searchState) step(g *searchOp) (searchState, bool) {
	after, possible := s.state.step(g.op, g.token)
	switch {
	case !possible, g.op == opGrant && s.last != g.previous, g.op == opEnd && s.observations != g.observations:
		return s, false
	case g.op == opIsHeld:
		return searchState{after, s.observations + 1}, true
	case g.op == opGrant:
		return searchState{state: after}, true
	}
	return searchState{after, s.observations}, true
}

// searchInput returns the points as porcupine takes them. possible is false if some point has no moment at all. A grant
// cannot end before the calls of the operations that observed it, and the search gets these bounds too.
func (s *lockHistory) searchInput() (operations []porcupine.Operation, possible bool) {
	inputs, spans := make([]searchOp, len(s.points)), make([]interval, len(s.points))
	for i := range s.points {
		inputs[i], spans[i] = searchOp{op: s.points[i].op, token: s.points[i].token}, s.points[i].interval
	}
	for k := range s.grants {
		if t := s.grants[k]; k > 0 && t.begin >= 0 {
			inputs[t.begin].previous = s.grants[k-1].token
		}
	}
	for i := range s.points {
		a := &s.points[i]
		if k := find(s.grants, a.token); a.op == opIsHeld && k >= 0 && s.grants[k].end >= 0 {
			spans[s.grants[k].end].notBefore(a.after, a.afterBy)
			inputs[s.grants[k].end].observations++
		}
	}
	s.delayGrants(spans)
	operations = make([]porcupine.Operation, len(s.points))
	for i := range s.points {
		if spans[i].after >= spans[i].before {
			return nil, false
		}
		operations[i] = porcupine.Operation{Input: &inputs[i], Call: instant(spans[i].after), Return: instant(spans[i].before)}
	}
	return operations, true
}

// delayGrants moves each grant to the latest moment that it can have: just before the first answer that needs it,
// because it names this grant or a later one. If there is any order, there is one like that, because all observations
// in between see the lock free or not held under the new token. A search that grants too early notices when some
// operation observes that the lock is free. Until then it tries every subset of the dozens of overlapping observations
// that see the new holder.
func (s *lockHistory) delayGrants(spans []interval) {
	needed := make([]uint64, len(s.grants)+1) // the return of the first answer that needs the grant
	for k := range needed {
		needed[k] = Never
	}
	for _, a := range s.points {
		if a.op == opIsNotHeld || a.op == opIsFree {
			continue
		}
		k, _ := slices.BinarySearchFunc(s.grants, a.token, func(t grant, token uint64) int { return cmp.Compare(t.token, token) })
		needed[k] = min(needed[k], a.before)
	}
	for k := len(s.grants) - 1; k >= 0; k-- {
		needed[k] = min(needed[k], needed[k+1])
		if grant := s.grants[k].begin; grant >= 0 && needed[k] != Never {
			spans[grant].notBefore(needed[k]-1, s.points[grant].afterBy)
		}
	}
}

func instant(position uint64) int64 { return int64(min(position, math.MaxInt64)) }

// firstContradiction returns the answer after which no order is left. It searches for the first event up to which there
// is none. For that, later answers are ignored, except that a token will be granted and its grant will end.
func (s *lockHistory) firstContradiction(h *History, budget int) *Violation {
	if s.violation != nil {
		v := *s.violation
		v.Oracle = Linearizability
		return &v
	}
	answers := make([]int, len(s.points))
	for i := range answers {
		answers[i] = i
	}
	slices.SortFunc(answers, func(a, b int) int { return cmp.Compare(s.points[a].before, s.points[b].before) })
	first := sort.Search(len(answers)-1, func(n int) bool {
		found, _ := s.upTo(s.points[answers[n]].before).search(budget)
		return found == Fail
	})
	a := &s.points[answers[first]]
	return violation(Linearizability, a.afterBy, a.beforeBy, "lock %q, token %d: no order explains all answers up to this one: %s", s.lock, a.token, h.describe(a.beforeBy))
}

// upTo returns the lock's history as it is known right after an event.
func (s *lockHistory) upTo(event uint64) *lockHistory {
	known := *s
	known.points = slices.Clone(s.points)
	for i := range known.points {
		switch a := &known.points[i]; {
		case a.before <= event:
		case a.op == opGrant || a.op == opEnd:
			a.before = Never
		default:
			*a = point{opIsNotHeld, 0, a.interval} // always possible
		}
	}
	return &known
}
