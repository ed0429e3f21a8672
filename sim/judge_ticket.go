package sim

import (
	"slices"
	"strings"
	"time"

	"lockd/internal/harness/lockmodel"
	"lockd/lockfsm"
	"lockd/server"
)

// ticketOwner begins the owner of each session that a Hold has opened.
const ticketOwner = "ticket of client "

// tickets is what the judge knows of tickets.
type tickets struct {
	told     map[lockfsm.SessionID]bool          // to a client
	grants   map[lockfsm.SessionID]lockfsm.Token // in the log
	canceled map[lockfsm.SessionID]int           // cancelAsked or cancelApplied
}

// checkHolding compares an answer to a Hold or an Unhold with the committed log.
func (j *judge) checkHolding(t *ticketClient, answer server.Holding) {
	if wrong := j.contradiction(t, answer); wrong != "" {
		j.fail(Reply, "client %d, with ticket %d for lock %s, is told %s", t.client.place+1, answer.Ticket, t.request.Name, wrong)
	}
	if answer.State == server.HoldHeld && j.model.notRenewedSince(answer.Ticket, t.sent.at.world) {
		j.fail(Belief, "client %d is given a lease for ticket %d, which no entry of the log has renewed since it asked", t.client.place+1, answer.Ticket)
	}
	if answer.Revocation != nil {
		j.checkToldRevocation(t.client, t.request.Name, answer.Revocation)
	}
	j.tickets.told[answer.Ticket] = true
}

func (j *judge) contradiction(t *ticketClient, answer server.Holding) string {
	lives, token := j.model.Sessions[answer.Ticket] != nil, j.tickets.grants[answer.Ticket]
	releasedBy := j.releasedElsewhere[token]
	switch state := answer.State; {
	case t.request.Ticket == 0 && j.tickets.told[answer.Ticket]:
		return "a ticket that a client has had before"
	case j.model.Version < lockfsm.HoldVersion:
		return "its ticket while a member may not know the call"
	case state == server.HoldHeld && (token == 0 || answer.Token != token):
		return "of a grant that the log has not made"
	case state == server.HoldHeld && j.model.grants[token].minimum != t.atLeast:
		return "of a grant with another minimum time than it has asked for"
	case state == server.HoldHeld && releasedBy != 0 && releasedBy <= t.sent.revision:
		return "that it holds the lock, which was released before it asked"
	case state == server.HoldHeld && j.model.grants[token].maximum != t.atMost:
		return "of a grant with another maximum time than it has asked for"
	case state == server.HoldHeld && j.revocations.revokedBy(token, t.sent.revision):
		return "that it holds the lock, which was revoked before it asked"
	case state == server.HoldLost && lives && releasedBy == 0 && answer.Revocation == nil:
		return "that it has lost, although its ticket lives"
	case state == server.HoldBusy && (token != 0 || !t.request.NoWait):
		return "that the lock is busy, although it waits or was granted it"
	case state == server.HoldReleased && lives:
		return "that its ticket has ended, although it lives"
	case state == server.HoldWaiting && t.stage == holding, state == server.HoldNotRenewed && t.stage != holding:
		return "what only fits a client in another state"
	}
	return ""
}

// checkHoldRefused checks a refusal, after which a real client would give up.
func (j *judge) checkHoldRefused(t *ticketClient, answer server.Answer) {
	result, decided := answer.(lockfsm.Result)
	if refusal, _ := answer.(server.Refusal); refusal.Reason == server.Invalid || decided && result.Status != lockfsm.Unsupported {
		j.fail(Reply, "client %d has made a valid call with ticket %d, and is refused: %+v", t.client.place+1, t.request.Ticket, answer)
	}
}

// checkTicketGrant checks a grant in the log: a ticket brings one at most.
func (j *judge) checkTicketGrant(h *lockmodel.Holder) {
	if !strings.HasPrefix(h.Owner, ticketOwner) {
		return
	}
	if first := j.tickets.grants[h.Session]; first != 0 {
		j.fail(ExactlyOnce, "ticket %d is granted token %d after token %d", h.Session, h.Token, first)
	}
	j.tickets.grants[h.Session] = h.Token
}

// checkTicketGrantEnded checks that no client believes in a grant that the log has ended, unless somebody else has
// released it, or clock faults explain all that is left of the lease.
func (j *judge) checkTicketGrantEnded(token lockfsm.Token) {
	if !j.world.knobs.tickets || j.releasedElsewhere[token] != 0 {
		return
	}
	for c, t := range j.world.ticketClients {
		if t.request.Token != token || !t.believes() {
			continue
		}
		if left := t.deadline - c.now(); left > t.totals.since(j.clusterAhead, c.clock.Behind(j.world.Now()), j.world.knobs.drift) {
			j.fail(Belief, "client %d counts on lock %s for %v more, but the grant of its ticket %d has ended", c.place+1, t.request.Name, left, t.request.Ticket)
		}
	}
}

// ticketClients iterates over the ticketClients of all clients.
func (w *world) ticketClients(yield func(*client, *ticketClient) bool) {
	for _, c := range w.clients {
		for _, t := range c.tickets {
			if !yield(c, t) {
				return
			}
		}
	}
}

// awaitsTicketProbe reports whether a client has yet to get the probe lock by a ticket. While a member is old or down
// for good, the cluster may refuse all tickets.
func (c *client) awaitsTicketProbe() bool {
	return slices.ContainsFunc(c.tickets, func(t *ticketClient) bool { return !t.probed }) && c.world.judge.model.Version >= lockfsm.HoldVersion
}

// renewsInTime reports whether a holder is to call again after a third of its TTL, or a tenth of a second after its
// maximum time. The member may have answered by an earlier entry than the model's last one.
func (j *judge) renewsInTime(ttl time.Duration, answer server.Holding) bool {
	g := j.model.grants[answer.Token]
	if g.maximum == 0 {
		return answer.Next == ttl/3
	}
	next := func(left time.Duration) time.Duration { return min(ttl/3, max(0, left)+100*millisecond) }
	return next(g.since+g.maximum-j.model.Time) <= answer.Next && answer.Next <= next(g.maximum)
}
