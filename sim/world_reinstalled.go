package sim

import (
	"maps"
	"slices"

	"lockd/internal/product/formation"
	"lockd/lockfsm"
	"lockd/raft"
	"lockd/sim/draw"
)

// A cluster is wiped and installed again at the same addresses, while the clients of the first one still run. They
// renew, use and close their sessions by number. So no session of the second cluster may have such a number.

// reinstall runs a fresh cluster for a while, and makes this run that of a second fresh cluster. The resource starts
// empty, since the tokens begin with 1 again.
func (w *world) reinstall() {
	luck := draw.New(w.config.Seed, "reinstallation")
	earlier := newPredecessor(w, luck.Uint64())
	earlier.startFrom(formation.FreshSnapshot(luck.Uint64()))
	earlier.begin()
	earlier.runUntil(predecessorTime, func() bool { return false })
	w.Tell("all servers are wiped, and bootstrap a new cluster")
	w.startFrom(formation.FreshSnapshot(luck.Uint64()))
	w.HashRun(earlier.Hash())
	w.formerSessions = slices.Sorted(maps.Keys(earlier.judge.model.Sessions))
}

// startFrom lets the log begin with a snapshot as that of a real cluster does.
func (w *world) startFrom(first raft.Snapshot) {
	w.fresh = &first
	w.judge = newJudge(w)
}

// firstMachine returns the lock machine before the first entry.
func (w *world) firstMachine() *lockfsm.Machine {
	if w.fresh == nil {
		return lockfsm.NewIn(w.epoch)
	}
	machine, err := lockfsm.Restore(w.fresh.Data)
	must(err)
	return machine
}

// checkOpened checks the number of a new session.
func (j *judge) checkOpened(id lockfsm.SessionID) {
	if slices.Contains(j.world.formerSessions, id) {
		j.fail(Belief, "session %d is opened, and a client of the wiped cluster still renews a session of that number", id)
	}
}
