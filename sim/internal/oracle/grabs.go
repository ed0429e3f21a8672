package oracle

import (
	"time"

	"lockd/lockfsm"
	"lockd/sim/internal/probe"
)

// The oracle of grabs reads the events of the machine under test, not those of the model, so it also finds a rule that
// is wrong in both.

// Grab is a grant whose client asks to detach its session.
type Grab struct {
	Claim
	session lockfsm.SessionID
	ttl     time.Duration
	asked   proposalTime
	told    bool          // the client knows that the Detach has succeeded
	expired time.Duration // the true time at which the grant has ended by a timer; zero: it has not
	early   bool          // that was before the TTL was over
}

// Detaches notes that the client of a grant sends a Detach.
func (j *Judge) Detaches(held Claim, detach lockfsm.Detach) *Grab {
	g := &Grab{Claim: held, session: detach.Session, ttl: detach.TTL, asked: proposalTime{at: j.env.Now(), ahead: j.clusterAhead}}
	j.grabs[held.ID()] = g
	return g
}

// Detached notes that the client is told of the success of its Detach, and counts on the lock from now on.
func (j *Judge) Detached(g *Grab) {
	j.hit(probe.LockGrabbed)
	g.told = true
	j.checkGrab(g)
}

// GrabReleased checks that a release which has succeeded has left no session.
func (j *Judge) GrabReleased(g *Grab) {
	j.env.CountChecked(probe.EndedGrabs)
	if _, lives := j.replica.Session(g.session); lives {
		j.fail(Grabbing, "the grab of lock %s, token %d, is released, and its session %d lives on", g.Name, g.Token, g.session)
	}
}

// checkGrabs checks the events of a committed entry.
func (j *Judge) checkGrabs(events []lockfsm.Event) {
	for i := range events {
		e := &events[i]
		byTimer := e.Cause == lockfsm.CauseExpired || e.Cause == lockfsm.CauseLeaseOver || e.Cause == lockfsm.CauseSessionEnded
		if g := j.grabs[ClaimIn(e).ID()]; g != nil && e.Kind == lockfsm.EventEnded && byTimer {
			g.expired, g.early = j.env.Now(), j.tooEarly(g.asked, g.ttl)
			j.checkGrab(g)
		}
	}
}

func (j *Judge) checkGrab(g *Grab) {
	if !g.told || g.expired == 0 {
		return
	}
	if j.env.CountChecked(probe.EndedGrabs); g.early {
		j.fail(Grabbing, "lock %s, token %d, was grabbed for %v, and passes on after %v", g.Name, g.Token, g.ttl, g.expired-g.asked.at)
	}
}

// wrongUnsupported says why a member must not refuse a call as unsupported. Empty: it may. A deposed leader may not
// know of an Upgrade in a later term.
func (j *Judge) wrongUnsupported(m *process, c *call) string {
	inForce := j.stateAt(c.committed)
	return unless(inForce.version < c.traits.Since || inForce.term > m.term, "its version was in force when the call came")
}
