package sim

import (
	"iter"
	"strings"
	"time"

	"lockd/internal/harness/lockmodel"
	"lockd/lockfsm"
	"lockd/raft"
	"lockd/server"
)

// checkWatched checks the answer to a watcher's call, and applies it to the watcher's copy.
func (j *judge) checkWatched(r *watcher, answer server.Watched) {
	wrong := lockmodel.WrongChanges(r.next, answer, j.eventsBetween, j.model.Revision)
	if wrong == "" {
		wrong = j.wrongCopy(r, answer)
	}
	if wrong == "" {
		wrong = j.wrongWithoutEvents(r.member, r.next, answer)
	}
	if wrong != "" {
		j.fail(Watching, "server %d answers watcher %d, who asks for %+v, with %s: %s", r.member.id, r.number+1, r.next, describe(answer), wrong)
	}
}

// watchTurn is how long one of a few watchers waits for its turn at most.
const watchTurn = 100 * millisecond

// watchedCall is what the judge knows of a Watch in flight.
type watchedCall struct {
	lookedTo uint64        // the judge has looked for its events before this entry
	newsAt   time.Duration // on the member's clock: when it first had something to tell; zero: not yet
}

// watchWaitsUntil returns the time on the member's clock until which a Watch may stay unanswered.
func (j *judge) watchWaitsUntil(m *member, c *call, watch server.Watch) time.Duration {
	w, overdue := &c.watched, c.at.client+server.ProgressInterval
	if w.newsAt == 0 && j.hasNews(m, w, watch) {
		w.newsAt = m.Now()
	}
	if w.newsAt == 0 {
		return overdue
	}
	return min(overdue, max(m.Now(), w.newsAt+watchTurn))
}

// hasNews reports whether a member has a state to describe to a watcher, or has applied an event for it.
func (j *judge) hasNews(m *member, w *watchedCall, watch server.Watch) bool {
	if watch.Listing || watch.From.Cluster != lockmodel.Cluster {
		return true
	}
	from, to := watch.From, server.Cursor{Revision: m.server.Machine().Revision() + 1}
	if w.lookedTo > from.Revision {
		from = server.Cursor{Revision: w.lookedTo}
	}
	w.lookedTo = min(to.Revision, j.model.Revision+1)
	for e := range j.eventsBetween(from, to) {
		if strings.HasPrefix(e.Name, watch.Prefix) {
			return true
		}
	}
	return false
}

// eventsBetween yields the model's events from one cursor to before another.
func (j *judge) eventsBetween(from, to server.Cursor) iter.Seq[*lockfsm.Event] {
	return func(yield func(*lockfsm.Event) bool) {
		for revision := max(from.Revision, uint64(j.base)); revision <= min(to.Revision, j.model.Revision); revision++ {
			events := j.stateAt(raft.Index(revision)).applied.Events
			for i := range events {
				at := server.Cursor{Revision: revision, Index: uint32(i)}
				if !lockmodel.IsBefore(at, from) && lockmodel.IsBefore(at, to) && !yield(&events[i]) {
					return
				}
			}
		}
	}
}

// wrongCopy applies an answer to the watcher's copy, and compares that with the model if the watcher has caught up.
func (j *judge) wrongCopy(r *watcher, answer server.Watched) string {
	if wrong := r.copied.Follow(answer); wrong != "" {
		return wrong
	}
	if answer.Synced && answer.Reset == 0 {
		j.world.hit(stateListedInParts)
	}
	if answer.Next.Listing || answer.Next.From.Revision <= j.model.Revision {
		return ""
	}
	j.world.hit(watcherCompared)
	return r.copied.Differs(lockmodel.CopyOf(j.model.Model, r.next.Prefix))
}

// wrongWithoutEvents demands a reason for an answer that is a reset or a progress mark.
func (j *judge) wrongWithoutEvents(m *member, asked server.Watch, answer server.Watched) string {
	switch answer.Reset {
	case server.ResetStart:
		return unless(asked.From == server.Cursor{}, "the watcher has a cursor")
	case server.ResetUnknownCursor:
		ahead := lockmodel.IsBefore(server.Cursor{Revision: m.serving.revision + 1}, asked.From)
		return unless(asked.From.Cluster != lockmodel.Cluster || ahead, "the member has come to that cursor")
	case server.ResetBehind:
		j.world.hit(watcherFellBehind)
		return unless(j.mayHaveDropped(m, asked.From), "the member has room for all events since that cursor")
	}
	if len(answer.Events) > 0 || answer.Synced {
		return ""
	}
	j.world.hit(progressMarked)
	return unless(m.serving.leader != 0, "a member that knows no leader can't tell that nothing has happened")
}

// eventBytes is more than a member counts for an event of the simulation, beside its name and value.
const eventBytes = 224

// mayHaveDropped reports whether a member may lack an event from a cursor on.
func (j *judge) mayHaveDropped(m *member, from server.Cursor) bool {
	bytes := 0
	for e := range j.eventsBetween(from, server.Cursor{Revision: m.server.Machine().Revision() + 1}) {
		bytes += eventBytes + len(e.Name) + len(e.Value)
	}
	return from.Revision <= uint64(m.serving.restoredAt) || j.world.knobs.eventBytes != 0 && bytes > j.world.knobs.eventBytes
}
