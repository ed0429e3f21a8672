package oracle

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"lockd/lockfsm"
	"lockd/sim/internal/probe"
)

// The oracles of shapes don't ask the model, and have no rule for who is admitted. They say which holders may be
// together. That is checked of the holders that the machine's own events name, and of the clients that count on a lock
// at one instant of true time. So they also find a rule that is wrong in both the machine and the model.

// occupancy is who holds and who waits according to the machine's events, each in the order of arrival.
type occupancy struct {
	holders   []Claim
	waiters   []queuedClaim
	lastEntry time.Duration // the true time at which it was committed
}

type queuedClaim struct {
	Claim
	since time.Duration // in true time
}

func (o *occupancy) holdersOf(name string) []Claim {
	return slices.DeleteFunc(slices.Clone(o.holders), func(h Claim) bool { return h.Name != name })
}

// firstWaiter returns the position of the request that has waited longest for a lock, or -1.
func (o *occupancy) firstWaiter(name string) int {
	return slices.IndexFunc(o.waiters, func(w queuedClaim) bool { return w.Name == name })
}

func mixesReadersAndWriters(holders []Claim) bool {
	return slices.ContainsFunc(holders, func(h Claim) bool { return h.IsReader() != holders[0].IsReader() })
}

func exceedsALimit(holders []Claim) bool {
	return slices.ContainsFunc(holders, func(h Claim) bool { return !h.IsReader() && len(holders) > max(1, h.Shape.Seats()) })
}

// hasWrongSeat reports whether a seat is taken twice, or a holder has none of the seats that it has asked for.
func hasWrongSeat(holders []Claim) bool {
	for i, h := range holders {
		twice := h.Seat != 0 && slices.ContainsFunc(holders[:i], func(other Claim) bool { return other.Seat == h.Seat })
		if twice || int(h.Seat) > h.Shape.Seats() || h.Seat == 0 && h.Shape.Seats() > 0 {
			return true
		}
	}
	return false
}

// checkTogether checks grants of one lock that the witness takes to be held at the same time.
func (j *Judge) checkTogether(witness string, holders []Claim) {
	if mixesReadersAndWriters(holders) {
		j.fail(ReaderWriter, "according to %s, lock %s has a reader and a writer: %s", witness, holders[0].Name, describeGrants(holders))
	}
	if exceedsALimit(holders) {
		j.fail(HolderLimit, "according to %s, lock %s has more holders than one of them allows: %s", witness, holders[0].Name, describeGrants(holders))
	}
	if hasWrongSeat(holders) {
		j.fail(Seating, "according to %s, a holder of lock %s has no seat of its own: %s", witness, holders[0].Name, describeGrants(holders))
	}
}

func describeGrants(holders []Claim) string {
	var each []string
	for _, h := range holders {
		each = append(each, h.Describe())
	}
	return strings.Join(each, "; ")
}

// checkOccupancy checks the machine's events of a committed entry. Unfinished says that the machine asks for another
// entry to go on with its work.
func (j *Judge) checkOccupancy(events []lockfsm.Event, unfinished bool) {
	if !j.settings.Shapes {
		return
	}
	o := &j.occupancy
	o.lastEntry = j.env.Now()
	for i := range events {
		switch e := &events[i]; {
		case e.Kind == lockfsm.EventQueued:
			o.waiters = append(o.waiters, queuedClaim{ClaimIn(e), j.env.Now()})
		case e.Kind == lockfsm.EventGranted:
			j.checkEntering(e)
			fallthrough
		case e.Kind == lockfsm.EventLeft:
			o.waiters = slices.DeleteFunc(o.waiters, func(w queuedClaim) bool { return w.Place == e.Place })
		case e.Kind == lockfsm.EventFreed, e.Kind == lockfsm.EventEnded && !e.Kept:
			o.holders = slices.DeleteFunc(o.holders, func(h Claim) bool { return h.Place == e.Place })
		}
	}
	j.checkNobodyForgotten(unfinished)
}

// checkEntering checks a grant, and adds it to the holders.
func (j *Judge) checkEntering(e *lockfsm.Event) {
	j.env.CountChecked(probe.ShapedGrants)
	o := &j.occupancy
	o.holders = append(o.holders, ClaimIn(e))
	holders := o.holdersOf(e.Name)
	j.checkTogether(fmt.Sprint("entry ", e.Revision), holders)
	if first := o.firstWaiter(e.Name); first >= 0 && o.waiters[first].Place != e.Place {
		j.fail(Overtaking, "entry %d grants lock %s to session %d as %s, and the earlier request of entry %d still waits",
			e.Revision, e.Name, e.Session, ClaimIn(e).Describe(), o.waiters[first].Place)
	}
	switch {
	case holders[0].Shape != e.Shape:
		j.hit(probe.LimitsDiffer)
	case len(holders) > 1 && e.Shape == lockfsm.Shared:
		j.hit(probe.ReadersTogether)
	}
}

