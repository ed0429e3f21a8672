package oracle

import (
	"time"

	"lockd/lockfsm"
	"lockd/raft"
	"lockd/sim/internal/probe"
)

// A leader can't tell whether its cluster has forgotten grants. So each token must lie above all that any cluster can
// have granted before the leader was elected, or more than a minute ago, as far as the leader's wall clock can tell.

// floorAge is how far the floor of the tokens may lag behind the leader's wall clock, by docs/guarantees.md.
const floorAge = time.Minute

// The times of day for which that is promised, counted from 1970.
var (
	floorBegins = time.Duration(time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC).UnixNano())
	floorEnds   = time.Duration(time.Date(2120, 1, 1, 0, 0, 0, 0, time.UTC).UnixNano())
)

// promiseFloor notes the time of day above which the tokens of a leader's new entry must lie.
func (j *Judge) promiseFloor(s *stamping, e *raft.Entry) {
	if now := s.timeOfDay(); now < floorEnds {
		j.floors[proposalID{e.Index, e.Term}] = max(s.earliest, now-floorAge) - stampRounding
	}
}

// checkFloor checks the tokens that the lock machine has drawn in an entry. last was its highest token before.
// The model must not have applied an Upgrade in that entry yet.
func (j *Judge) checkFloor(e *raft.Entry, last lockfsm.Token) {
	promised := j.floors[proposalID{e.Index, e.Term}]
	if promised <= floorBegins || j.model.Version < lockfsm.FloorVersion {
		return
	}
	floor := lockfsm.Token((promised - floorBegins).Microseconds())
	if generation := last >> 53 << 53; generation != 0 {
		floor += generation + 1<<52 // above wherever an earlier recovery has begun
	}
	for i := range j.applied.Events {
		if g := &j.applied.Events[i]; g.Kind == lockfsm.EventGranted && g.Token > last {
			if j.env.CountChecked(probe.FlooredGrants); g.Token <= floor {
				j.fail(TokenFloor, "entry %d grants token %d, and its leader's wall clock sets the floor %d", e.Index, g.Token, floor)
			}
		}
	}
}
