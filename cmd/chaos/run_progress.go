package main

import (
	"fmt"
	"os"
	"time"

	"golang.org/x/term"

	"lockd/internal/harness/campaign"
)

// progress shows how far a campaign is: on a terminal in a line that changes, elsewhere in a new line each minute.
type progress struct {
	campaign *campaign.Campaign
	began    time.Time
	every    time.Duration
	next     time.Time
	live     bool
	shown    bool
}

func newProgress(c *campaign.Campaign) *progress {
	p := &progress{campaign: c, began: time.Now(), every: time.Minute, live: term.IsTerminal(int(os.Stderr.Fd()))}
	if p.live {
		p.every = 200 * time.Millisecond
	}
	p.next = p.began.Add(p.every)
	return p
}

func (p *progress) show(t *campaign.Tally) {
	now := time.Now()
	if now.Before(p.next) {
		return
	}
	p.next = now.Add(p.every)
	sentence := p.sentence(t, now.Sub(p.began), campaign.ProcessorTime())
	if p.live {
		fmt.Fprint(os.Stderr, "\r\x1b[K"+sentence)
		p.shown = true
	} else {
		fmt.Fprintln(os.Stderr, sentence)
	}
}

func (p *progress) sentence(t *campaign.Tally, elapsed, cpu time.Duration) string {
	return fmt.Sprintf("%d of %s, %d failed, %.1f simulated hours, %.0f events/s, %d faults observed, %v left", t.Seeds, counted(p.campaign.Count(), "seed"),
		len(t.Failures), t.Simulated.Hours(), float64(t.Events)/elapsed.Seconds(), t.Faults.Observed(), p.left(t.Seeds, elapsed, cpu))
}

// left is how long the rest will take at the present speed, or until a limit is reached.
func (p *progress) left(seeds uint64, elapsed, cpu time.Duration) time.Duration {
	c := p.campaign
	left := time.Duration(float64(elapsed) / float64(seeds) * float64(c.Count()-seeds))
	if c.TimeLimit > 0 {
		left = min(left, c.TimeLimit-elapsed)
	}
	if c.CPULimit > 0 && cpu > 0 {
		left = min(left, time.Duration(float64(elapsed)*(float64(c.CPULimit)/float64(cpu)-1)))
	}
	return max(0, left).Round(time.Second)
}

// clear removes the line, so that something else can be printed.
func (p *progress) clear() {
	if p.shown {
		fmt.Fprint(os.Stderr, "\r\x1b[K")
		p.shown = false
	}
}
