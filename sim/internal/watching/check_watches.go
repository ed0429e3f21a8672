package watching

import (
	"strings"
	"time"

	"lockd/internal/harness/lockmodel"
	"lockd/lockfsm"
	"lockd/server"
)

// The pace of a member's answers to all watchers.
const (
	answerCharge = 4 * time.Millisecond
	eventCharge  = 10 * time.Microsecond
	burst        = 2 * time.Second
	tick         = 25 * time.Millisecond // waiting watchers are answered at multiples of it
	// An answer is charged less after a long wait, or if the buffer is more than half full.
	lateAnswerCharge, longWait = 250 * time.Microsecond, 2 * time.Second
)

const (
	eventOverhead = 160       // bytes that an event counts as, beside its texts
	maxBytes      = 128 << 10 // of the events of an answer, without the last one
	drainAnswers  = 64        // in their turn, by one Drain
	maxLag        = 4096      // entries by which a member may lag and still serve watchers
)

// pace bounds until when a member's time for watchers is used up. It has two bounds, because how soon the buffer would
// have dropped an answer's events can't be seen from outside.
type pace struct{ earliest, latest time.Duration }

func (p *pace) mayBeUsedUp(now time.Duration) bool { return p.latest-burst > now.Truncate(tick) }

// answered checks the answer to a reader's call. If full is set, the member had no room for the call.
func (w *watchDrill) answered(r *reader, answer server.Answer, full bool) {
	m, wrong := r.member, ""
	r.call = 0
	refusal, refused := answer.(server.Refusal)
	watched, _ := answer.(server.Watched)
	switch {
	case len(r.next.Prefix) > lockfsm.MaxName:
		w.demand(refusal.Reason == server.Invalid, "%s does not refuse a prefix that is too long", m.name)
		return
	case full && refusal.Reason == server.Overloaded:
		w.reached.Overloaded++
		return
	case full || refused && (refusal.Reason != server.NotLeader || m.isCurrent()):
		wrong = "a watch is refused if there are too many, or if the member is not current"
	case !refused:
		wrong = w.wrongAnswer(r, watched)
	}
	if wrong != "" {
		w.demand(false, "%s answers watcher %d, who asks for %+v, with %d events, reset %d, refusal %+v and then %+v: %s",
			m.name, r.number, r.next, len(watched.Events), watched.Reset, refusal, watched.Next, wrong)
	}
	if w.charge(r, len(watched.Events)); !refused {
		r.next = watched.Next
	}
}

func (m *member) isCurrent() bool { return m.Node().Leader() != 0 && m.Behind() <= maxLag }

func (w *watchDrill) charge(r *reader, events int) {
	w.demand(w.now <= r.due, "watcher %d is answered %v too late", r.number, w.now-r.due)
	p, least, most := w.paces[r.member], answerCharge, answerCharge
	switch {
	case r.due-w.now <= server.ProgressInterval-longWait:
		least, most = lateAnswerCharge, lateAnswerCharge
	case w.bytes > w.config.EventBytes/2:
		least = lateAnswerCharge
	}
	if w.now < r.due {
		w.demand(p.earliest-burst <= w.now, "%s answers watchers faster than its pace allows", r.member.name)
		r.member.inTurn++
		w.demand(r.member.inTurn <= drainAnswers, "%s answers too many watchers in one Drain", r.member.name)
		p.earliest = max(p.earliest, w.now) + least + time.Duration(events)*eventCharge
	} else if events > 0 {
		w.reached.OutOfTurn++
		w.demand(events <= shortAnswer || p.earliest-burst <= w.now, "%s gives a long answer out of turn", r.member.name)
	}
	p.latest = max(p.latest, w.now) + most + time.Duration(events)*eventCharge
}

func (w *watchDrill) wrongAnswer(r *reader, answer server.Watched) string {
	if wrong := lockmodel.WrongChanges(r.next, answer, w.between, w.leader.Machine().Revision()); wrong != "" {
		return wrong
	}
	bytes := 0
	for i := range answer.Events {
		if bytes >= maxBytes {
			return "it has too many bytes"
		}
		if bytes += eventBytes(&answer.Events[i]); bytes >= maxBytes {
			w.reached.Large++
		}
	}
	if !w.hasReason(r, answer) {
		return "there is no reason for a reset or a progress mark"
	}
	if r.whole = r.whole || answer.Reset != 0; !r.whole {
		return ""
	}
	if wrong := r.copied.Follow(answer); wrong != "" || answer.Next.Listing || answer.Next.From != w.leader.end() {
		return wrong
	}
	return r.copied.Differs(w.state.Under(r.next.Prefix))
}

// hasReason reports whether a reset or a progress mark is justified. Other answers need no reason.
func (w *watchDrill) hasReason(r *reader, answer server.Watched) bool {
	m, from := r.member, r.next.From
	ahead := from.Revision > m.end().Revision
	switch {
	case answer.Reset == 0 && (len(answer.Events) > 0 || answer.Synced):
		return true
	case !m.isCurrent():
		return false
	case answer.Reset == server.ResetStart:
		return from == server.Cursor{}
	case answer.Reset == server.ResetUnknownCursor:
		return r.next.Listing && r.early || ahead && w.now >= r.due
	case answer.Reset == server.ResetBehind && from.Revision <= m.restoredAt:
		w.reached.Relocated++
		return true
	case answer.Reset == server.ResetBehind:
		w.reached.Behind++
		return w.bytesBetween(from, m.end()) > w.config.EventBytes-w.config.EventBytes/512
	}
	return w.now >= r.due && !ahead
}

func (c *cluster) bytesBetween(from, to server.Cursor) (bytes int) {
	for e := range c.between(from, to) {
		bytes += eventBytes(e)
	}
	return bytes
}

func eventBytes(e *lockfsm.Event) int {
	return eventOverhead + len(e.Name) + len(e.Owner) + len(e.Value) + revocationBytes(e.Revocation)
}

func revocationBytes(r *lockfsm.Revocation) int {
	if r == nil {
		return 0
	}
	return len(r.By) + len(r.Reason)
}

// checkWaits demands a reason for each call that is still in flight when the members have come to rest.
func (w *watchDrill) checkWaits() {
	for _, r := range w.readers {
		if r.call == 0 {
			continue
		}
		w.demand(w.now < r.due, "%s leaves watcher %d without a progress mark", r.member.name, r.number)
		if w.hasNews(r) {
			w.reached.Paced++
			w.demand(w.paces[r.member].mayBeUsedUp(w.now), "%s has news for watcher %d, and the time to tell it", r.member.name, r.number)
		}
	}
}

func (w *watchDrill) hasNews(r *reader) bool {
	if r.next.Listing || r.next.From.Revision <= r.member.restoredAt {
		return true
	}
	for end := w.number(r.member.end()); r.looked < end; r.looked++ {
		if strings.HasPrefix(w.events[r.looked].Name, r.next.Prefix) {
			return true
		}
	}
	return false
}

const (
	maxEvents   = 500 // in one answer
	shortAnswer = 8   // events in an answer out of turn, at most
)
