package sim

import (
	"slices"
	"time"

	"lockd/lockfsm"
	"lockd/server"
	"lockd/sim/draw"
)

// In some runs a client has several tickets at once, and calls for them by HoldBatch. Each ticketClient still decides
// by itself when to call, and then takes some of the others along. So batches mix all stages of a ticket, and waiting
// calls replace each other.

// batchedTickets is how many ticketClients a client has in those runs.
const batchedTickets = 3

// drawBatching decides how the next ticket is used. A third of the TTL must be whole milliseconds, too.
func (t *ticketClient) drawBatching() {
	t.batched, t.atLeast, t.atMost = t.client.world.knobs.batches && t.draws.Chance(9*draw.Million/10), 0, 0
	if t.batched {
		t.request.TTL = (t.request.TTL + 3*millisecond).Truncate(3 * millisecond)
		if !t.client.world.Healed() {
			t.atLeast = draw.Pick(t.draws, 0, 0, 0, 20*millisecond, second)
		}
		t.atMost = t.client.drawMaximum(t.atLeast)
	}
}

// batch returns the next call, and the ticketClients that it has an item for.
func (t *ticketClient) batch() (batch server.HoldBatch, senders []*ticketClient) {
	batch.Wait = t.draws.Chance(3 * draw.Million / 4)
	if t.draws.Chance(draw.Million / 10) {
		batch.Items, senders = append(batch.Items, drawBadItem(t.draws)), append(senders, nil)
	}
	for _, other := range t.client.tickets {
		if other == t || other.mayJoin(t) && t.draws.Chance(draw.Million/2) {
			batch.Items, senders = append(batch.Items, other.item()), append(senders, other)
		}
	}
	return batch, senders
}

// mayJoin reports whether a ticket may go into another one's call, earlier than it would have called by itself.
func (t *ticketClient) mayJoin(other *ticketClient) bool {
	waits := t.stage == waiting && t.request.Ticket != 0
	return t.batched && t.member == other.member && t.client.world.Now() < t.leaveAt && (waits || t.believes() && !t.sent.pending)
}

func (t *ticketClient) item() server.BatchItem {
	switch {
	case t.stage != leaving:
		return server.BatchItem{Hold: t.request, AtLeast: t.atLeast, AtMost: t.atMost}
	case t.atLeast != 0 && t.request.Token == 0:
		t.client.world.judge.noteCancelAsked(t.request.Ticket)
		return server.BatchItem{Hold: server.Hold{Ticket: t.request.Ticket}, Action: server.CancelTicket}
	}
	return server.BatchItem{Hold: server.Hold{Ticket: t.request.Ticket}, Action: server.ReleaseTicket}
}

// drawBadItem draws an item that can never succeed.
func drawBadItem(d draw.Draws) server.BatchItem {
	return draw.Pick(d,
		server.BatchItem{},
		server.BatchItem{Action: server.ReleaseTicket},
		server.BatchItem{Action: server.CancelTicket},
		server.BatchItem{Hold: server.Hold{Name: "bad", TTL: millisecond}},
		server.BatchItem{Hold: server.Hold{Name: "bad", Owner: "\n"}},
		server.BatchItem{Hold: server.Hold{Name: "bad"}, AtLeast: lockfsm.MaxTTL + time.Hour},
		server.BatchItem{Hold: server.Hold{Name: "bad", Value: slices.Repeat([]byte("v"), lockfsm.MaxValue+1)}},
	)
}

// ownAnswer returns what the answer to a batch says about this ticket, as the answer to a Hold would.
func (t *ticketClient) ownAnswer(answer server.Answer) server.Answer {
	switch a := answer.(type) {
	case lockfsm.Result:
		if a.Status == lockfsm.Unsupported && (t.atLeast == 0 && t.atMost == 0 || t.request.Ticket == 0) {
			t.batched, t.atLeast, t.atMost = false, 0, 0
		}
	case server.BatchAnswered:
		switch item := a.Items[t.sent.index]; item.State {
		case server.HoldInvalid:
			if item.Code == codeUnsupported {
				return t.maximumRefused()
			}
			return server.Refusal{Reason: server.Invalid, Detail: item.Message}
		case server.HoldDeferred:
			return server.Refusal{Reason: server.Overloaded}
		default:
			return item.Holding
		}
	}
	return answer
}

// maximumRefused goes on without a maximum time, unless a request with one may have been made with the ticket.
func (t *ticketClient) maximumRefused() server.Answer {
	if t.request.Ticket == 0 {
		t.atMost = 0
	}
	return lockfsm.Result{Status: lockfsm.Unsupported}
}

// keepSpare sometimes puts a new ticket aside, perhaps for longer than it lives, and reports whether it did.
func (t *ticketClient) keepSpare() bool {
	if !t.batched || t.client.world.Healed() || !t.draws.Chance(draw.Million/3) {
		return false
	}
	t.stage, t.spare = idle, true
	t.actAfter(t.draws.Exponential(draw.Pick(t.draws, 10*millisecond, t.request.TTL/2)))
	return true
}

// useSpare asks for another lock than the one that was named when the ticket was issued.
func (t *ticketClient) useSpare() {
	spare := t.request
	t.chooseLock()
	t.request.Ticket, t.request.TTL = spare.Ticket, spare.TTL
	t.spare, t.servedSince = false, t.client.world.Now()
	t.recordAcquire()
}
