package clienttest

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"lockd/sim/draw"
)

// story is what has happened in a run, up to its failure.
type story struct {
	mutex  sync.Mutex
	began  time.Time
	events []event
	ended  bool
}

type event struct {
	at        time.Duration
	text      string
	highlight bool
}

const (
	storyContext = 2  // how many events are told before and after each highlight
	storyLines   = 30 // the maximum
)

// restart makes the present the time zero, which is that of the schedule.
func (s *story) restart() {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.began = time.Now()
	for i := range s.events {
		s.events[i].at = 0
	}
}

// highlight adds a fault or a loss.
func (s *story) highlight(format string, arguments ...any) {
	s.add(true, fmt.Sprintf(format, arguments...))
}

// detail adds an ordinary event.
func (s *story) detail(format string, arguments ...any) {
	s.add(false, fmt.Sprintf(format, arguments...))
}

func (s *story) add(highlight bool, text string) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if !s.ended {
		s.events = append(s.events, event{time.Since(s.began), strings.TrimSuffix(text, "\n"), highlight})
	}
}

// end returns the present time, and ignores all later events.
func (s *story) end() time.Duration {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.ended = true
	return time.Since(s.began)
}

// digest leaves the texts out, because a test may log addresses of memory.
func (s *story) digest(d draw.Digest) draw.Digest {
	for _, e := range s.events {
		d = d.Word(uint64(e.at))
	}
	return d
}

func tracing() bool { return os.Getenv("CLIENTTEST_TRACE") != "" }

func hasHighlight(events []event) bool {
	return slices.ContainsFunc(events, func(e event) bool { return e.highlight })
}

// maxFolded is the length of the longest sequence of events whose repetitions are folded.
const maxFolded = 6

// fold replaces two or more repetitions of the same texts by one event, at the time of the last.
func fold(events []event) (folded []event) {
	for len(events) > 0 {
		length, times := repetition(events)
		folded = append(folded, events[:length]...)
		if times > 1 {
			text := fmt.Sprintf("(the last %d lines repeat %d more times)", length, times-1)
			text = strings.Replace(text, "1 lines repeat", "line repeats", 1)
			folded = append(folded, event{at: events[length*times-1].at, text: text})
		}
		events = events[length*times:]
	}
	return folded
}

// repetition returns the shortest sequence that occurs at least three times at the beginning, or else the first event.
func repetition(events []event) (length, times int) {
	for length := 1; length <= maxFolded; length++ {
		end := length
		for end < len(events) && events[end].text == events[end-length].text {
			end++
		}
		if end/length >= 3 {
			return length, end / length
		}
	}
	return 1, 1
}

// tell returns the last highlights with the events around them, and the last events.
func (s *story) tell() string {
	const gap = "      ...\n"
	events := s.events
	if !tracing() {
		events = fold(events)
	}
	all := tracing() || len(events) <= storyLines || !hasHighlight(events)
	var lines []string
	for i, e := range events {
		if all || i >= len(events)-storyContext || hasHighlight(events[max(0, i-storyContext):i+storyContext+1]) {
			lines = append(lines, fmt.Sprintf("%8.3fs  %s\n", e.at.Seconds(), e.text))
		} else if len(lines) == 0 || lines[len(lines)-1] != gap {
			lines = append(lines, gap)
		}
	}
	if !tracing() && len(lines) > storyLines {
		lines = append([]string{gap}, lines[len(lines)-storyLines:]...)
	}
	return strings.Replace(strings.Join(lines, ""), gap, "      ...  (CLIENTTEST_TRACE=1 shows all)\n", 1)
}
