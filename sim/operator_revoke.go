package sim

import (
	"fmt"
	"time"

	"lockd/internal/harness/lockmodel"
	"lockd/linearizability"
	"lockd/lockfsm"
	"lockd/sim/draw"
)

// revoker is an operator who revokes grants: mostly safely, sometimes with Now, and sometimes again or long after the
// grant has ended. Most grants are too short to be hit by chance. So it picks a grant when that is made, and the holder
// then mostly hangs, as the job does that an operator is called for.
type revoker struct {
	world *world
	draws draw.Draws
	armed bool                   // it picks the next grant
	stuck map[lockfsm.Token]bool // the holders of these grants keep their locks for longer than a lease
}

// startOversight starts the revoker, the watchers and the members' wall clocks, if the run has them.
func (w *world) startOversight() {
	if !w.knobs.isOverseen() {
		return
	}
	w.revoker = revoker{world: w, draws: draw.New(w.config.Seed, "revoker"), stuck: map[lockfsm.Token]bool{}}
	w.revoker.rest()
	w.startWatchers()
	w.startWallClocks()
}

func (r *revoker) rest() {
	r.world.after(r.draws.Exponential(r.world.knobs.revokes), func() { r.armed = true })
}

// noteGrant is told of each grant when it is committed.
func (r *revoker) noteGrant(h *lockmodel.Holder) {
	if !r.armed || r.world.Healed() {
		return
	}
	w, d := r.world, r.draws
	r.armed = false
	r.rest()
	r.stuck[h.Token] = d.Chance(3 * draw.Million / 4)
	delay := time.Duration(0)
	for i := range draw.Pick(d, 1, 1, 2, 3) {
		revoke := lockfsm.Revoke{
			Name: h.Name, Token: h.Token, By: fmt.Sprint("operator ", i+1), Reason: draw.Pick(d, "", "it hangs"), Now: d.Chance(draw.Million / 6),
		}
		delay += d.Exponential(draw.Pick(d, w.knobs.SyncTime, w.knobs.hold, 300*millisecond, 2*second))
		w.after(delay, func() { r.revoke(revoke) })
	}
}

func (r *revoker) revoke(revoke lockfsm.Revoke) {
	w := r.world
	m := w.members[r.draws.Below(len(w.members))]
	if leader := w.leader(); r.draws.Chance(9*draw.Million/10) && leader != nil {
		m = leader
	}
	if !m.Running() || m.Paused() {
		return
	}
	w.Tell("an operator revokes token %d of lock %s at server %d; by force: %v", revoke.Token, revoke.Name, m.id, revoke.Now)
	w.recordRevocation(revoke.Name, revoke.Token)
	m.askImpatiently(revoke, r.draws)
}

// recordRevocation adds a revocation to the history, as a release by somebody else that got no answer: the grant may
// end from now on. How long it must still last is checked in judge_revocation.go.
func (w *world) recordRevocation(name string, token lockfsm.Token) {
	operator := int32((1+batchedTickets)*w.config.Clients + w.knobs.scripts + 1) // past all clients, tickets and scripts
	w.recordCall(linearizability.Operation{Kind: linearizability.Release, Client: operator, Lock: name, Token: uint64(token)})
}
