package sim

import (
	"fmt"
	"slices"
	"time"

	"lockd/internal/harness/evidence"
	"lockd/internal/harness/trace"
	"lockd/linearizability"
	"lockd/schedule"
)

// Config describes a run. Two runs of equal Configs are the same run.
type Config struct {
	Seed     uint64
	Profile  string        // one of Profiles
	Members  int           // servers, from 1 to 9
	Clients  int           // at least 1
	Duration time.Duration // of the phase with faults; after it a majority heals, and must make progress

	// Judge, when not empty, is the only oracle that may fail the run, beside the product's own assertions. It shows
	// what that oracle finds by itself.
	Judge Oracle

	// Schedule, when not nil, has all faults of the run. The seed draws everything else.
	Schedule *schedule.Schedule
	Record   bool // fill in Report.Strikes
	History  bool // fill in Report.History
	// Until, when not zero, ends the run after that many events and fills in Report.State.
	Until uint64
	// Tell, when not nil, receives the trace of the run, a sentence at a time, each with its true time.
	Tell func(at time.Duration, sentence string)
	// Trace, when not nil, makes the run record its events, and decides which of them Tell receives. It is for chaos:
	// no other module can name its type.
	Trace *trace.Options
	// Cancel, when not nil, is called before each event with its true time. If it returns true, the run ends as
	// Unknown, by Cancelled. With History, the history so far is checked first.
	Cancel func(at time.Duration) bool

	withoutProduction bool // the run comes before one whose schedule lacks Production
}

// Cancelled stands in Report.Oracle of a run that Config.Cancel has ended.
const Cancelled Oracle = "cancelled"

func (c Config) check() error {
	switch {
	case c.Members < 1 || c.Members > 9:
		return fmt.Errorf("a world has 1 to 9 servers, not %d", c.Members)
	case c.Clients < 1 || c.Clients > 1000:
		return fmt.Errorf("a world has 1 to 1000 clients, not %d", c.Clients)
	case c.Profile != "" && !slices.ContainsFunc(Profiles(), func(p Profile) bool { return p.Name == c.Profile }):
		return fmt.Errorf("there is no profile %q", c.Profile)
	case c.Judge != "" && !slices.Contains(Judges, c.Judge):
		return fmt.Errorf("there is no oracle %q", c.Judge)
	case c.Duration <= 0 || c.Duration > time.Hour:
		return fmt.Errorf("a world lasts up to an hour, not %v", c.Duration)
	}
	return nil
}

// Verdict is how a run ended.
type Verdict uint8

// Only Pass is a pass. A run that exercised nothing proves nothing, and an oracle that ran out of steps has not
// checked.
const (
	Pass    Verdict = iota + 1
	Unsafe          // a safety check failed
	Stuck           // the healed cluster made no progress
	Vacuous         // no lock was granted, or the expected damage did not come about
	Unknown         // an oracle ran out of steps, or the run was cancelled
	Broken          // the simulator itself failed
)

func (v Verdict) String() string {
	return [...]string{"none", "pass", "unsafe", "stuck", "vacuous", "unknown", "broken"}[v]
}

// Report is the result of a run.
type Report struct {
	Seed    uint64
	Verdict Verdict
	Oracle  Oracle // the check that failed; empty on a pass
	Message string // one sentence

	Hash       uint64 // of all events, in order
	Events     uint64
	Operations uint64        // calls of clients
	Grants     uint64        // locks granted, as the clients learned
	Releases   uint64        // locks released
	Contended  uint64        // grants of locks that several clients compete for
	ByShape    GrantsByShape // by lock mode; zero unless the profile is Shapes
	Asked      []int         // for each client, the locks that it asked for while there were faults
	Simulated  time.Duration
	Faults     [schedule.Faults]Count // by kind; the array grows when a release adds a kind
	Probes     []Probe
	Evidence   evidence.Run // for chaos: no other module can name its type

	Strikes []schedule.Strike       // the injected faults, if Config.Record
	History linearizability.History // if Config.History
	State   string                  // if Config.Until
	Trace   *trace.Log              // if Config.Trace
}

// GrantsByShape counts the grants that clients learned of, by lock mode. The locks of a set count as exclusive ones,
// too.
type GrantsByShape struct {
	Exclusive uint64 `json:"exclusive"`
	Seats     uint64 `json:"seats"` // permits of semaphores
	Shared    uint64 `json:"shared"`
	Sets      uint64 `json:"sets"` // that were held as a whole
}

// Count is how often a fault was injected, and how often it made a difference.
type Count struct{ Injected, Observed uint64 }

// Probe counts a situation that must come up in some run; otherwise the runs say nothing about it.
type Probe struct {
	Name string
	Hits uint64
}
