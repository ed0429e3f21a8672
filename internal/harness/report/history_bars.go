package report

import (
	"fmt"

	"lockd/internal/harness/trace"
	"lockd/linearizability"
)

// bars draws the locks of a history. A bar begins with the answer that grants the lock, and ends when its client calls
// a release or closes the session.
//
// A client that was killed does neither, and the history does not say when it stopped. Its bar ends with the next
// grant of the lock, unless the violation is about it.
type bars struct {
	log      *trace.Log
	held     map[trace.Place]map[string]bar
	latest   map[string]bar // of each lock
	violated map[*linearizability.Operation]bool
}

type bar struct {
	grant *linearizability.Operation
	span  *trace.Span
}

func newBars(log *trace.Log, h *linearizability.History, v *linearizability.Violation) *bars {
	b := &bars{log, map[trace.Place]map[string]bar{}, map[string]bar{}, map[*linearizability.Operation]bool{}}
	if v != nil {
		for _, number := range v.Operations {
			b.violated[&h.Operations[number]] = true
		}
	}
	return b
}

// follow is called for each call and each return, in their order.
func (b *bars) follow(o *linearizability.Operation, place trace.Place, returns bool) {
	switch {
	case o.Kind == linearizability.Acquire && returns && o.Outcome == linearizability.Done:
		b.begin(o, place)
	case o.Kind == linearizability.Release && !returns:
		if held, holds := b.held[place][o.Lock]; holds && (o.Token == 0 || o.Token == held.grant.Token) {
			b.end(place, o.Lock)
		}
	case o.Kind == linearizability.Close && !returns:
		for lock, held := range b.held[place] {
			if held.grant.Session == o.Session {
				b.end(place, lock)
			}
		}
	}
}

func (b *bars) begin(grant *linearizability.Operation, place trace.Place) {
	newer := bar{grant, b.log.BeginSpan(trace.Span{Kind: trace.BeliefSpan, Place: place, Lock: grant.Lock})}
	if grant.Token != 0 {
		newer.span.Label = fmt.Sprint(grant.Token)
	}
	if b.held[place] == nil {
		b.held[place] = map[string]bar{}
	}
	b.held[place][grant.Lock] = newer
	older, has := b.latest[grant.Lock]
	if has && older.grant.Token > grant.Token { // the answer has come late
		older, newer = newer, older
	}
	b.latest[grant.Lock] = newer
	// The older bar stays among those that are held: a late release moves its end.
	if has && older.span.To == trace.Open && !b.violated[older.grant] {
		b.log.EndSpan(older.span)
	}
}

func (b *bars) end(place trace.Place, lock string) {
	b.log.EndSpan(b.held[place][lock].span)
	delete(b.held[place], lock)
}
