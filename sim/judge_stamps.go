package sim

import (
	"time"

	"lockd/lockfsm"
	"lockd/raft"
	"lockd/server"
)

// stampTolerance is by how much the time of day in the log may differ from the leader's wall clock. stampRounding
// allows for times in whole milliseconds.
const (
	stampTolerance = 200 * millisecond
	stampRounding  = 3 * millisecond
)

// stamping is what the judge knows of a process's wall clock, and of the times of day that it has put into the log. An
// origin is the time of day at which a clock showed zero.
type stamping struct {
	told        bool
	clockOrigin time.Duration // of the member's clock
	steppedAt   time.Duration // the member's clock at its last input
	logOrigin   time.Duration // of the cluster time, by the last Stamp
	term        raft.Term     // of that Stamp
	checkedTo   raft.Index
}

// noteTimeOfDay is called after each input of a member.
func (j *judge) noteTimeOfDay(m *member, input any) {
	if !j.world.knobs.isOverseen() {
		return
	}
	s := &m.serving.stamping
	s.steppedAt = m.Now()
	if told, is := input.(server.TimeOfDay); is {
		s.told, s.clockOrigin = true, time.Duration(told.At)*millisecond-m.Now()
	}
	j.checkStamps(m)
}

// checkStamps checks a leader's new entries: each is dated by its wall clock, and no Stamp is needless.
func (j *judge) checkStamps(m *member) {
	if !j.world.knobs.isOverseen() {
		return
	}
	s, status := &m.serving.stamping, m.server.Node().Status()
	if status.Role == raft.Leader && s.told && status.Last > s.checkedTo {
		for _, e := range m.server.Node().Entries(s.checkedTo + 1) {
			if e.Term == status.Term && e.Kind == raft.KindCommand && lockfsm.Version(e.Data[0]) >= lockfsm.RevocationVersion {
				j.checkDated(m, &e)
			}
		}
	}
	s.checkedTo = status.Last
}

func (j *judge) checkDated(m *member, e *raft.Entry) {
	s := &m.serving.stamping
	trueOrigin := s.clockOrigin + s.steppedAt - e.Time
	if stamp, is := commandIn(e).(lockfsm.Stamp); is {
		if s.term == e.Term && (s.logOrigin-trueOrigin).Abs() < stampTolerance-stampRounding {
			j.fail(Reason, "server %d proposes entry %d, a Stamp, and the last one still holds", m.id, e.Index)
		}
		s.term, s.logOrigin = e.Term, time.Duration(stamp.At)*millisecond-e.Time
	}
	if off := s.logOrigin - trueOrigin; s.term != e.Term || off.Abs() > stampTolerance+stampRounding {
		j.fail(LockHistory, "server %d proposes entry %d, whose time of day is not that of its wall clock", m.id, e.Index)
	}
}
