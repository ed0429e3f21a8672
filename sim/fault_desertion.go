package sim

import (
	"slices"
	"time"

	"lockd/internal/harness/lockmodel"
	"lockd/lockfsm"
	"lockd/schedule"
	"lockd/sim/draw"
)

// drawDesertions lets waiters hang up around their turn in half of the runs of some profiles.
func (k *knobs) drawDesertions(c Config) {
	profiles := []string{Default, Swarm, Versions, Hold, Limits, Revocations, Access, Shapes}
	if d := draw.New(c.Seed, "desertions"); slices.Contains(profiles, c.Profile) && d.Chance(draw.Million/2) && k.Enabled != [schedule.Faults]bool{} {
		k.enable(d, []time.Duration{300 * millisecond, second, 3 * second}, schedule.Desertion)
	}
}

// planDesertion makes a client hang up when its turn is near the next time. From now on it names itself in its
// requests, so a run without this fault has only waiters that keep their places.
func (n *nemesis) planDesertion(a *attack) bool {
	a.recordClient()
	a.client.namesItself, a.client.desertion = true, &a.draws
	return true
}

// id returns the ID by which the client's process lets its waiters be passed over, or zero. Clients that have
// identities choose the same IDs.
func (c *client) id() lockfsm.ClientID {
	switch {
	case !c.namesItself:
		return 0
	case c.world.knobs.hasRules():
		return lockfsm.ClientID(c.boot + 1)
	}
	return lockfsm.ClientID(c.place+1)<<32 | lockfsm.ClientID(c.boot)
}

// desertAfter lets the next few waiters after a new holder hang up, if that is planned, until about the next hand-over.
func (w *world) desertAfter(holder *lockmodel.Holder) {
	left := 3
	for _, waiter := range w.judge.Model().Queue {
		if waiter.Name != holder.Name || waiter.Client == 0 {
			continue
		}
		for _, c := range w.clients {
			if d := c.desertion; d != nil && waiter.BelongsTo(w.identityOfClient(c.place), c.id()) {
				c.desertion = nil
				w.after(d.Between(0, w.knobs.handoverTime(len(w.members))), func() { c.desert(*d) })
			}
		}
		if left--; left == 0 {
			return
		}
	}
}

// desert closes the client's connections. It has died, or comes back before, at or after its turn.
func (c *client) desert(d draw.Draws) {
	w := c.world
	if w.Healed() || !c.Running() {
		return
	}
	w.CountObserved(schedule.Desertion)
	away := d.Exponential(draw.Pick(d, millisecond, w.knobs.handoverTime(len(w.members)), 300*millisecond))
	for member := range w.members {
		w.Network.BreakLink(c.place, member, away, d.Exponential(w.knobs.ClientDelay))
	}
	if d.Chance(draw.Million / 8) {
		w.TellFault("client %d is killed while it waits", c.place+1)
		c.crash()
	} else {
		w.TellFault("client %d hangs up while it waits, and notices that after %v", c.place+1, away)
	}
}
