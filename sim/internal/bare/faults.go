package bare

import (
	"cmp"
	"slices"
	"time"

	"lockd/raft"
	"lockd/schedule"
	"lockd/sim/draw"
	"lockd/sim/internal/environment"
)

var accidents = []schedule.Fault{schedule.Loss, schedule.Duplicate, schedule.Straggler, schedule.PeerExit, schedule.Garble}

// attackKind is a fault that comes at an instant.
type attackKind struct {
	fault  schedule.Fault
	strike func(*attack) bool // reports whether it has made a difference
}

var attacks = []attackKind{
	{schedule.Split, (*attack).partition},
	{schedule.OneWay, (*attack).partition},
	{schedule.Isolation, (*attack).partition},
	{schedule.SlowLink, (*attack).narrowLink},
	{schedule.PeerReset, (*attack).resetConnection},
	{schedule.PowerLoss, (*attack).losePower},
	{schedule.ClockJump, (*attack).jumpClock},
	{schedule.HungDisk, (*attack).hangDisk},
	{schedule.FullDisk, (*attack).fillDisk},
	{schedule.Handover, (*attack).handOver},
	{schedule.Members, (*attack).changeMembers},
	{schedule.BitRot, (*attack).damage},
	{schedule.Rollback, (*attack).rollBack},
	{schedule.Wipe, (*attack).wipe},
}

// Has reports whether a fault can come about in these runs.
func Has(f schedule.Fault) bool {
	return slices.Contains(accidents, f) || slices.ContainsFunc(attacks, func(k attackKind) bool { return k.fault == f })
}

// attack is one strike, with all that it does not name drawn.
type attack struct {
	schedule.Strike
	strike func(*attack) bool
	member *member // the target, which is running
	lasts  time.Duration
	draws  draw.Draws
}

// planAttacks takes the attacks from the schedule, or else draws when they come.
func (w *World) planAttacks(end time.Duration) {
	if s := w.config.Schedule; s != nil {
		if err := w.Follow(s); err != nil {
			panic(err)
		}
	}
	for _, kind := range attacks {
		for _, s := range w.strikesOf(kind.fault, end) {
			// The tie is not drawn, so that one attack more or less does not change the order of other events.
			w.PlanTied(time.Duration(s.At), uint32(kind.fault), environment.Event{Kind: attackStrikes, Number: uint64(len(w.attacks))})
			w.attacks = append(w.attacks, attack{Strike: s, strike: kind.strike})
		}
	}
}

func (w *World) strikesOf(f schedule.Fault, end time.Duration) (strikes []schedule.Strike) {
	if s := w.config.Schedule; s != nil {
		return slices.DeleteFunc(slices.Clone(s.Faults), func(s schedule.Strike) bool { return s.Fault != f || time.Duration(s.At) >= end })
	}
	d, every := draw.New(w.Seed(), "attacks", int(f)), w.knobs.every[f]
	for at := d.Exponential(every); at < end && w.knobs.Enabled[f]; at += d.Exponential(every) {
		strikes = append(strikes, schedule.Strike{Fault: f, Number: uint64(len(strikes) + 1), At: schedule.Duration(at)})
	}
	return strikes
}

// aim draws what an attack does not name, and reports whether its member runs.
func (w *World) aim(a *attack) bool {
	d := draw.New(w.Seed(), a.Fault.String(), int(a.Number))
	server, lasts := 1+d.Below(len(w.members)), d.Exponential(w.knobs.raft.ElectionTimeout*draw.Pick[time.Duration](d, 1, 2, 6))
	if spared, leader := d.Chance(draw.Million/2), w.leader(); leader != nil && !spared {
		server = int(leader.id)
	}
	a.Server, a.Lasts = cmp.Or(a.Server, server), cmp.Or(a.Lasts, schedule.Duration(lasts+1))
	a.member, a.lasts, a.draws = w.members[a.Server-1], time.Duration(a.Lasts), d
	return a.member.Running()
}

func (w *World) strike(a *attack) {
	w.Record(a.Strike)
	w.CountInjected(a.Fault)
	if a.strike(a) {
		w.CountObserved(a.Fault)
		w.Tell("%v at server %d, for %v", a.Fault, a.Server, a.lasts)
	}
}

func (w *World) heal() {
	w.Tell("the faults end")
	w.Heal()
	for _, m := range w.members {
		for i := range m.links {
			m.links[i].narrowUntil = 0
		}
	}
}

func (a *attack) partition() bool {
	w := a.member.world
	pairs := w.Network.DrawCut(a.Fault, a.draws, a.member.place, 0)
	w.Network.BeginPartition(environment.Partition{Fault: a.Fault, Pairs: pairs, Until: w.Now() + a.lasts})
	return len(pairs) > 0
}

// narrowLink lets the smallest window of data take up to a heartbeat interval on the way to the member.
func (a *attack) narrowLink() bool {
	w := a.member.world
	perByte := w.knobs.raft.Heartbeat / time.Duration(w.knobs.raft.MinInflightBytes*draw.Pick(a.draws, 1, 2, 8))
	for _, from := range w.members {
		l := &from.links[a.member.place]
		l.narrowUntil, l.perByte = w.Now()+4*a.lasts, perByte
	}
	return true
}

// resetConnection closes a connection from the member, and tells both ends.
func (a *attack) resetConnection() bool {
	m := a.member
	to := draw.Pick(a.draws, m.world.members...)
	if to == m {
		return false
	}
	m.step(raft.Unreachable{Member: to.id})
	return m.world.Network.ClosePeer(m.place, to.place, a.Fault, m.world.knobs.MinDelay)
}

func (a *attack) losePower() bool {
	a.member.stop(a.draws, draw.Pick(a.draws, a.lasts/16, a.lasts))
	a.member.world.Network.AnnounceExit(a.member.place)
	return true
}

// jumpClock is like a pause for the member's timers. A fast clock would end its promises early, so it needs a run
// without reads by lease.
func (a *attack) jumpClock() bool {
	m, k := a.member, a.member.world.knobs
	if k.byLease > 0 {
		return false
	}
	m.jumped += a.lasts.Truncate(k.tick)
	m.noteFault(0)
	m.SetTimer()
	m.read(a.draws) // a call may come before the overdue Timeout
	return true
}

func (a *attack) hangDisk() bool {
	a.member.disk.hangsUntil = a.member.world.Now() + a.lasts
	a.member.noteFault(a.lasts)
	return true
}

// fillDisk reports a full disk, which still has the space that it keeps for records.
func (a *attack) fillDisk() bool {
	m := a.member
	m.step(raft.Room{Full: true})
	m.later(a.lasts, func() { m.step(raft.Room{}) })
	return true
}