// checkNobodyForgotten checks that the holders of a lock have no room for its first waiter. Otherwise that one would
// wait for as long as they stay.
func (j *Judge) checkNobodyForgotten(unfinished bool) {
	o := &j.occupancy
	for i, w := range o.waiters {
		if o.firstWaiter(w.Name) != i {
			continue
		}
		j.env.CountChecked(probe.Queues)
		switch together := append(o.holdersOf(w.Name), w.Claim); {
		case mixesReadersAndWriters(together) || exceedsALimit(together):
		case unfinished:
			j.hit(probe.AdmittedInSteps)
		default:
			j.fail(Starvation, "after entry %d lock %s has room for the request of entry %d, which is first in its queue and is left waiting",
				j.replica.Revision(), w.Name, w.Place)
		}
	}
}

// CheckNobodyStarved is called when the timeout for serving everybody is over. No request may have waited for half of
// that time while the healed cluster committed entries.
func (j *Judge) CheckNobodyStarved(healedAt, timeout time.Duration) {
	o := &j.occupancy
	for _, w := range o.waiters {
		if waited := o.lastEntry - max(w.since, healedAt); waited > timeout/2 {
			j.fail(Starvation, "the request of entry %d has waited for lock %s for %v since the faults ended, behind %s",
				w.Place, w.Name, waited, describeGrants(o.holdersOf(w.Name)))
		}
	}
}

// checkBelievers is called when a client learns of a grant. It checks all who count on that lock now, except those
// whose grants somebody else has released, or whose leases only clock faults have left.
func (j *Judge) checkBelievers(name string) {
	if !j.settings.Shapes {
		return
	}
	var believed []Claim
	for t := range j.turns {
		if t.Name == name && j.turnRelies(t) {
			believed = append(believed, t.Claim)
		}
	}
	for t := range j.allTickets {
		for _, held := range t.Claims {
			if held.Name == name && j.ticketRelies(t, held.ID()) {
				believed = append(believed, held)
			}
		}
	}
	j.checkTogether("the clients", believed)
}

// checkWholeSet checks a set that a client is told it holds. Each name must have its own token, of a grant to that
// session. None of them may have been revoked or released by the revision that the client must know of.
func (j *Judge) checkWholeSet(c *Client, session lockfsm.SessionID, names []string, tokens []lockfsm.Token, revision uint64) {
	j.env.CountChecked(probe.Sets)
	if len(tokens) != len(names) {
		j.fail(WholeSet, "client %d is told that it holds the set %v, with the tokens %v", c.number, names, tokens)
		return
	}
	for i, name := range names {
		id := GrantID{Token: tokens[i]}
		if g := j.grants[id]; g.Name != name || g.session != session || g.Shape != lockfsm.Exclusive {
			j.fail(WholeSet, "client %d is told that it holds the set %v, and session %d was not granted lock %s as token %d",
				c.number, names, session, name, id.Token)
		} else if g.endedBy != 0 && g.endedBy <= revision || j.revokedBy(id, revision) {
			j.fail(WholeSet, "client %d is told that it holds the set %v, and had lost lock %s, token %d, by entry %d",
				c.number, names, name, id.Token, revision)
		}
	}
}

// CheckSet checks whether a session's set is called held: if it is confirmed and the session finds each of its locks
// held, and only then. None of them may have ended before the entry that granted the last.
func (j *Judge) CheckSet(names []string, parts []*Turn, confirmed, held bool) {
	var tokens []lockfsm.Token
	lastGrant := uint64(1)
	for _, part := range parts {
		if part.Believes() {
			tokens = append(tokens, part.Token)
			lastGrant = max(lastGrant, j.grants[part.ID()].grantedBy)
		}
	}
	if c := parts[0].client; held {
		j.checkWholeSet(c, c.session.ID(), names, tokens, lastGrant-1)
	} else if len(tokens) == len(names) && confirmed {
		j.fail(Reason, "client %d holds each lock of the set %v, and does not find the set held", c.number, names)
	}
}
