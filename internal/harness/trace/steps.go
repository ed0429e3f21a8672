package trace

import (
	"fmt"
	"strings"
)

// Steps collects the steps of a drill, which are recorded only if the drill fails. It is nil if nothing is recorded.
// Callers check that where building the arguments of Add would slow the search down.
type Steps struct{ sentences []string }

// NewSteps returns the steps for one drill, or nil if the Log is nil.
func (l *Log) NewSteps() *Steps {
	if l == nil {
		return nil
	}
	return &Steps{}
}

// Add adds a step.
func (s *Steps) Add(format string, arguments ...any) {
	if s != nil {
		s.sentences = append(s.sentences, fmt.Sprintf(format, arguments...))
	}
}

// AddPanic adds where the product has panicked, given the stack at that time.
func (s *Steps) AddPanic(stack string) {
	functions := Functions(stack)
	s.Add("the product panics in %s", strings.Join(functions[:min(3, len(functions))], ", called by "))
}

// DrillPlace is the place of the steps of a drill.
const DrillPlace Place = "drill"

// AddSteps records the steps of a drill that has failed, each as the cause of the next. It may be called on a nil Log.
func (l *Log) AddSteps(s *Steps) {
	if l == nil {
		return
	}
	l.current = 0
	l.Enter(Event{Kind: Drill, Place: DrillPlace, Text: "the drill begins"})
	for _, sentence := range s.sentences {
		l.Enter(Event{Kind: Drill, Place: DrillPlace, Text: sentence})
	}
}
